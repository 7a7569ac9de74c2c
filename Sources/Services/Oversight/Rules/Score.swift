import SuanpanClearingModel
import SuanpanText

/// A row of a key file: an account that takes part in an attempt, and one of its payments in it.
package struct Label: Hashable, Sendable {
    package static let columns = ["attempt", "pattern", "participant", "account", "payment"]

    package var attempt: String
    package var pattern: String
    package var participant: ParticipantID
    package var account: UInt64
    /// Empty if the data set labels only accounts.
    package var payment: String

    /// Reads a key file. Throws a `FileError`.
    package static func read(_ bytes: [UInt8]) throws -> [Label] {
        var errors: [FileError] = []
        let table = CSVTable(utf8: bytes, known: columns, errors: &errors)
        if let error = errors.first { throw error }
        let at = try table.columns.indices(of: columns)
        return try table.rows.map { row in
            let participant = row[at[2]]
            let account = row[at[3]]
            guard let id = UInt32(participant.text) else { throw participant.error("not the id of a participant") }
            guard let token = UInt64(tokenText: account.text) else {
                throw account.error("a token has 0x and 16 hexadecimal digits")
            }
            return Label(
                attempt: row[at[0]].text, pattern: row[at[1]].text, participant: ParticipantID(id), account: token,
                payment: row[at[4]].text)
        }
    }
}

extension CSVHeader {
    func indices(of names: some Collection<String>) throws -> [Int] {
        try names.map { name in
            if let index = self[name] { return index }
            throw FileError(line: 1, reason: "no column \(name): the file needs \(names.joined(separator: ","))")
        }
    }
}

/// How well rules find the attempts of a key. An attempt is found if one alert names two of its payments. If the key
/// has none of its payments, an alert for one of its accounts is enough.
package struct Score: Encodable, Sendable {
    /// An account counts once, on however many days it has alerts.
    package struct OfRule: Encodable, Sendable {
        package let name: String
        package let alerted: Int
        /// The alerted accounts that the key has, with a payment that the alert names.
        package let labelled: Int
        /// The attempts of any pattern that the rule has found.
        package let found: Int
        package let precision, recall: Double?
        /// The other alerted accounts, for a million payments that the key lacks.
        package let falsePerMillion: Double?
    }

    package struct OfPattern: Encodable, Sendable {
        package let name: String
        package let attempts: Int
        /// By any rule.
        package let found: Int
    }

    package let attempts, honestPayments: Int
    /// Each rule, and then `together`.
    package let rules: [OfRule]
    package let patterns: [OfPattern]

    /// - Parameters:
    ///   - alerts: by the name of each rule that has run.
    ///   - payments: how many the rules have read.
    package init(alerts: [String: [Alert]], key: [Label], payments: Int) {
        let byAccount = Dictionary(grouping: key) { "\($0.participant) \($0.account.tokenText)" }
        let byPayment = Dictionary(grouping: key.filter { !$0.payment.isEmpty }, by: \.payment)
        let attempts = Set(key.map(\.attempt)).count
        let honest = max(0, payments - byPayment.count)
        func account(of alert: Alert) -> String { "\(alert.participant) \(alert.account)" }
        func found(by alert: Alert) -> [String] {
            let named = alert.payments.flatMap { Set(byPayment[$0, default: []].map(\.attempt)) }
            let proven = Dictionary(grouping: named) { $0 }.filter { $0.value.count >= 2 }.map(\.key)
            return proven + byAccount[account(of: alert), default: []].filter(\.payment.isEmpty).map(\.attempt)
        }
        func isTrue(_ alert: Alert) -> Bool {
            byAccount[account(of: alert), default: []]
                .contains { $0.payment.isEmpty || alert.payments.contains($0.payment) }
        }
        func share(_ part: Int, of whole: Int) -> Double? { whole > 0 ? Double(part) / Double(whole) : nil }
        func score(_ name: String, _ alerts: [Alert]) -> OfRule {
            let alerted = Set(alerts.map(account))
            let labelled = Set(alerts.filter(isTrue).map(account)).count
            let count = Set(alerts.flatMap(found)).count
            return OfRule(
                name: name, alerted: alerted.count, labelled: labelled, found: count,
                precision: share(labelled, of: alerted.count), recall: share(count, of: attempts),
                falsePerMillion: share((alerted.count - labelled) * 1_000_000, of: honest))
        }
        let all = Array(alerts.values.joined())
        let byAnyRule = Set(all.flatMap(found))
        self.attempts = attempts
        honestPayments = honest
        rules = alerts.sorted { $0.key < $1.key }.map { score($0.key, $0.value) } + [score("together", all)]
        patterns = Set(key.map(\.pattern)).subtracting([""]).sorted().map { name in
            let own = Set(key.filter { $0.pattern == name }.map(\.attempt))
            return OfPattern(name: name, attempts: own.count, found: own.intersection(byAnyRule).count)
        }
    }
}
