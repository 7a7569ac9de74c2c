import ClearingModel
import Settlement
import Text

extension Settlement {
    /// The net positions as an ISO 20022 message (pacs.009, credit transfers between banks). The same settlement and
    /// booking always give the same bytes. `nil` = no money moves, and ISO 20022 has no message without transfers.
    ///
    /// The settlement agent holds money for each participant. Who owes money pays it to the agent out of this money,
    /// and the agent pays it to those who are owed. What is due is not in the message: before these transfers, the
    /// central bank collects it from the participants' own accounts.
    ///
    /// - Parameter time: when the central bank has booked the window.
    package func message(
        agent: ParticipantID, time: WallTime, _ calendar: ClearingCalendar
    ) throws(SettlementError) -> String? {
        var transfers: [XMLElement] = []
        var total = ControlSum()
        for position in positions where position.net != 0 {
            guard let currency = CurrencyCode(number: position.currency) else {
                throw .noLetters(currency: position.currency)
            }
            total.add(position.net.magnitude, currency)
            let amount = DecimalAmount.text(position.net.magnitude, places: currency.places)
            let (debtor, creditor) = position.net > 0 ? (agent, position.participant) : (position.participant, agent)
            let fields = [
                XMLElement("PmtId", [XMLElement("EndToEndId", "\(window)-\(position.participant)")]),
                XMLElement("IntrBkSttlmAmt", amount, attributes: ["Ccy": currency.letters]),
                Self.party("Dbtr", debtor), Self.party("Cdtr", creditor),
            ]
            transfers.append(XMLElement("CdtTrfTxInf", fields))
        }
        guard !transfers.isEmpty else { return nil }
        let header = [
            // At most 35 characters.
            XMLElement("MsgId", "\(window)-\(digestText)"),
            XMLElement("CreDtTm", "\(time.date)T\(time.timeOfDay)Z"),
            XMLElement("NbOfTxs", "\(transfers.count)"),
            XMLElement("CtrlSum", total.text),
            XMLElement("IntrBkSttlmDt", calendar.day(at: time).start(offsetMinutes: 0).date),
            XMLElement("SttlmInf", [XMLElement("SttlmMtd", "CLRG")]),
            Self.party("InstgAgt", agent),
        ]
        return XMLElement("Document", [XMLElement("FICdtTrf", [XMLElement("GrpHdr", header)] + transfers)])
            .document(namespace: "urn:iso:std:iso:20022:tech:xsd:pacs.009.001.08")
    }

    private static func party(_ role: String, _ id: ParticipantID) -> XMLElement {
        XMLElement(role, [XMLElement("FinInstnId", [XMLElement("ClrSysMmbId", [XMLElement("MmbId", "\(id)")])])])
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
