import SuanpanClearingModel
import SuanpanText

/// What a bank needs to post a payment, besides amount and outcome. JSON, CSV and all ISO 20022 messages show this one
/// description.
///
/// Each field is checked when it is read, so that no sender can make another bank's statement invalid.
package struct PaymentDetails: Sendable {
    /// The customers. In a refund, they are the creditor and the debtor of its original.
    package var debtor, creditor: Customer
    /// The unstructured remittance information.
    package var text: String?
    package var remittance: [Remittance] = []
    /// The merchant's number in the directory, and the bill of its QR code.
    package var merchant, bill: String?
    /// The number of the agreement (mandate) that allows a direct debit.
    package var agreement: String?
    /// A code of ISO's `ExternalPurpose1Code`, or the sender's own.
    package var purpose: String?
    /// The references that the sender of a pacs.008 has given.
    package var identification: Identification?
    package var returnReason: Reason?
    /// The authoriser's own reason for a decline. The ledger knows only ten.
    package var declineReason: Reason?
    /// The instructed agent of the sender's pacs.008. It is the creditor, or the creditor's sponsor.
    package var instructedAgent: Agent?
    /// The fields of the transaction, if its sender has written ISO 20022.
    var fields: [XMLElement]?

    package init(debtor: Customer, creditor: Customer, text: String?) {
        self.debtor = debtor
        self.creditor = creditor
        self.text = text
    }

    /// Adds what the sender's transaction says, unless it has another reference or other accounts.
    ///
    /// - Parameter reference: the last part of the sender's id.
    package mutating func add(xml: String, of record: Instruction, reference: String) {
        guard let element = try? XMLElement(reading: Array(xml.utf8)),
            element.namespace == MessageType(of: record).namespace
        else { return }
        let field = Field(element: element, path: "")
        if record.kind == .refund {
            fields = element.children
            returnReason = (try? field.all("RtrRsnInf"))?.first.flatMap(Reason.init)
        } else if let transfer = try? CreditTransfer(field), transfer.debtor.account == debtor.account,
            transfer.creditor.account == creditor.account,
            [transfer.reference, Identification.derived(from: transfer.reference)].contains(reference)
        {
            fields = element.children
            identification = transfer.identification
            instructedAgent = transfer.receiver
            debtor.add(field, role: "Dbtr", participant: transfer.sender)
            creditor.add(field, role: "Cdtr", participant: transfer.receiver)
            purpose = field.optionalText("Purp", "Cd") ?? field.optionalText("Purp", "Prtry")
            remittance = ((try? field.optional("RmtInf")?.all("Strd")) ?? []).map(Remittance.init)
        }
    }
}

/// The payer or the payee.
package struct Customer: Hashable, Sendable {
    package var name: String?
    package var account: String?
    /// The record's token, where no message has the account. The directory knows a merchant's account only so.
    package var accountToken: String?
    /// The customer's bank, if that is not the participant itself.
    package var agent: Agent?
    /// For whom the customer pays, or is paid.
    package var ultimateName: String?

    /// - Parameter token: as the record has it; 0 = none.
    package init(name: String?, account: String?, token: UInt64 = 0) {
        self.name = name
        self.account = account
        if account == nil, token != 0 { accountToken = token.tokenText }
    }

    /// - Parameter role: `Dbtr` or `Cdtr`.
    init(_ transaction: Field, role: String) throws {
        name = try transaction.required(role).optional("Nm")?.text(limit: 140)
        guard let id = try transaction.optional(role + "Acct")?.required("Id") else { return }
        guard id.element.children.count == 1 else { throw id.error(.invalidContent, "give either IBAN or Othr") }
        account = try (id.optional("IBAN") ?? id.required("Othr").required("Id")).text(limit: 34)
        // The schema demands an id, so this word stands for none. Then the proxy names the account, if anything does.
        if account == "NOTPROVIDED" { account = try transaction.optional(role + "Acct", "Prxy", "Id")?.text(limit: 64) }
    }

    fileprivate mutating func add(_ transaction: Field, role: String, participant: Agent) {
        ultimateName = transaction.optionalText("Ultmt\(role)", "Nm", limit: 140)
        agent = (try? Agent(transaction.required(role + "Agt"))).flatMap { $0 == participant ? nil : $0 }
    }
}

/// One block of structured remittance information: the parts by which a creditor finds its invoices.
package struct Remittance: Hashable, Sendable, Encodable {
    package struct Document: Hashable, Sendable, Encodable {
        package var type, number, date: String?
    }

    package var documents: [Document] = []
    /// In minor units: what is due, what a credit note takes off, and the part of the payment that is for this block.
    package var dueAmount, creditNoteAmount, amount, currency: String?
    /// The names of the invoice's issuer and recipient.
    package var invoicer, invoicee: String?
    package var creditorReference, creditorReferenceType: String?
    package var notes: [String] = []

    /// ISO's `DocumentType6Code` and `DocumentType3Code`. Any other type is proprietary.
    private static let documentTypes = "MSIN CNFA DNFA CINV CREN DEBN HIRI SBIN CMCN SOAC DISP BOLD VCHR AROI TSUT PUOR"
    private static let referenceTypes = "RADM RPIN FXDR DISP PUOR SCOR"
    private static let amountNames = ["DuePyblAmt", "CdtNoteAmt", "RmtdAmt"]

    init(type: String, number: String) { documents = [Document(type: type, number: number)] }

    fileprivate init(_ field: Field) {
        func type(of field: Field?) -> String? {
            field?.optionalText("Tp", "CdOrPrtry", "Cd") ?? field?.optionalText("Tp", "CdOrPrtry", "Prtry")
        }
        documents = ((try? field.all("RfrdDocInf")) ?? []).map {
            let day = try? $0.optional("RltdDt")?.date()
            return Document(type: type(of: $0), number: $0.optionalText("Nb"), date: day?.start(offsetMinutes: 0).date)
        }
        let amounts = Self.amountNames.map { try? field.optional("RfrdDocAmt", $0)?.amount() }
        let common = amounts.compactMap { $0?.currency }.last
        let units = amounts.map { $0.flatMap { $0.currency == common ? "\($0.units)" : nil } }
        dueAmount = units[0]
        creditNoteAmount = units[1]
        amount = units[2]
        currency = common?.letters
        invoicer = field.optionalText("Invcr", "Nm", limit: 140)
        invoicee = field.optionalText("Invcee", "Nm", limit: 140)
        creditorReference = field.optionalText("CdtrRefInf", "Ref")
        creditorReferenceType = type(of: try? field.optional("CdtrRefInf"))
        notes = ((try? field.all("AddtlRmtInf")) ?? []).prefix(3).compactMap { $0.optionalText(limit: 140) }
    }

    var element: XMLElement {
        func type(_ text: String?, among codes: String) -> XMLElement? {
            let isCode = codes.split(separator: " ").contains { $0 == text ?? "" }
            return .text("Tp/CdOrPrtry/" + (isCode ? "Cd" : "Prtry"), text)
        }
        var parts: [XMLElement?] = documents.map {
            XMLElement(
                "RfrdDocInf",
                [type($0.type, among: Self.documentTypes), .text("Nb", $0.number), .text("RltdDt", $0.date)])
        }
        if let currency = currency.flatMap(CurrencyCode.init(letters:)) {
            let amounts = zip(Self.amountNames, [dueAmount, creditNoteAmount, amount]).map { name, units in
                UInt64(units ?? "").map { XMLElement.amount(name, $0, currency) }
            }
            parts.append(XMLElement("RfrdDocAmt", amounts))
        }
        if let creditorReference {
            let kind = type(creditorReferenceType, among: Self.referenceTypes)
            parts.append(XMLElement("CdtrRefInf", [kind, .text("Ref", creditorReference)]))
        }
        parts += [.text("Invcr/Nm", invoicer, limit: 140), .text("Invcee/Nm", invoicee, limit: 140)]
        return XMLElement("Strd", parts + notes.map { XMLElement("AddtlRmtInf", $0) })
    }
}

/// Why a payment is rejected or returned.
package struct Reason: Hashable, Sendable, Codable {
    package var code: String
    /// Whether the code is none of ISO's.
    var isProprietary: Bool
    package var text: String?

    package init(code: String, isProprietary: Bool = false, text: String? = nil) {
        self.code = code
        self.isProprietary = isProprietary
        self.text = text
    }

    /// Reads a `StsRsnInf` or a `RtrRsnInf`; `nil` if it says nothing.
    init?(_ field: Field) {
        let lines = ((try? field.all("AddtlInf")) ?? []).prefix(4).compactMap { $0.optionalText(limit: 105) }
        let own = field.optionalText("Rsn", "Prtry")
        guard let code = own ?? field.optionalText("Rsn", "Cd") ?? (lines.isEmpty ? nil : "NARR") else { return nil }
        self.init(
            code: code, isProprietary: own != nil || code.unicodeScalars.count > 4,
            text: lines.isEmpty ? nil : lines.joined(separator: " "))
    }

    func element(_ name: String) -> XMLElement {
        XMLElement(
            name, [.text(isProprietary ? "Rsn/Prtry" : "Rsn/Cd", code)] + XMLElement.lines("AddtlInf", text, limit: 105)
        )
    }
}
