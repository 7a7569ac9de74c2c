import SuanpanClearingModel
import SuanpanDigests
import SuanpanGatewayModel

/// What three other banks send to a user's bank on an ordinary day (docs/reference/journal.md#the-traffic).
///
/// Four credits in a row differ only in their debtor or their instructing participant. So a bank can tell a repeat by
/// nothing less than the whole id.
struct OrdinaryDay: Sendable {
    /// A record, and its message unless its sender writes none.
    struct Item: Sendable {
        let record: Instruction
        var submission: Submission?
    }

    /// In minor units. Binary floating point gets 19.99, 0.29 and 1.15 wrong, and the last does not fit in 32 bits.
    private static let amounts: [UInt64] = [
        19_99, 52_00, 29, 1_00, 1_15, 1, 888_88, 4_35, 999_90, 10_00, 50_000_000_01,
    ]
    private static let account = "6222 0212 3456 7890"
    private static let payers = [
        Party(account: "0012345678", name: "Li Wei"), Party(account: "0012345678", name: "李伟"),
        Party(account: "DE89370400440532013000", name: #"O'Brien & Söhne, "Tee" GmbH"#),
    ]
    private static let currency = CurrencyCode(number: Population.currency)!

    let bank: ParticipantID
    /// Three banks. The second is also the institution that debits the first one and the user's bank.
    let senders: [ParticipantID]
    let key: AccountKey

    private var institution: ParticipantID { senders[1] }

    var permissions: [Permission] {
        [senders[0], bank].map {
            Permission(instructing: institution, debtors: .one($0), maximumAmount: Limits.maximumAmount)
        }
    }

    /// - Parameter asks: whether the bank must authorise it.
    func credit(_ number: Int, on day: BusinessDay, asks: Bool = false) throws -> Item {
        let parties = senders.map { ($0, $0) } + [(senders[0], institution)]
        let (debtor, instructing) = parties[number % parties.count]
        let group = number / parties.count
        let invoice = group / 7 + 1
        // Some of these references differ only by case, by leading zeros, or after a hyphen.
        let references = [
            "INV-\(invoice)", "inv-\(invoice)", "INV-\(invoice)-2", "\(invoice)", "00\(invoice)", "#\(invoice)/A 1",
            "8a562c67-ca16-48ba-b074-\(100_000_000_000 + invoice)",
        ]
        let id = Self.id(debtor, instructing, day, references[group % references.count])
        let payer = Self.payers[group % Self.payers.count]
        var order = order(Self.amounts[group % Self.amounts.count], from: payer, to: bank)
        order.text = group.isMultiple(of: 2) ? "Invoice \(invoice), 茶 🍵" : nil
        order.authorisedBy = asks ? .creditor : .nobody
        let submission = try order.submission(id, key: key)
        guard id.check == nil else { return Item(submission) }
        // A sender of the client protocol has a number for a reference, and need not write a message.
        var record = submission.record
        record.messageDigest = nil
        return Item(record: record)
    }

    /// - Parameter asks: whether the bank must authorise it.
    func debit(_ number: Int, on day: BusinessDay, asks: Bool = false) throws -> Item {
        var order = order(25_00, from: Party(account: Self.account, name: "王芳"), to: institution)
        order.authorisedBy = asks ? .debtor : .nobody
        return try Item(order.submission(Self.id(bank, institution, day, "DD-\(number)"), key: key))
    }

    /// The rarer events: a debit with two refunds, a credit that fails, and one that is recalled. The second part
    /// needs the outcomes of the first.
    func rarities(_ number: Int, on day: BusinessDay) throws -> [[Item]] {
        func id(_ name: String, of sender: ParticipantID) -> PaymentID {
            Self.id(sender, sender, day, "\(name)-\(number)")
        }
        var order = order(300_00, from: Self.payers[0], to: bank)
        let recalled = try order.submission(id("OOPS", of: senders[2]), key: key)
        var recall = NoticeOrder(.recall, to: bank, amount: order.amount, currency: Self.currency)
        recall.about = recalled.id
        recall.content.reason = "DUPL"
        order.authorisedBy = .creditor
        let failing = try order.submission(id("VOID", of: senders[0]), key: key)

        let debit = try debit(number, on: day)
        let refunds = try ["RF-A", "RF-B"].map { name in
            let id = id(name, of: institution)
            var message = Message(id: id, amount: 10_00, currency: Self.currency, text: "Returned goods")
            message.original = debit.submission?.id
            return try Item(
                Submission(.refund(message.amount, of: debit.record, id: id.transaction), message, key: key))
        }
        let notice = try recall.submission(id("CASE", of: senders[2]), key: key)
        return [
            [debit, Item(failing), Item(recalled)], refunds + [Item(record: failing.record.cancelling), Item(notice)],
        ]
    }

    private func order(_ amount: UInt64, from payer: Party, to creditor: ParticipantID) -> PaymentOrder {
        let payee = Party(participant: creditor, account: creditor == bank ? Self.account : "99", name: "西湖茶馆")
        return PaymentOrder(amount: amount, currency: Self.currency, debtor: payer, creditor: payee)
    }

    private static func id(
        _ debtor: ParticipantID, _ instructing: ParticipantID, _ day: BusinessDay, _ reference: String
    ) -> PaymentID {
        guard let id = PaymentID(debtor: debtor, instructing: instructing, day: day, reference: reference) else {
            preconditionFailure("the references of the run have a valid form")
        }
        return id
    }
}

extension OrdinaryDay.Item {
    init(_ submission: Submission) { self.init(record: submission.record, submission: submission) }
}
