import SuanpanClearingModel
import SuanpanText

extension TransactionID {
    /// The id in 32 hexadecimal digits, because ISO 20022 has at most 35 characters for an id.
    package var clearingReference: String {
        parties.zeroPadded(16, radix: 16) + dayAndSequence.zeroPadded(16, radix: 16)
    }

    package init?(clearingReference digits: some StringProtocol) {
        guard digits.utf8.count == 32, let number = UInt128(digits, radix: 16) else { return nil }
        self.init(debtor: .none, instructing: .none, dayAndSequence: UInt64(truncatingIfNeeded: number))
        parties = UInt64(number >> 64)
    }
}

/// A payment or a refund, as messages to its parties show it.
///
/// Amount, date and agents always come from the ledger's record. A sender can store any XML, so it only adds the rest.
package struct ReportedPayment: Sendable {
    package let record: Instruction
    /// `nil` = unknown.
    package let decision: Decision?
    package private(set) var identification: Identification
    /// Of a refund: the payment that it gives back, if that is known.
    private var original: (identification: Identification, fields: XMLElement)?
    private let currency: CurrencyCode
    private let debtor, creditor: Customer
    private let text: String?
    /// The fields of the transaction, if its sender has written ISO 20022.
    private var fields: [XMLElement]?

    /// `nil` = the record moves no money between participants.
    ///
    /// - Parameters:
    ///   - reference: the last part of the sender's id.
    ///   - debtor: as the payment's message has it, which is checked against the record's tokens.
    ///   - xml: the transaction in the payment's message.
    package init?(
        _ record: Instruction, _ decision: Decision?, reference: String, debtor: Customer, creditor: Customer,
        text: String?, xml: String?
    ) {
        guard record.kind?.isPayment == true, let currency = CurrencyCode(number: record.currency) else { return nil }
        (self.record, self.decision, self.currency) = (record, decision, currency)
        (self.debtor, self.creditor, self.text) = (debtor, creditor, text)
        // Two banks may choose the same reference. So the TxId is the cluster's id, unless the sender has given one.
        identification = Identification(
            endToEnd: reference, transaction: record.id.clearingReference,
            uetr: Identification.isUETR(reference) ? reference : nil)
        guard let element = xml.flatMap({ try? XMLElement(reading: Array($0.utf8)) }),
            element.namespace == type.namespace
        else { return }
        if type == .paymentReturn {
            (fields, identification) = (element.children, Identification(transaction: reference))
        } else if let transfer = try? CreditTransfer(Field(element: element, path: "")),
            transfer.debtor.account == debtor.account, transfer.creditor.account == creditor.account,
            [transfer.reference, Identification.derived(from: transfer.reference)].contains(reference)
        {
            (fields, identification) = (element.children, transfer.identification)
        }
    }

    /// Adds what the original of this refund says, if it has paid the refund's sender.
    package mutating func refunds(_ payment: ReportedPayment) {
        guard payment.record.id == record.refund?.original, payment.record.creditor == record.id.debtor,
            payment.decision?.outcome == .accepted
        else { return }
        let amount = XMLElement.amount("IntrBkSttlmAmt", payment.record.amount, payment.currency)
        let parties =
            payment.debtor.elements("Dbtr", inside: "/Pty") + payment.creditor.elements("Cdtr", inside: "/Pty")
        original = (payment.identification, XMLElement("OrgnlTxRef", [amount] + parties))
    }

    package var type: MessageType { record.kind == .refund ? .paymentReturn : .creditTransfer }
    private var time: WallTime { decision?.ledgerTime ?? record.id.day.start(offsetMinutes: 0) }
    private var messageID: String { "P-" + record.id.clearingReference }
    private var originalIdentification: Identification? {
        record.refund.map { original?.identification ?? Identification(transaction: $0.original.clearingReference) }
    }

    /// The pacs.008 or pacs.004 for the creditor. A response that repeats its MsgId names the payment exactly.
    package func transfer(_ agents: AgentDirectory) -> OutboundMessage {
        let (payer, payee) = (agents[record.id.debtor], agents[record.creditor])
        var (base, ledger) = (fields ?? [], [XMLElement?]())
        if let refund = record.refund {
            // The sender must not say whose money comes back.
            base = fields?.filter { !$0.name.hasPrefix("Orgnl") && $0.name != "RtrChain" } ?? [returnReason]
            ledger = originalIdentification?.elements(prefix: "Orgnl") ?? []
            ledger += [
                base.contains { $0.name == "RtrId" } ? nil : .text("RtrId", record.id.clearingReference),
                .text("OrgnlClrSysRef", refund.original.clearingReference),
                .date("OrgnlIntrBkSttlmDt", refund.original.day),
                .amount("RtrdIntrBkSttlmAmt", record.amount, currency), original?.fields,
            ]
        } else {
            ledger = [.amount("IntrBkSttlmAmt", record.amount, currency)]
            if fields == nil {
                ledger += [XMLElement("PmtId", identification.elements()), XMLElement("ChrgBr", "SLEV"), remittance]
                ledger += debtor.elements("Dbtr") + creditor.elements("Cdtr")
                ledger += [payer.element("DbtrAgt"), payee.element("CdtrAgt")]
            }
        }
        ledger += [.date("IntrBkSttlmDt", record.id.day), payer.element("InstgAgt"), payee.element("InstdAgt")]
        return OutboundMessage(
            type, id: messageID, time: time, group: [XMLElement("NbOfTxs", "1"), .clearing],
            [type.transaction(base, setting: ledger)])
    }

    private var remittance: XMLElement? {
        let lines = XMLElement.lines("Ustrd", text, limit: 140)
        return lines.isEmpty ? nil : XMLElement("RmtInf", lines)
    }

    /// A narrative reason, or "not specified".
    private var returnReason: XMLElement {
        let lines = XMLElement.lines("AddtlInf", text, limit: 105)
        return XMLElement("RtrRsnInf", [XMLElement("Rsn/Cd", lines.isEmpty ? "MS03" : "NARR")] + lines)
    }

    /// The pacs.002 with its outcome.
    package var statusReport: OutboundMessage {
        var status = TransactionStatus(record.id, decision)
        status.identification = identification
        return .statusReport(
            id: "S-" + record.id.clearingReference, time: time, about: (messageID, type.rawValue), [status])
    }

    /// The camt.054 that tells a party of its booking.
    ///
    /// - Parameter isReversal: it takes the booking back, because the cluster has lost the payment.
    package func notification(to party: ParticipantID, _ agents: AgentDirectory, isReversal: Bool = false)
        -> OutboundMessage
    {
        let id = (isReversal ? "L" : "") + (party == record.creditor ? "C-" : "D-") + record.id.clearingReference
        let entry = entry(of: party, agents, isReversal: isReversal)
        let fields: [XMLElement?] = [.text("Id", id), Self.account(of: party, currency), entry]
        return OutboundMessage(.notification, id: id, time: time, group: [], [XMLElement("Ntfctn", fields)])
    }

    /// A participant's position.
    static func account(of participant: ParticipantID, _ currency: CurrencyCode) -> XMLElement {
        XMLElement("Acct", [XMLElement("Id/Othr/Id", "\(participant)"), XMLElement("Ccy", currency.letters)])
    }

    /// The booking in a statement or a notification.
    func entry(of party: ParticipantID, _ agents: AgentDirectory, isReversal: Bool = false) -> XMLElement {
        let isCredit = party == record.creditor
        let amount: [XMLElement?] = [
            .amount("Amt", record.amount, currency), XMLElement("CdtDbtInd", isCredit != isReversal ? "CRDT" : "DBIT"),
        ]
        // Here the schema has the UETR before the TxId. A refund is booked under the references of its original.
        var references = (originalIdentification ?? identification).elements()
        references.swapAt(2, 3)
        let parties = debtor.elements("Dbtr", inside: "/Pty") + creditor.elements("Cdtr", inside: "/Pty")
        let banks = [agents[record.id.debtor].element("InstgAgt"), agents[record.creditor].element("InstdAgt")]
        let details =
            [XMLElement("Refs", references + [.text("ClrSysRef", record.id.clearingReference)])] + amount
            + [XMLElement("RltdPties", parties), XMLElement("RltdAgts", banks), remittance]
        // Payments: received or issued credit transfers; domestic ones, or returns.
        let isReturn = type == .paymentReturn
        let family = [
            XMLElement("Cd", isCredit != isReturn ? "RCDT" : "ICDT"),
            XMLElement("SubFmlyCd", isReturn ? "RRTN" : "DMCT"),
        ]
        let booking: [XMLElement?] = [
            XMLElement("Sts/Cd", "BOOK"), .time("BookgDt/DtTm", time), .date("ValDt/Dt", record.id.day),
            .text("AcctSvcrRef", record.id.clearingReference),
            XMLElement("BkTxCd/Domn", [XMLElement("Cd", "PMNT"), XMLElement("Fmly", family)]),
            XMLElement("NtryDtls/TxDtls", details),
        ]
        return XMLElement("Ntry", amount + [isReversal ? XMLElement("RvslInd", "true") : nil] + booking)
    }
}

extension Customer {
    /// The party and its account.
    fileprivate func elements(_ role: String, inside path: String = "") -> [XMLElement?] {
        [XMLElement(role + path, [.text("Nm", name, limit: 140)]), account.map { Self.element(role + "Acct", $0) }]
    }

    private static func element(_ name: String, _ account: String) -> XMLElement {
        // The token of an account does not depend on spaces, hyphens and case either.
        let compact = account.filter { $0 != " " && $0 != "-" }.uppercased()
        if isIBAN(compact) { return XMLElement("\(name)/Id/IBAN", compact) }
        if let id = [account, compact].first(where: { (1...34).contains($0.unicodeScalars.count) }) {
            return XMLElement("\(name)/Id/Othr/Id", id)
        }
        // A number that is cut off would be another account. A proxy may be long.
        return XMLElement(name, [XMLElement("Id/Othr/Id", "NOTPROVIDED"), .text("Prxy/Id", account, limit: 2_048)])
    }

    /// Checks the form and the check digits of ISO 13616.
    private static func isIBAN(_ text: String) -> Bool {
        let values = text.compactMap { Int(String($0), radix: 36) }
        guard values.count == text.count, (15...34).contains(values.count), values[..<2].allSatisfy({ $0 >= 10 }),
            values[2..<4].allSatisfy({ $0 < 10 })
        else { return false }
        return (values[4...] + values[..<4]).reduce(0) { ($0 * ($1 < 10 ? 10 : 100) + $1) % 97 } == 1
    }
}

extension XMLElement {
    /// The settlement method of everything that Suanpan writes.
    static var clearing: XMLElement {
        XMLElement("SttlmInf", [XMLElement("SttlmMtd", "CLRG"), XMLElement("ClrSys/Prtry", Agent.ownSystem)])
    }
}
