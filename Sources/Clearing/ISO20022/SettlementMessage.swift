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
        // The control sum adds all amounts, whatever their currencies. It has the most decimal places of any of them.
        let places =
            positions.filter { $0.net != 0 }.compactMap { CurrencyCode(number: $0.currency)?.places }.max() ?? 0
        var total: UInt128 = 0
        for position in positions where position.net != 0 {
            guard let currency = CurrencyCode(number: position.currency) else {
                throw .noLetters(currency: position.currency)
            }
            total += position.net.magnitude * DecimalAmount.scale(places - currency.places)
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
            XMLElement("CtrlSum", DecimalAmount.text(total, places: places)),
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
