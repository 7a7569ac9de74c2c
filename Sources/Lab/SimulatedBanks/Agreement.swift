import SuanpanClearingModel
import SuanpanText
import SuanpanWorkload

/// An agreement, as the payer's bank keeps it: one institution may debit one account.
package struct Agreement: Hashable, Sendable {
    package enum Status: String, Sendable {
        /// The bank has approved, and does not know yet how the signing has ended. Nobody uses the agreement too early,
        /// because only the accepted record carries its number.
        case signing
        case active
        /// The institution has ended it, so the bank refuses all debits.
        case ended
        /// The bank has approved, but the signing was not accepted. So there is no agreement.
        case void
    }

    /// No other agreement of the cluster has this number.
    package internal(set) var number: UInt64
    /// The id of the signing names the bank as the debtor, and the institution that may debit.
    package let signing: TransactionID
    package let account: UInt64
    /// The largest amount of a later payment; 0 = no limit.
    package let maximumAmount: UInt64
    /// The last business day; `none` = the agreement has no end.
    package let validUntil: BusinessDay
    package var status = Status.signing

    /// The agreement that a bank makes when it approves a signing.
    ///
    /// Its number is the position of the request in the log. So if two programs respond for the same bank, they give
    /// the same number. If another agreement has this number, `AgreementBook.add` chooses the next free one.
    package init(signing request: Instruction, at place: Decision) {
        number = (place.index << 13 | UInt64(place.slot)) << 9 | UInt64(place.shard.rawValue)
        signing = request.id
        account = request.debtorAccount
        maximumAmount = request.signing?.maximumAmount ?? 0
        validUntil = request.signing?.validUntil ?? .none
    }

    /// Why the bank refuses a debit by this agreement; `nil` = the agreement allows it.
    package func refusal(of debit: Instruction) -> Outcome? {
        guard debit.id.debtor == signing.debtor, debit.id.instructing == signing.instructing,
            debit.debtorAccount == account
        else { return .agreementMissing }
        guard status == .signing || status == .active else { return .agreementMissing }
        if validUntil != .none, debit.id.day > validUntil { return .agreementExpired }
        return maximumAmount != 0 && debit.amount > maximumAmount ? .accountLimitExceeded : nil
    }

    // MARK: - Text

    /// A line of an `AgreementBook`.
    var line: String {
        let end = validUntil == .none ? "" : validUntil.compactText
        return "\(number),\(signing),\(account),\(maximumAmount),\(end),\(status.rawValue)\n"
    }

    /// Reads a line without its line feed. `nil` = it is no agreement.
    init?(line: String) {
        let fields = CSVLines.read(Array(line.utf8)) { $0.advance() ? $0.texts : [] }
        guard fields.count == 6, let number = UInt64(fields[0]), let signing = TransactionID(fields[1]),
            let account = UInt64(fields[2]), let maximumAmount = UInt64(fields[3]),
            let validUntil = fields[4].isEmpty ? BusinessDay.none : BusinessDay(compactText: fields[4]),
            let status = Status(rawValue: fields[5])
        else { return nil }
        self.number = number
        self.signing = signing
        self.account = account
        self.maximumAmount = maximumAmount
        self.validUntil = validUntil
        self.status = status
    }
}

extension Instruction {
    /// Whether this is a debit that the payer's bank authorises, and whose agreement the bank has to look up.
    var needsAgreement: Bool {
        kind == .agreementDebit && authorisedBy == .debtor
            && (debtorAccount == 0 || agreement != EarlierAgreement.number(account: debtorAccount))
    }
}
