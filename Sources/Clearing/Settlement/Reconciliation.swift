import SuanpanClearingModel
import SuanpanText

/// How a participant's own list differs from its statement: the findings, in the order of the cluster's ids.
///
/// Each loop looks for them anew, and nobody keeps them: if the list is of another window, there are millions.
package struct Reconciliation: Sequence, IteratorProtocol, Sendable {
    package struct Finding: Hashable, Sendable {
        package enum Kind: String, Sendable, CaseIterable {
            /// The cluster has booked the payment, and the list does not have it.
            case missing
            /// The list has a payment that the cluster has not booked in this window.
            case extra
            /// An earlier line of the list has the same payment.
            case duplicate
            /// The amounts differ.
            case wrongAmount
            /// The list has a debit, and the payment is a credit. Or the other way round.
            case wrongDirection
            /// The list has another debtor, creditor or counterparty.
            case wrongParty
            /// The list says that a booked payment was rejected.
            case wrongStatus
            /// The list says that a payment of this window is in another one.
            case wrongWindow
            /// The list has no final outcome for the payment, or two that contradict each other.
            case undecided
        }

        package let kind: Kind
        package let id: TransactionID
        /// The line in the participant's list.
        package let line: UInt32?
        package let ownAmount: UInt64?
        package let bookedAmount: UInt64?
        fileprivate let textID: String?

        /// The id with its text reference, if the list has one.
        package var idText: String { textID ?? id.description }
    }

    private let own: OwnPayments
    private let booked: [BookedPayment]
    private let isPartial: Bool
    private var ownIndex = 0
    private var bookedIndex = 0
    /// The key of the last line that says that it is booked.
    private var lastBookedLine: PaymentKey?

    /// Refuses a list that says nothing about the window: it is probably the wrong file.
    ///
    /// - Parameter isPartial: the list has only some of the payments, such as those of a batch. So none is `missing`.
    package init(_ own: OwnPayments, _ statement: Statement, isPartial: Bool = false) throws(OwnPayments.Errors) {
        if own.payments.isEmpty, !statement.payments.isEmpty {
            let reason =
                "no line follows the header, and the statement has \(statement.payments.count.counted("payment"))"
            throw OwnPayments.Errors(FileError(line: 1, reason: reason))
        }
        if let first = own.payments.first, own.payments.allSatisfy({ $0.status == .inOtherWindow }) {
            let reason = "no line is of window \(statement.window)"
            throw OwnPayments.Errors(FileError(line: Int(first.number), field: "window", reason: reason))
        }
        self.own = own
        booked = statement.payments
        self.isPartial = isPartial
    }

    /// How many findings there are of each kind, in the order of the kinds.
    package var counts: [(kind: Finding.Kind, count: Int)] {
        let found = reduce(into: [Finding.Kind: Int]()) { $0[$1.kind, default: 0] += 1 }
        return Finding.Kind.allCases.map { ($0, found[$0] ?? 0) }
    }

    /// Goes through both lists once, because they are in the same order.
    package mutating func next() -> Finding? {
        let lines = own.payments
        while ownIndex < lines.count || bookedIndex < booked.count {
            if bookedIndex < booked.count, ownIndex == lines.count || booked[bookedIndex].key < lines[ownIndex].key {
                let payment = booked[bookedIndex]
                bookedIndex += 1
                if isPartial { continue }
                return Finding(
                    kind: .missing, id: payment.id, line: nil, ownAmount: nil, bookedAmount: payment.amount, textID: nil
                )
            }
            let line = lines[ownIndex]
            let isFirst = line.key != lastBookedLine
            if line.status == .booked { lastBookedLine = line.key }
            ownIndex += 1
            if bookedIndex < booked.count, booked[bookedIndex].key == line.key { bookedIndex += 1 }
            let payment = bookedIndex > 0 && booked[bookedIndex - 1].key == line.key ? booked[bookedIndex - 1] : nil
            guard let kind = Self.difference(line, payment, isFirst: isFirst) else { continue }
            return Finding(
                kind: kind, id: line.key.id, line: line.number, ownAmount: line.amount, bookedAmount: payment?.amount,
                textID: own.textIDs[line.number])
        }
        return nil
    }

    private static func difference(_ line: OwnPayments.Line, _ payment: BookedPayment?, isFirst: Bool) -> Finding.Kind?
    {
        switch line.status {
        case .undecided: return .undecided
        case .rejected: return payment == nil ? nil : .wrongStatus
        case .inOtherWindow: return payment == nil ? nil : .wrongWindow
        case .booked:
            guard let payment else { return .extra }
            guard isFirst else { return .duplicate }
            if let kind = line.contradiction { return kind }
            if line.amount != payment.amount { return .wrongAmount }
            return line.creditor == .none || line.creditor == payment.creditor ? nil : .wrongParty
        }
    }
}
