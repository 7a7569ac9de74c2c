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
    package let identification: Identification
    private let details: PaymentDetails
    /// Of a refund: the payment that it gives back, if that is known.
    private var original: (identification: Identification, amount: UInt64)?
    private let currency: CurrencyCode

    /// `nil` = the record moves no money between participants.
    ///
    /// - Parameters:
    ///   - reference: the last part of the sender's id.
    ///   - original: the payment that a refund gives back.
    package init?(
        _ record: Instruction, _ decision: Decision?, reference: String, details: PaymentDetails,
        original: ReportedPayment? = nil
    ) {
        guard record.kind?.isPayment == true, let currency = CurrencyCode(number: record.currency) else { return nil }
        self.record = record
        self.decision = decision
        self.currency = currency
        self.details = details
        self.original = original.map { ($0.identification, $0.record.amount) }
        // Two banks may choose the same reference. So the TxId is the cluster's id, unless the sender has given one.
        identification =
            details.fields == nil
            ? Identification(
                endToEnd: reference, transaction: record.id.clearingReference,
                uetr: Identification.isUETR(reference) ? reference : nil)
            : details.identification ?? Identification(transaction: reference)
    }

    private var type: MessageType { MessageType(of: record) }
    private var time: WallTime { decision?.ledgerTime ?? record.id.day.start(offsetMinutes: 0) }
    private var messageID: String { "P-" + record.id.clearingReference }
    private var originalIdentification: Identification? {
        record.refund.map { original?.identification ?? Identification(transaction: $0.original.clearingReference) }
    }

    /// The pacs.008 or pacs.004 for the creditor. A response that repeats its MsgId names the payment exactly.
    package func transfer(_ agents: AgentDirectory) -> OutboundMessage {
        let payer = agents[record.id.debtor]
        let payee = agents[record.creditor]
        var base = details.fields ?? []
        var ledger = [XMLElement?]()
        if let refund = record.refund {
            // The sender must not say whose money comes back.
            base.removeAll { $0.name.hasPrefix("Orgnl") || $0.name == "RtrChain" }
            if details.fields == nil || record.isUnverifiedRefund {
                base = base.filter { $0.name != "RtrRsnInf" } + [returnReason.element("RtrRsnInf")]
            }
            ledger = originalIdentification?.elements(prefix: "Orgnl") ?? []
            ledger += [
                base.contains { $0.name == "RtrId" } ? nil : .text("RtrId", record.id.clearingReference),
                .text("OrgnlClrSysRef", refund.original.clearingReference),
                .date("OrgnlIntrBkSttlmDt", refund.original.day),
                .amount("RtrdIntrBkSttlmAmt", record.amount, currency), originalFields,
            ]
        } else {
            ledger = [.amount("IntrBkSttlmAmt", record.amount, currency)]
            if details.fields == nil {
                ledger += [XMLElement("PmtId", identification.elements()), XMLElement("ChrgBr", "SLEV")]
                // This version of pacs.008 has no field for a mandate.
                ledger += [remittance(adding: details.agreement.map { Remittance(type: "MANDATE", number: $0) })]
                ledger +=
                    details.debtor.elements("Dbtr") + details.creditor.elements("Cdtr", merchant: details.merchant)
                ledger += [payer.element("DbtrAgt"), payee.element("CdtrAgt")]
            }
        }
        ledger += [.date("IntrBkSttlmDt", record.id.day), payer.element("InstgAgt"), payee.element("InstdAgt")]
        return OutboundMessage(
            type, id: messageID, time: time, group: [XMLElement("NbOfTxs", "1"), .clearing],
            [type.transaction(base, setting: ledger)])
    }

    /// In ISO 20022, the parties of a return keep the roles that they had in its original.
    private var parties: (debtor: Customer, creditor: Customer) {
        type == .paymentReturn ? (details.creditor, details.debtor) : (details.debtor, details.creditor)
    }

    private var originalFields: XMLElement {
        let (debtor, creditor) = parties
        var fields = [original.map { XMLElement.amount("IntrBkSttlmAmt", $0.amount, currency) }]
        fields += [.text("MndtRltdInf/DrctDbtMndt/MndtId", details.agreement), remittance(withText: false)]
        fields += [debtor.ultimate("Dbtr")] + debtor.elements("Dbtr", inside: "/Pty")
        fields += [debtor.agent?.element("DbtrAgt"), creditor.agent?.element("CdtrAgt")]
        fields += creditor.elements("Cdtr", inside: "/Pty", merchant: details.merchant) + [creditor.ultimate("Cdtr")]
        return XMLElement("OrgnlTxRef", fields)
    }

    private func remittance(withText: Bool = true, adding more: Remittance? = nil) -> XMLElement? {
        // CINV is a commercial invoice.
        let own = [details.bill.map { Remittance(type: "CINV", number: $0) }, more].compactMap { $0 }
        let lines = XMLElement.lines("Ustrd", withText ? details.text : nil, limit: 140)
        let all = lines + (details.remittance + own).map(\.element)
        return all.isEmpty ? nil : XMLElement("RmtInf", all)
    }

    /// The sender's reason, a narrative one, or "not specified".
    private var returnReason: Reason {
        var reason = details.returnReason ?? Reason(code: details.text == nil ? "MS03" : "NARR", text: details.text)
        if record.isUnverifiedRefund { reason.text = "UNVERIFIED" + (reason.text.map { " \($0)" } ?? "") }
        return reason
    }

    /// The pacs.002 with its outcome.
    package var statusReport: OutboundMessage {
        var status = TransactionStatus(record, decision, declineReason: details.declineReason)
        status.identification = identification
        return .statusReport(
            id: "S-" + record.id.clearingReference, time: time, about: (messageID, type.rawValue), [status])
    }

    /// The camt.054 that tells a party of its booking.
    ///
    /// - Parameter isReversal: it takes the booking back, because the cluster has lost the payment.
    package func notification(
        to party: ParticipantID, _ agents: AgentDirectory, _ calendar: ClearingCalendar, isReversal: Bool = false
    )
        -> OutboundMessage
    {
        let id = (isReversal ? "L" : "") + (party == record.creditor ? "C-" : "D-") + record.id.clearingReference
        let entry = booking(of: party, agents, calendar, isReversal: isReversal).element
        let fields: [XMLElement?] = [.text("Id", id), Self.account(of: party, currency), entry]
        return OutboundMessage(.notification, id: id, time: time, group: [], [XMLElement("Ntfctn", fields)])
    }

    /// A participant's position.
    static func account(of participant: ParticipantID, _ currency: CurrencyCode) -> XMLElement {
        XMLElement("Acct", [XMLElement("Id/Othr/Id", "\(participant)"), XMLElement("Ccy", currency.letters)])
    }

    /// The booking in a statement or a notification.
    package func booking(
        of party: ParticipantID, _ agents: AgentDirectory, _ calendar: ClearingCalendar, isReversal: Bool = false
    ) -> Booking {
        let isCredit = party == record.creditor
        var booking = Booking(
            record.id.clearingReference, units: UInt128(record.amount), currency, isCredit: isCredit != isReversal,
            on: calendar.day(at: time))
        booking.valueDay = record.id.day
        booking.isReversal = isReversal
        booking.code =
            switch record.kind {
            case .refund: isCredit ? .issuedReturned : .receivedReturned
            case .agreementDebit: isCredit ? .debitCollected : .debitPaid
            default: isCredit ? .received : .issued
            }
        // Here the schema has the UETR before the TxId. A refund is booked under the references of its original.
        var references = (originalIdentification ?? identification).elements()
        references.swapAt(2, 3)
        references += [.text("MndtId", details.agreement), .text("ClrSysRef", record.id.clearingReference)]
        let (debtor, creditor) = parties
        var customers = debtor.elements("Dbtr", inside: "/Pty") + [debtor.ultimate("Dbtr")]
        customers += creditor.elements("Cdtr", inside: "/Pty", merchant: details.merchant) + [creditor.ultimate("Cdtr")]
        let banks = [
            agents[record.id.debtor].element("InstgAgt"), agents[record.creditor].element("InstdAgt"),
            debtor.agent?.element("DbtrAgt"), creditor.agent?.element("CdtrAgt"),
        ]
        let others: [XMLElement?] = [
            XMLElement("RltdPties", customers), XMLElement("RltdAgts", banks),
            .text(details.purpose?.utf8.count == 4 ? "Purp/Cd" : "Purp/Prtry", details.purpose),
            remittance(), .time("RltdDts/AccptncDtTm", time),
            type == .paymentReturn ? returnReason.element("RtrInf") : nil,
        ]
        booking.details = XMLElement("TxDtls", [XMLElement("Refs", references)] + booking.amount + others)
        return booking
    }
}

extension Customer {
    /// The party and its account.
    fileprivate func elements(_ role: String, inside path: String = "", merchant: String? = nil) -> [XMLElement?] {
        func other(_ path: String, _ id: String?, scheme: String) -> XMLElement? {
            id.map { XMLElement(path + "/Othr", [.text("Id", $0), XMLElement("SchmeNm/Prtry", scheme)]) }
        }
        return [
            XMLElement(role + path, [.text("Nm", name, limit: 140), other("Id/OrgId", merchant, scheme: "MERCHANT")]),
            account.map { Self.element(role + "Acct", $0) } ?? other(role + "Acct/Id", accountToken, scheme: "TOKEN"),
        ]
    }

    fileprivate func ultimate(_ role: String) -> XMLElement? { .text("Ultmt\(role)/Pty/Nm", ultimateName, limit: 140) }

    private static func element(_ name: String, _ account: String) -> XMLElement {
        // The token of an account does not depend on spaces, hyphens and case either.
        let compact = String(decoding: account.utf8.filter { $0 != 0x20 && $0 != 0x2D }, as: UTF8.self).uppercased()
        if isIBAN(compact) { return XMLElement("\(name)/Id/IBAN", compact) }
        if let id = [account, compact].first(where: { (1...34).contains($0.unicodeScalars.count) }) {
            return XMLElement("\(name)/Id/Othr/Id", id)
        }
        // A number that is cut off would be another account. A proxy may be long.
        return XMLElement(name, [XMLElement("Id/Othr/Id", "NOTPROVIDED"), .text("Prxy/Id", account, limit: 2_048)])
    }

    /// Checks the form and the check digits of ISO 13616.
    static func isIBAN(_ text: String) -> Bool {
        guard text.utf8.prefix(2).allSatisfy({ (65...90).contains($0) }) else { return false }
        let values = text.compactMap { Int(String($0), radix: 36) }
        guard values.count == text.count, (15...34).contains(values.count),
            values[2..<4].allSatisfy({ $0 < 10 }), (2...98).contains(10 * values[2] + values[3])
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
