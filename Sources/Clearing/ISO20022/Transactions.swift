import SuanpanClearingModel
import SuanpanDigests

/// The references of a payment.
package struct Identification: Hashable, Sendable {
    package var instruction: String?
    package var endToEnd: String?
    package var transaction: String?
    package var uetr: String?

    package init(endToEnd: String? = nil, transaction: String? = nil, uetr: String? = nil) {
        self.endToEnd = endToEnd
        self.transaction = transaction
        self.uetr = uetr
    }

    /// - Parameter prefix: `Orgnl` in a message about another one.
    init(_ field: Field, prefix: String = "") throws {
        instruction = try field.optional(prefix + "InstrId")?.text()
        endToEnd = try field.optional(prefix + "EndToEndId")?.text()
        transaction = try field.optional(prefix + "TxId")?.text()
        uetr = try field.optional(prefix + "UETR")?.uetr()
    }

    /// The reference that identifies the payment. The others only travel.
    package var key: String? { uetr ?? transaction }

    func elements(prefix: String = "") -> [XMLElement?] {
        [("InstrId", instruction), ("EndToEndId", endToEnd), ("TxId", transaction), ("UETR", uetr)]
            .map { .text(prefix + $0, $1, limit: $0 == "UETR" ? 36 : 35) }
    }

    /// Whether a text is a UUID of version 4, in small letters.
    package static func isUETR(_ text: String) -> Bool {
        let form = "xxxxxxxx-xxxx-4xxx-yxxx-xxxxxxxxxxxx".utf8
        return text.utf8.count == form.count
            && zip(text.utf8, form).allSatisfy { byte, kind in
                switch kind {
                case UInt8(ascii: "x"): (48...57).contains(byte) || (97...102).contains(byte)
                case UInt8(ascii: "y"): "89ab".utf8.contains(byte)
                default: byte == kind
                }
            }
    }

    /// 32 hexadecimal digits that stand for a text which is no reference.
    package static func derived(from text: String) -> String {
        String(Digest(of: Array(text.utf8)).description.prefix(32))
    }
}

/// One transaction of a pacs.008.
package struct CreditTransfer: Sendable {
    package let identification: Identification
    /// The transaction's UETR, or its TxId if it has none.
    package let reference: String
    package let amount: Amount
    package let day: BusinessDay
    /// `InstgAgt` and `InstdAgt`, else `DbtrAgt` and `CdtrAgt`.
    package let sender, receiver: Agent
    /// `DbtrAgt` and `CdtrAgt`, which keep the customers' accounts; `nil` = it is the sender, or the receiver.
    package let debtorAgent, creditorAgent: Agent?
    package let debtor, creditor: Customer
    /// The unstructured remittance information.
    package let text: String
    /// Where it is in its message.
    package let path: String
    let element: XMLElement

    init(_ field: Field) throws {
        let id = try field.required("PmtId")
        _ = try (id.required("EndToEndId"), field.required("ChrgBr"))
        identification = try Identification(id)
        guard let key = identification.key else { throw id.error(.missingElement, "give a UETR or a TxId") }
        reference = key
        amount = try field.required("IntrBkSttlmAmt").amount()
        day = try field.required("IntrBkSttlmDt").date()
        let agents = try (field.required("DbtrAgt"), field.required("CdtrAgt"))
        let instructing = try field.optional("InstgAgt")
        sender = try Agent(instructing ?? agents.0)
        let instructed = try field.optional("InstdAgt")
        receiver = try Agent(instructed ?? agents.1)
        debtorAgent = instructing == nil || (try? Agent(agents.0)) == sender ? nil : Agent(tolerating: agents.0)
        creditorAgent = instructed == nil || (try? Agent(agents.1)) == receiver ? nil : Agent(tolerating: agents.1)
        debtor = try Customer(field, role: "Dbtr")
        creditor = try Customer(field, role: "Cdtr")
        text = try field.optional("RmtInf")?.all("Ustrd").map { try $0.text(limit: 140) }.joined(separator: " ") ?? ""
        // A creditor could not post a credit whose reference its statement cannot hold.
        for block in try field.optional("RmtInf")?.all("Strd") ?? [] {
            _ = try block.optional("CdtrRefInf", "Ref")?.text()
            for document in try block.all("RfrdDocInf") { _ = try document.optional("Nb")?.text() }
        }
        path = field.path
        element = field.element
    }

    /// The error for its first IBAN with wrong check digits, if there is one.
    package var wrongIBAN: MessageError? { element.wrongIBAN(at: path) }

    /// What the gateway keeps of it: the element in exclusive canonical XML.
    package func canonical() throws -> String { try element.canonical(.creditTransfer, at: path) }
}

/// What a pacs.002, pacs.004, pacs.028 or camt.056 says about the payment that it means.
package struct OriginalReference: Sendable {
    package private(set) var identification: Identification
    /// The definition of the original's message: `pacs.008.001.08`.
    package let definition: String?
    /// The payment that its OrgnlMsgId names, if that is the id of a message of the gateway.
    package let payment: TransactionID?
    /// The id of the original's message (OrgnlMsgId).
    package let messageID: String?
    package let day: BusinessDay?
    package let amount: Amount?
    /// The agents of this message, not those of the original.
    package let sender, receiver: Agent?
    package let path: String

    /// - Parameters:
    ///   - group: what the message says about the original message of all its transactions.
    ///   - header: the message's own group header, or the assignment of a camt.056.
    init(_ field: Field, group: Field?, header: Field? = nil) throws {
        func agent(_ name: String, or party: String) throws -> Agent? {
            try (field.optional(name) ?? header?.optional(name) ?? header?.optional(party, "Agt")).map(Agent.init)
        }
        func stated(_ name: String) throws -> Field? {
            try field.optional("Orgnl" + name) ?? field.optional("OrgnlTxRef", name)
        }
        identification = try Identification(field, prefix: "Orgnl")
        let message = try field.optional("OrgnlGrpInf") ?? group
        // In CBPR+, a bank may know a credit transfer by the name of its translation.
        let named = try message?.required("OrgnlMsgNmId").text()
        definition = named == "MT103" ? MessageType.creditTransfer.rawValue : named
        // A return has the UETR of the payment that it gives back.
        if definition?.hasPrefix(MessageType.paymentReturn.name) == true { identification.uetr = nil }
        let id = try message?.required("OrgnlMsgId").text() ?? ""
        messageID = ["", "NOTPROVIDED", "NONREF"].contains(id) ? nil : id
        payment = id.hasPrefix("P-") ? TransactionID(clearingReference: id.dropFirst(2)) : nil
        guard identification.key != nil || payment != nil else {
            throw field.error(.missingElement, "give OrgnlUETR or OrgnlTxId")
        }
        day = try stated("IntrBkSttlmDt")?.date()
        amount = try stated("IntrBkSttlmAmt")?.amount()
        sender = try agent("InstgAgt", or: "Assgnr")
        receiver = try agent("InstdAgt", or: "Assgne")
        path = field.path
    }
}

/// One transaction of a pacs.004.
package struct PaymentReturn: Sendable {
    /// The return's RtrId. Without one, it is derived from the message's id and the position in the message.
    package let reference: String
    package let original: OriginalReference
    package let amount: Amount
    package let day: BusinessDay
    /// The reasons, as codes and texts.
    package let text: String
    private let element: XMLElement

    init(_ field: Field, group: Field?, position: String) throws {
        reference = try field.optional("RtrId")?.text() ?? Identification.derived(from: position)
        original = try OriginalReference(field, group: group)
        amount = try field.required("RtrdIntrBkSttlmAmt").amount()
        day = try field.required("IntrBkSttlmDt").date()
        text = try field.all("RtrRsnInf")
            .flatMap { try [$0.optional("Rsn", "Cd")].compactMap { $0 } + $0.all("AddtlInf") }
            .map { try $0.text(limit: 105) }.joined(separator: " ")
        element = field.element
    }

    package var wrongIBAN: MessageError? { element.wrongIBAN(at: original.path) }

    package func canonical() throws -> String { try element.canonical(.paymentReturn, at: original.path) }
}

/// One transaction of a pacs.002 or a pacs.028.
package struct StatusEnquiry: Sendable {
    package enum Response: Hashable, Sendable {
        case approved
        /// With the ledger's reason that is nearest to the sender's own.
        case declined(Outcome, Reason?)
    }

    package let original: OriginalReference
    /// Whether it is of a pacs.028.
    package let isQuery: Bool
    /// `nil` = it only asks for the status, or its sender has not decided yet.
    package private(set) var response: Response?

    init(_ field: Field, of type: MessageType, group: Field?, header: Field) throws {
        original = try OriginalReference(field, group: group, header: header)
        isQuery = type == .statusRequest
        if isQuery { return }
        guard let status = try field.optional("TxSts") ?? group?.optional("GrpSts") else {
            throw field.error(.missingElement, "TxSts is missing")
        }
        switch try status.text() {
        case "ACCP", "ACTC", "ACSP", "ACSC", "ACCC", "ACWP": response = .approved
        case "PDNG", "RCVD": break
        case "RJCT":
            let reasons = try field.all("StsRsnInf") + (group?.all("StsRsnInf") ?? [])
            let own = reasons.lazy.compactMap(Reason.init).first
            response = .declined(Self.reason(own?.code), own)
        default: throw status.error(.invalidContent, "give ACCP, ACTC, ACSP, ACSC, ACCC, ACWP, RJCT, PDNG or RCVD")
        }
    }

    private static func reason(_ code: String?) -> Outcome {
        // From a creditor's bank, the codes for any wrong or closed account mean the creditor's.
        let code = code == "AC01" ? "AC03" : code == "AC04" ? "AC07" : code
        return Outcome.allCases.first { Outcome.declineReasons.contains($0) && $0.isoReason == code } ?? .debitDeclined
    }
}

extension XMLElement {
    fileprivate func wrongIBAN(at path: String) -> MessageError? {
        wrongIBANPath.map { MessageError(.invalidAccount, "the form or the check digits are wrong", at: path + $0) }
    }

    private var wrongIBANPath: String? {
        if name == "IBAN", !Customer.isIBAN(text) { return "" }
        for child in children { if let rest = child.wrongIBANPath { return "/\(child.name)\(rest)" } }
        return nil
    }

    fileprivate func canonical(_ type: MessageType, at path: String) throws -> String {
        guard let text = self.in(type.namespace).canonical else {
            throw MessageError(.invalidFormat, "a namespace is no absolute URI", at: path)
        }
        return text
    }
}
