import SuanpanClearingModel
import SuanpanText

/// One transaction of a camt.056, or of a camt.029 that refuses one.
package struct RecallStep: Sendable {
    package enum Kind: Sendable {
        case request(OriginalReference, caseID: String)
        /// With the id of the recall.
        case refusal(TransactionID, sender: Agent?)
    }

    /// The id of the gateway's camt.056 and of its case is this, and the id of the notice.
    fileprivate static let prefix = "N-"

    package let kind: Kind
    /// The transaction's CxlId or CxlStsId, or else the id of its message.
    package let reference: String
    package let reason: Reason
    package let path: String
    private let created: (date: BusinessDay, time: WallTime?)

    /// These messages have no settlement date, so the time of their creation gives the day of their ids.
    package func day(in calendar: ClearingCalendar) -> BusinessDay { created.time.map(calendar.day) ?? created.date }

    static func all(in message: Field, of type: MessageType) throws -> [RecallStep] {
        let name = type == .recall ? "Undrlyg" : "CxlDtls"
        let shared = message.element.children.filter { $0.name != name && $0.name != "SplmtryData" }
        let head = Field(element: message.element.with(children: shared), path: message.path)
        try head.requireSmall()
        var transactions: [(field: Field, group: Field?)] = []
        for part in try message.all(name) {
            let group = try part.optional(type == .recall ? "OrgnlGrpInfAndCxl" : "OrgnlGrpInfAndSts")
            try group?.requireSmall()
            let fields = try part.all(type.transaction)
            // The sender must not believe that a whole message is recalled.
            if fields.isEmpty { throw part.error(.invalidCount, "give a \(type.transaction) for each payment") }
            transactions += fields.map { ($0, group) }
        }
        guard (1...InboundMessage.maximumTransactions).contains(transactions.count) else {
            throw message.error(.invalidCount, "give 1 to \(InboundMessage.maximumTransactions) of \(type.transaction)")
        }
        if let count = try head.optional("CtrlData", "NbOfTxs"), try Int(count.text()) != transactions.count {
            throw count.error(.invalidCount, "the number of transactions is \(transactions.count)")
        }
        return try transactions.map { try RecallStep($0.field, group: $0.group, head: head, of: type) }
    }

    private init(_ field: Field, group: Field?, head: Field, of type: MessageType) throws {
        let isRequest = type == .recall
        let assignment = try head.required("Assgnmt")
        guard try isRequest || (field.optional("TxCxlSts") ?? head.optional("Sts", "Conf"))?.text() == "RJCR" else {
            throw field.error(.invalidContent, "only RJCR is passed on. To agree to a recall, send a pacs.004")
        }
        let levels = [field, group, head].compactMap { $0 }
        let reasons = try levels.flatMap { try $0.all(isRequest ? "CxlRsnInf" : "CxlStsRsnInf") }
        guard let stated = reasons.lazy.compactMap(Reason.init).first else {
            throw field.error(.missingElement, "give a reason")
        }
        let id = try (field.optional(isRequest ? "CxlId" : "CxlStsId") ?? assignment.required("Id")).text()
        let caseID = try levels.compactMap { try $0.optional(isRequest ? "Case" : "RslvdCase", "Id")?.text() }.first
        reason = stated
        reference = id
        created = try assignment.required("CreDtTm").dateAndTime()
        path = field.path
        if isRequest {
            kind = .request(try OriginalReference(field, group: group, header: assignment), caseID: caseID ?? id)
            return
        }
        guard let caseID, caseID.hasPrefix(Self.prefix),
            let recall = TransactionID(clearingReference: caseID.dropFirst(Self.prefix.count))
        else { throw field.error(.originalUnknown, "RslvdCase must repeat the Case of the camt.056 that you got") }
        kind = .refusal(recall, sender: try assignment.optional("Assgnr", "Agt").map(Agent.init))
    }
}

extension OutboundMessage {
    /// The camt.056 of a recall, or the camt.029 of its refusal. `nil` for any other record.
    ///
    /// - Parameters:
    ///   - original: `nil` = only the sender says that there was such a payment.
    ///   - caseID: the name under which the recipient of a refusal knows its recall.
    package static func recall(
        _ record: Instruction, at time: WallTime, of original: ReportedPayment?, caseID: String?, _ reason: Reason,
        _ agents: AgentDirectory
    ) -> OutboundMessage? {
        guard let paid = record.notice?.recalled, let currency = CurrencyCode(number: record.currency) else {
            return nil
        }
        let id = RecallStep.prefix + record.id.clearingReference
        let sender = agents[record.id.instructing]
        let recipient = agents[record.creditor]
        let assignment = XMLElement(
            "Assgnmt",
            [.text("Id", id), sender.element("Assgnr/Agt"), recipient.element("Assgne/Agt"), .time("CreDtTm", time)])
        let message = XMLElement(
            "OrgnlGrpInf",
            [
                .text("OrgnlMsgId", "P-" + paid.clearingReference),
                .text("OrgnlMsgNmId", MessageType.creditTransfer.rawValue),
            ])
        let identification = original?.identification ?? Identification(transaction: paid.clearingReference)
        var fields: [XMLElement?] = [message] + identification.elements(prefix: "Orgnl")
        let settlement: [XMLElement?] = [
            original.map { .amount("OrgnlIntrBkSttlmAmt", $0.record.amount, currency) },
            .date("OrgnlIntrBkSttlmDt", paid.day),
        ]
        // ISO 20022 has no field for the recall of a part.
        let units = DecimalAmount.text(UInt128(record.amount), places: currency.places)
        let part = record.amount == original?.record.amount ? nil : "AMOUNT \(currency.letters) \(units)"
        let words: [String?] = [original == nil ? "UNVERIFIED" : nil, part, reason.text]
        var reason = reason
        reason.text = words.compactMap { $0 }.joined(separator: " ")

        if record.notice?.subject == .recall {
            let opened = XMLElement("Case", [.text("Id", id), sender.element("Cretr/Agt")])
            fields += settlement + [reason.element("CxlRsnInf")]
            let details = XMLElement("Undrlyg/TxInf", fields)
            return OutboundMessage(.recall, id: id, time: time, [assignment, opened, details])
        }
        let resolved = XMLElement("RslvdCase", [.text("Id", caseID ?? "NOTPROVIDED"), recipient.element("Cretr/Agt")])
        fields += [XMLElement("TxCxlSts", "RJCR"), reason.element("CxlStsRsnInf")]
        let details = XMLElement("CxlDtls/TxInfAndSts", fields + settlement)
        return OutboundMessage(
            .resolution, id: id, time: time, [assignment, resolved, XMLElement("Sts/Conf", "RJCR"), details])
    }
}
