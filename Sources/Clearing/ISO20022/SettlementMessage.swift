import SuanpanClearingModel
import SuanpanSettlement
import SuanpanText

extension SettlementFile {
    /// The net positions as ISO 20022 messages (pacs.009, credit transfers between banks), each behind its header:
    /// one for each currency in which money moves. The same settlement, booking and profiles give the same bytes.
    ///
    /// The settlement agent holds money for each participant. Who owes money pays it to the agent out of this money,
    /// and the agent pays it to those who are owed. What is due is not in the message: before these transfers, the
    /// central bank collects it from the participants' own accounts.
    ///
    /// - Parameter time: when the central bank has booked the window.
    package func messages(
        agent: ParticipantID, time: WallTime, _ topology: (cluster: ClusterID, calendar: ClearingCalendar),
        _ agents: AgentDirectory, repeatedIn epoch: Epoch? = nil
    ) throws(SettlementError) -> [(currency: CurrencyCode, text: String)] {
        // The ids are derived from the cluster's, so no other cluster repeats them.
        let suffix = epoch.map { " epoch \($0)" } ?? ""
        func id(_ part: String) -> String {
            Identification.derived(from: "settlement \(topology.cluster) \(window) \(digestText) \(part)\(suffix)")
        }
        var messages: [(currency: CurrencyCode, text: String)] = []
        let moving = Dictionary(grouping: positions.filter { $0.net != 0 }, by: \.currency)
        for (number, positions) in moving.sorted(by: { $0.key < $1.key }) {
            guard let currency = CurrencyCode(number: number) else { throw .noLetters(currency: number) }
            let transfers = positions.map { position in
                let own = agents[position.participant]
                let other = agents[agent]
                let (debtor, creditor) = position.net > 0 ? (other, own) : (own, other)
                let digits = id("\(position.participant)")
                let references = Identification(
                    endToEnd: "\(window)-\(position.participant)-\(digits.prefix(12))", transaction: digits,
                    uetr: Self.uetr(digits))
                let fields = [
                    XMLElement("PmtId", references.elements()), .amount("IntrBkSttlmAmt", position.net, currency),
                    debtor.element("InstgAgt"), creditor.element("InstdAgt"), debtor.element("Dbtr"),
                    creditor.element("Cdtr"),
                ]
                return XMLElement("CdtTrfTxInf", fields)
            }
            let total = positions.map(\.net.magnitude).reduce(0, +)
            let group = [
                XMLElement("NbOfTxs", "\(transfers.count)"),
                XMLElement("CtrlSum", DecimalAmount.text(total, places: currency.places)),
                .amount("TtlIntrBkSttlmAmt", total, currency), .date("IntrBkSttlmDt", topology.calendar.day(at: time)),
                .clearing,
            ]
            let name = "\(window)-\(currency.letters)-\(id(currency.letters).prefix(20))"
            let message = OutboundMessage(.institutionTransfer, id: name, time: time, group: group, transfers)
            messages.append((currency, message.envelope(from: agents[agent], to: Agent(name: "Central bank"))))
        }
        return messages
    }

    /// A UUID with the marks of version 4, of 32 hexadecimal digits.
    private static func uetr(_ digits: String) -> String {
        var digits = digits.makeIterator()
        return String("xxxxxxxx-xxxx-4xxx-8xxx-xxxxxxxxxxxx".map { $0 == "x" ? digits.next() ?? "0" : $0 })
    }
}
