import SuanpanClearingModel
import SuanpanText

/// A row of a key file: an account that takes part in an attempt.
package struct Label: Hashable, Sendable {
    package static let columns = ["attempt", "pattern", "participant", "account", "payment"]

    package var attempt: String
    /// The name of the rule that should find it, or any other word.
    package var pattern: String
    package var participant: ParticipantID
    package var account: Int64

    /// Reads a key file. Throws a `FileError`.
    package static func read(_ bytes: [UInt8]) throws -> [Label] {
        var errors: [FileError] = []
        let table = CSVTable(bytes: bytes, known: columns, errors: &errors)
        if let error = errors.first { throw error }
        let at = try table.columns.indices(of: columns.dropLast())
        return try table.rows.map { row in
            let participant = row[at[2]]
            let account = row[at[3]]
            guard let id = UInt32(participant.text) else { throw participant.error("not the id of a participant") }
            guard let token = Int64(account.text) else { throw account.error("not a token, signed as in SQL") }
            return Label(
                attempt: row[at[0]].text, pattern: row[at[1]].text, participant: ParticipantID(id), account: token)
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

/// Precision and recall of a rule. An account counts once for each rule, on however many days it has alerts.
package struct Score: Encodable, Hashable, Sendable {
    /// A rule, a pattern that has no rule, or `total`: the sum of the rules.
    package let name: String
    package let alerted: Int
    /// The alerted accounts that the key has, with any pattern.
    package let labelled: Int
    /// The key's attempts of this pattern.
    package let attempts: Int
    /// The attempts with an account that the rule has alerted. For a pattern without a rule, any rule counts.
    package let found: Int
    package let precision: Double?
    package let recall: Double?

    private struct Account: Hashable {
        let participant: ParticipantID
        let token: String
    }

    /// - Parameter alerts: by the name of each rule that has run.
    package static func table(alerts: [String: [Alert]], key: [Label]) -> [Score] {
        let alerted = alerts.mapValues { Set($0.map { Account(participant: $0.participant, token: $0.account) }) }
        let byAnyRule = Set(alerted.values.joined())
        let account = { (label: Label) in Account(participant: label.participant, token: "\(label.account)") }
        let labelled = Set(key.map(account))
        let patterns = Dictionary(grouping: key, by: \.pattern)
        func score(_ name: String) -> Score {
            let own = alerted[name] ?? []
            let labels = patterns[name] ?? []
            let found = labels.filter { (alerted[name] ?? byAnyRule).contains(account($0)) }
            return Score(
                name: name, alerted: own.count, labelled: own.intersection(labelled).count,
                attempts: Set(labels.map(\.attempt)).count, found: Set(found.map(\.attempt)).count)
        }
        let rules = alerts.keys.sorted().map(score)
        func sum(_ count: (Score) -> Int) -> Int { rules.map(count).reduce(0, +) }
        let total = Score(
            name: "total", alerted: sum(\.alerted), labelled: sum(\.labelled), attempts: sum(\.attempts),
            found: sum(\.found))
        return rules + [total] + patterns.keys.filter { alerts[$0] == nil }.sorted().map(score)
    }

    package init(name: String, alerted: Int, labelled: Int, attempts: Int, found: Int) {
        self.name = name
        self.alerted = alerted
        self.labelled = labelled
        self.attempts = attempts
        self.found = found
        precision = alerted > 0 ? Double(labelled) / Double(alerted) : nil
        recall = attempts > 0 ? Double(found) / Double(attempts) : nil
    }
}
