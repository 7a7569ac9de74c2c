import ClearingModel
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

    // MARK: - Reading

    /// Reads a text that `xml` has written.
    package init(xml text: String) throws(FileError) {
        let message = try XMLReader.read(text).child("FICdtTrf")
        let header = try message.child("GrpHdr")
        let id = try header.child("MsgId")
        let parts = id.text.split(separator: "-")
        guard parts.count == 2, let window = UInt32(parts[0]), let digest = UInt64(parts[1], radix: 16) else {
            throw id.error("'\(id.text)' is not the number of a window and a digest, as in 7-0123456789abcdef")
        }
        self.window = WindowID(window)
        self.digest = digest
        time = try Self.time(try header.child("CreDtTm"))
        day = try Self.day(try header.child("IntrBkSttlmDt"))
        agent = try Self.party(try header.child("InstgAgt"))
        var positions: [NetPosition] = []
        var total = ControlSum()
        for transfer in message.children where transfer.name == "CdtTrfTxInf" {
            positions.append(try Self.position(transfer, agent: agent, &total))
        }
        self.positions = positions
        let (count, sum) = (try header.child("NbOfTxs"), try header.child("CtrlSum"))
        guard count.text == "\(positions.count)" else { throw count.error("the file has \(positions.count) transfers") }
        guard sum.text == total.text else { throw sum.error("the transfers add up to \(total.text)") }
    }

    private static func position(
        _ transfer: XMLElement, agent: ParticipantID, _ total: inout ControlSum
    ) throws(FileError) -> NetPosition {
        let amount = try transfer.child("IntrBkSttlmAmt")
        let letters = amount.attributes.first { $0.name == "Ccy" }?.value ?? ""
        guard let currency = CurrencyCode(letters: letters) else { throw amount.error("'\(letters)' is no currency") }
        guard let units = DecimalAmount.units(amount.text, places: currency.places) else {
            throw amount.error("'\(amount.text)' is no amount of \(letters)")
        }
        total.add(units, currency)
        let debtor = try party(try transfer.child("Dbtr"))
        let creditor = try party(try transfer.child("Cdtr"))
        guard (debtor == agent) != (creditor == agent) else {
            throw transfer.error("one side must be the settlement agent, participant \(agent)")
        }
        return NetPosition(
            participant: debtor == agent ? creditor : debtor, currency: currency.number,
            net: debtor == agent ? Int128(units) : -Int128(units))
    }

    private static func party(_ role: XMLElement) throws(FileError) -> ParticipantID {
        let member = try role.child("FinInstnId").child("ClrSysMmbId").child("MmbId")
        guard let id = UInt32(member.text), id > 0 else { throw member.error("'\(member.text)' is no participant") }
        return ParticipantID(id)
    }

    private static func day(_ element: XMLElement) throws(FileError) -> BusinessDay {
        let numbers = element.text.split(separator: "-").compactMap { Int($0) }
        if numbers.count == 3, let day = BusinessDay(year: numbers[0], month: numbers[1], day: numbers[2]),
            text(of: day) == element.text
        {
            return day
        }
        throw element.error("'\(element.text)' is no date as in 2026-12-21")
    }

    private static func time(_ element: XMLElement) throws(FileError) -> WallTime {
        let numbers = element.text.split { !$0.isNumber }.compactMap { UInt64($0) }
        if numbers.count == 7, numbers.allSatisfy({ $0 < 10_000 }),
            let day = BusinessDay(year: Int(numbers[0]), month: Int(numbers[1]), day: Int(numbers[2]))
        {
            let seconds = (numbers[3] * 60 + numbers[4]) * 60 + numbers[5]
            let midnight = day.start(offsetMinutes: 0).milliseconds
            let time = WallTime(milliseconds: midnight + seconds * 1_000 + numbers[6])
            if text(of: time) == element.text { return time }
        }
        throw element.error("'\(element.text)' is no time as in 2026-12-21T20:05:11.177Z")
    }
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
