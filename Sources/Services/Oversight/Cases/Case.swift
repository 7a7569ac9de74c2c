import SuanpanClearingModel
import SuanpanDigests
import SuanpanText

/// All alerts of one rule about one account, and what a person has decided about them.
package struct Case: Codable, Hashable, Sendable {
    package enum Status: String, Codable, Sendable {
        case open, closed
        /// Its rule was removed, or was changed and no longer finds the account.
        case superseded
    }

    /// A payment that an alert names.
    package struct Evidence: Codable, Hashable, Sendable {
        package let id: String
        package let time: WallTime
        package let debtor, creditor: ParticipantID
        package let debtorAccount, creditorAccount: String
        /// It is 0 if no money has moved.
        package let amount: Int64
        package let isProvisional: Bool
    }

    package struct Closure: Codable, Hashable, Sendable {
        package let time: WallTime
        package let reason: String
        /// The time of the case's last payment.
        let coversUntil: WallTime
        /// The ids of the payments that were judged. Time alone cannot tell, because a shard may be exported late.
        let payments: Set<String>
        /// If these payments filled the case, it may have left out others up to this amount. They count as judged.
        let omittedUpTo: Int64?

        func covers(_ one: Evidence) -> Bool {
            guard one.time <= coversUntil else { return false }
            if let omittedUpTo, one.amount <= omittedUpTo { return true }
            return payments.contains(one.id)
        }
    }

    /// Cases are numbered from 1, in the order in which they were opened.
    package let number: Int
    package let rule: String
    package let participant: ParticipantID
    package let account, currency: String
    package internal(set) var status = Status.open
    /// The largest figure of its alerts.
    package private(set) var figure: Int64 = 0
    /// The days of its alerts, ascending.
    package private(set) var days: [String] = []
    /// The payments of its alerts, in the order of time.
    package internal(set) var payments: [Evidence] = []
    /// Whether it has only `Alert.mostPayments` of them.
    package private(set) var isCutShort = false
    private var lastPayment = WallTime.zero
    package private(set) var closures: [Closure] = []
    private(set) var ruleDigest = ""

    init(number: Int, for alert: Alert) {
        self.number = number
        rule = alert.rule
        participant = alert.participant
        account = alert.account
        currency = alert.currency
    }

    /// Whether one of its payments was in no complete window at the last check.
    package var isProvisional: Bool { payments.contains(where: \.isProvisional) }

    /// What the account has got or what it has paid, whichever is more.
    package var amount: Int128 {
        var (got, paid): (Int128, Int128) = (0, 0)
        for one in latestRound(of: payments) where one.amount > 0 && gets(one) != pays(one) {
            if gets(one) { got += Int128(one.amount) } else { paid += Int128(one.amount) }
        }
        return max(got, paid)
    }

    package func money(_ minorUnits: some BinaryInteger) -> Money {
        Money(minorUnits, currency: CurrencyCode(text: currency)?.number ?? 0)
    }

    /// Where a trace begins: with the account's credits if money came in first, and otherwise with its debits.
    package var origins: [TransactionID] {
        let comesInFirst = credits.first?.time.rawValue ?? .max <= debits.first?.time.rawValue ?? .max
        return (comesInFirst ? credits : debits).compactMap { TransactionID($0.id) }
    }

    package func gets(_ one: Evidence) -> Bool { one.creditor == participant && one.creditorAccount == account }
    package func pays(_ one: Evidence) -> Bool { one.debtor == participant && one.debtorAccount == account }

    /// When a case opens again, its amount and its trace leave out the payments that a person has already judged.
    /// A closed case keeps those that were judged last.
    private func latestRound(of all: [Evidence]) -> [Evidence] {
        var latest = all
        for closure in closures {
            let rest = latest.filter { !closure.covers($0) }
            if rest.isEmpty { break }
            latest = rest
        }
        return latest
    }

    private var unjudged: [Evidence] { payments.filter { one in !closures.contains { $0.covers(one) } } }
    private var inQuestion: [Evidence] { latestRound(of: payments).filter { $0.amount > 0 } }
    private var credits: [Evidence] { inQuestion.filter { gets($0) && !pays($0) } }
    private var debits: [Evidence] { inQuestion.filter { pays($0) && !gets($0) } }

    /// An alert of a changed rule replaces the earlier alerts.
    mutating func add(_ alert: Alert, _ evidence: [Evidence], ruleDigest digest: String) {
        if digest != ruleDigest {
            ruleDigest = digest
            figure = alert.figure
            days = []
            payments = []
            isCutShort = false
            lastPayment = .zero
        }
        figure = max(figure, alert.figure)
        days = Set(days + [alert.day]).sorted()
        let all = Dictionary((payments + evidence).map { ($0.id, $0) }) { _, new in new }
        lastPayment = evidence.map(\.time).reduce(lastPayment, max)
        isCutShort = isCutShort || max(all.count, alert.paymentCount) > Alert.mostPayments
        // Many tiny payments must not push the theft out.
        let latest = Set(latestRound(of: Array(all.values)).map(\.id))
        func weight(_ one: Evidence) -> (Int64, String) { (latest.contains(one.id) ? one.amount : -1, one.id) }
        payments = all.values.sorted { weight($0) > weight($1) }.prefix(Alert.mostPayments)
            .sorted { ($0.time, $0.id) < ($1.time, $1.id) }
        status = !closures.isEmpty && unjudged.isEmpty ? .closed : .open
    }

    mutating func close(reason: String, at time: WallTime) {
        let judged = unjudged
        let omittedUpTo: Int64? = judged.count < Alert.mostPayments ? nil : judged.map(\.amount).min()
        let closure = Closure(
            time: time, reason: reason, coversUntil: lastPayment, payments: Set(judged.map(\.id)),
            omittedUpTo: omittedUpTo)
        closures.append(closure)
        status = .closed
    }
}

extension [Case] {
    /// Open cases come first. Then a case ranks by how many rules suspect its account, and then by its amount. A large
    /// value is no suspicion, and token 0 stands for many accounts.
    package var ranked: [Case] {
        let counted = filter { $0.status == .open && $0.rule != "large-value" && $0.account != UInt64.zero.tokenText }
        let suspicions = Dictionary(grouping: counted) { "\($0.participant) \($0.account)" }
        let ranks = map { one -> (Int, Int128, Int) in
            let rules = suspicions["\(one.participant) \(one.account)"]?.count ?? 0
            return (one.status == .open ? rules : -1, one.amount, -one.number)
        }
        return indices.sorted { ranks[$0] > ranks[$1] }.map { self[$0] }
    }
}

extension Rule {
    var digest: String { Digest(of: Array(sql.utf8)).description }

    /// Whether it looks for a slow pattern, or would give false alerts if it saw only the last minutes.
    package var needsHistory: Bool { sql.contains("-- Needs history") }
}
