// A product is a kind of record. Log, index, reservations and feeds are the same for all of them. Each file of this
// folder defines the fields that its product has beside those of a payment, and nobody else knows where they are.
// docs/reference/protocol.md, "Products", lists them.

/// The kind of an instruction. The wire and the log contain the raw values, so the raw values never change.
///
/// Kinds that this version does not support have no case. A record with such a kind is refused with `notSupported`.
public enum InstructionKind: UInt8, Sendable, CaseIterable {
    /// A payment that the debtor's standing agreement with the instructing participant allows.
    case agreementDebit = 1
    /// A single payment that the debtor confirmed at its bank's gateway.
    case gatewayPayment = 2
    /// A payment from an institution to an account: withdrawals, salaries.
    case payout = 3
    /// A QR payment; the merchant presents the QR code.
    case qrMerchantPresented = 4
    /// A QR payment; the payer presents the QR code.
    case qrConsumerPresented = 5
    /// Prefunding: the settlement agent has received funds of the debtor. There is no creditor.
    case deposit = 6
    /// Defunding: the settlement agent pays funds back to the debtor, if the ledger accepts it. There is no creditor.
    case withdrawal = 7
    /// Refunds an earlier payment, in part or in full. The related id names this payment, the *original*.
    case refund = 8
    /// The payer signs an agreement with its bank, and often pays for the first time: both or neither. The bank always
    /// authorises it, and assigns the agreement its number.
    case sign = 9
    /// Queries the outcome of an id. If there is no final one, the id becomes `voided` for ever. The other fields are
    /// zero.
    case queryOrVoid = 32
    /// Names the payment that replaces a failed one. It moves no money.
    case note = 33
    /// Names the payment that is to pay a merchant's bill, or closes the bill. It moves no money.
    case claim = 34
    /// Asks for the outcome of the payment that a claim names. It changes nothing.
    case inquiry = 35
    /// Registers a merchant's bill. It moves no money.
    case bill = 38
    /// Tells another participant something. It moves no money.
    case notice = 42

    /// Whether an accepted instruction of this kind moves money from one participant to another.
    @inlinable public var isPayment: Bool { rawValue < InstructionKind.queryOrVoid.rawValue && !isCash }
    /// Whether it is a payment without fields of its own. Its related id is zero, or that of a bill.
    @inlinable public var isPlain: Bool { rawValue <= InstructionKind.qrConsumerPresented.rawValue }
    /// Whether it changes a participant's prefunded balance at the settlement agent.
    @inlinable public var isCash: Bool { self == .deposit || self == .withdrawal }
}

/// What a record is for, with the fields that only such records have.
///
/// An authorisation response has the product of its payment.
public enum Product: Hashable, Sendable {
    /// A debit, a gateway payment, a payout or a QR payment. All its fields are those of ``Instruction``.
    case payment
    case refund(Refund)
    case signing(Signing)
    /// A note that names the successor of a failed payment.
    case resumption(Resumption)
    case bill(BillTerms)
    case claim(Claim)
    case inquiry
    /// The payer's payment to an FX provider.
    case sourceLeg(ExchangeOrder)
    /// The FX provider's payment to the payee, with the id of its source leg.
    case destinationLeg(of: TransactionID)
    case notice(Notice)
    case deposit
    case withdrawal
    case queryOrVoid
}

/// The limits of products that tests make smaller. A ledger and its audit must have the same ones.
package struct ProductLimits: Hashable, Sendable {
    package var refundDays: Int

    package init(refundDays: Int = Limits.refundDays) {
        precondition(refundDays > 0, "a payment can be refunded on its own day")
        self.refundDays = refundDays
    }
}

extension Instruction {
    /// What this record is for. `nil` = this version does not support its kind.
    public var product: Product? {
        switch kind {
        case .agreementDebit, .qrMerchantPresented, .qrConsumerPresented: .payment
        case .gatewayPayment: order.map(Product.sourceLeg) ?? .payment
        case .payout: sourceLegID.map(Product.destinationLeg) ?? .payment
        case .refund: refund.map(Product.refund)
        case .sign: signing.map(Product.signing)
        case .note: resumption.map(Product.resumption)
        case .bill: billTerms.map(Product.bill)
        case .claim: claim.map(Product.claim)
        case .inquiry: .inquiry
        case .notice: notice.map(Product.notice)
        case .deposit: .deposit
        case .withdrawal: .withdrawal
        case .queryOrVoid: .queryOrVoid
        case nil: nil
        }
    }

    /// Marks a withdrawal that the central bank has paid out, and that the ledger may have lost. The ledger books it
    /// without cover. The mark is no part of the body, so the first record and the marked one are duplicates.
    @inlinable package var isPaidOut: Bool {
        get { kind == .withdrawal && timeoutOrReason == 1 }
        set { timeoutOrReason = newValue ? 1 : 0 }
    }

    /// The payment that this record refunds, that replaces a failed one, or that is to pay a bill; `nil` = the kind
    /// names none.
    public var relatedPayment: TransactionID? {
        claim == .closing ? nil : refund?.original ?? resumption?.successor ?? claim?.payment
    }

    /// What is wrong in the fields that only this kind of record has, as a text for people; `nil` = nothing.
    package var productFieldError: String? {
        switch product {
        case .notice(let notice): notice.error(in: self)
        case nil where kind == .notice: "a notice has its subject, 1 to 5, in the purpose"
        case .refund(let refund): refund.error(in: self)
        case .signing(let signing): signing.error(in: self)
        case .resumption(let resumption): resumption.error(in: self)
        case .bill(let terms): terms.error(in: self)
        case .claim(let claim): claim.error(in: self)
        case .inquiry: inquiryError
        default: nil
        }
    }

    /// Validates a record that is not a plain payment.
    @usableFromInline
    func productError(_ kind: InstructionKind, _ act: Act) -> RecordError? {
        if id.debtor == .none || id.instructing == .none && kind != .claim && kind != .bill { return .malformed }
        switch kind {
        case .note, .bill, .claim, .inquiry: return productFieldError == nil ? nil : .malformed
        case _ where id.isNote: return .notSupported
        case .notice: return productFieldError == nil ? nil : .malformed
        case .refund, .sign: return productFieldError == nil ? authorisationError(act) : .malformed
        case _ where relatedID != .none: return .notSupported
        case .deposit, .withdrawal:
            let isBare = !needsAuthorisation && acceptBy == 0 && creditor == .none
            return act == .payment && isBare && (timeoutOrReason == 0 || isPaidOut) ? nil : .malformed
        default: return self == .queryOrVoid(id) ? nil : .malformed
        }
    }

    /// A field of one product. It takes the place of a payment's field that this product does not need.
    struct Field<Value: FixedWidthInteger & BitwiseCopyable> {
        /// In bytes from the start of the record.
        let offset: Int
    }

    subscript<Value>(field: Field<Value>) -> Value {
        get { withBytes { $0.loadUnaligned(fromByteOffset: field.offset, as: Value.self) } }
        set {
            withUnsafeMutableBytes(of: &self) {
                $0.storeBytes(of: newValue, toByteOffset: field.offset, as: Value.self)
            }
        }
    }
}
