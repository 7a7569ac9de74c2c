import ClearingModel
import Settlement
import Text

/// The net positions of a window as an ISO 20022 message (pacs.009, credit transfers between banks).
///
/// The settlement agent holds money for each participant. Who owes money pays it to the agent out of this money, and
/// the agent pays it to those who are owed. What is due is not in the message: before these transfers, the central bank
/// collects it from the participants' own accounts.
package struct SettlementMessage: Hashable, Sendable {
    package let window: WindowID
    package let digest: UInt64
    /// When the central bank has booked the window, in whole milliseconds.
    package let time: WallTime
    /// The day of this booking, in the zone of the calendar.
    package let day: BusinessDay
    package let agent: ParticipantID
    /// Ascending by participant. A message has neither dues nor positions of 0.
    package let positions: [NetPosition]

    package init(_ settlement: Settlement, agent: ParticipantID, time: WallTime, _ calendar: ClearingCalendar) {
        window = settlement.window
        digest = settlement.digest
        self.time = WallTime(milliseconds: time.milliseconds)
        day = calendar.day(at: time)
        self.agent = agent
        positions = settlement.positions.filter { $0.net != 0 }.map {
            NetPosition(participant: $0.participant, currency: $0.currency, net: $0.net)
        }
    }

    // MARK: - Writing

    /// The message. The same settlement always gives the same bytes.
    package func xml() throws(SettlementError) -> String {
        var transfers = ""
        var total = ControlSum()
        for position in positions {
            guard let currency = CurrencyCode(number: position.currency) else {
                throw .noLetters(currency: position.currency)
            }
            total.add(position.net.magnitude, currency)
            transfers += transfer(position, currency)
        }
        return """
            <?xml version="1.0" encoding="UTF-8"?>
            <Document xmlns="urn:iso:std:iso:20022:tech:xsd:pacs.009.001.08">
              <FICdtTrf>
                <GrpHdr>
                  <MsgId>\(name)</MsgId>
                  <CreDtTm>\(Self.text(of: time))</CreDtTm>
                  <NbOfTxs>\(positions.count)</NbOfTxs>
                  <CtrlSum>\(total.text)</CtrlSum>
                  <IntrBkSttlmDt>\(Self.text(of: day))</IntrBkSttlmDt>
                  <SttlmInf>
                    <SttlmMtd>CLRG</SttlmMtd>
                  </SttlmInf>
                  \(Self.party("InstgAgt", agent))
                </GrpHdr>
            \(transfers)  </FICdtTrf>
            </Document>

            """
    }

    /// At most 35 characters.
    private var name: String { "\(window)-\(digest.zeroPadded(16, radix: 16))" }

    private func transfer(_ position: NetPosition, _ currency: CurrencyCode) -> String {
        let isOwed = position.net > 0
        let amount = DecimalAmount.text(position.net.magnitude, places: currency.places)
        return """
                <CdtTrfTxInf>
                  <PmtId>
                    <EndToEndId>\(window)-\(position.participant)</EndToEndId>
                  </PmtId>
                  <IntrBkSttlmAmt Ccy="\(currency.letters)">\(amount)</IntrBkSttlmAmt>
                  \(Self.party("Dbtr", isOwed ? agent : position.participant))
                  \(Self.party("Cdtr", isOwed ? position.participant : agent))
                </CdtTrfTxInf>

            """
    }

    private static func party(_ role: String, _ id: ParticipantID) -> String {
        "<\(role)><FinInstnId><ClrSysMmbId><MmbId>\(id)</MmbId></ClrSysMmbId></FinInstnId></\(role)>"
    }

    private static func text(of time: WallTime) -> String { "\(time.date)T\(time.timeOfDay)Z" }

    private static func text(of day: BusinessDay) -> String { day.start(offsetMinutes: 0).date }
}

/// The sum of all amounts, whatever their currencies.
private struct ControlSum {
    /// No currency has more decimal places.
    private static let mostPlaces = 3
    private var sum: UInt128 = 0
    /// The most decimal places of the currencies so far.
    private var places = 0

    mutating func add(_ units: UInt128, _ currency: CurrencyCode) {
        sum += units * DecimalAmount.scale(Self.mostPlaces - currency.places)
        places = max(places, currency.places)
    }

    var text: String { DecimalAmount.text(sum / DecimalAmount.scale(Self.mostPlaces - places), places: places) }
}
