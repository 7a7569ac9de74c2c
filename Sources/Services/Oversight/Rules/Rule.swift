import SuanpanClearingModel
import SuanpanEmbedded
import SuanpanText

/// A risk rule: one SELECT that returns a row for each payment that proves an alert. See docs/reference/rules.md.
package struct Rule: Sendable {
    /// The name of its file, without `.sql`.
    package let name: String
    package let sql: String

    package init(name: String, sql: String) {
        self.name = name
        self.sql = sql
    }

    package static let builtIn = Embedded.folder("oversight/rules").map {
        Rule(name: String($0.name.dropLast(".sql".count)), sql: $0.text)
    }

    static let columns = ["day", "participant", "account", "currency", "figure", "payment"]

    /// Makes alerts of the rows in the view `findings`. Both engines accept it.
    var alertQuery: String {
        """
        WITH typed AS (
            SELECT CAST(CAST(day AS DATE) AS STRING) AS day, CAST(participant AS BIGINT) AS participant,
                CAST(account AS BIGINT) AS account, CAST(payment AS STRING) AS payment, min(currency) AS currency,
                CAST(max(figure) AS BIGINT) AS figure
            FROM findings GROUP BY 1, 2, 3, 4),
        numbered AS (
            SELECT *, row_number() OVER (PARTITION BY day, participant, account ORDER BY payment) AS n FROM typed)
        SELECT substr(md5(concat_ws(' ', '\(name)', participant, account, day)), 1, 16) AS id, '\(name)' AS rule, day,
            participant, CAST(account AS STRING) AS account, min(currency) AS currency, max(figure) AS figure,
            count(*) AS paymentCount,
            array_sort(array_agg(payment) FILTER (WHERE n <= \(Alert.mostPayments))) AS payments
        FROM numbered GROUP BY day, participant, numbered.account
        """
    }
}

/// Why a rule has no result. The other rules are still evaluated.
package struct RuleError: Error, Hashable, Sendable, CustomStringConvertible {
    /// Counted from 1; `nil` = the engine names none.
    package var line: Int?
    package var reason: String

    package var description: String { (line.map { "line \($0): " } ?? "") + reason }
}

/// What a rule has found about one account on one business day.
package struct Alert: Codable, Hashable, Sendable {
    package static let mostPayments = 1_000

    /// The alert's id, derived from rule, account and day.
    package var id: String
    package var rule: String
    /// `YYYY-MM-DD`.
    package var day: String
    package var participant: ParticipantID
    /// The token, signed as in SQL. It is text, because many readers of JSON round large numbers.
    package var account: String
    package var currency: String
    /// The head of the rule says what it measures.
    package var figure: Int64
    /// How many payments prove the alert.
    package var paymentCount: Int
    /// The ids of the payments that prove the alert, at most `mostPayments`.
    package var payments: [String]
}

extension Archive {
    /// The built-in rules and the files of the folder `rules`, by name. A file replaces the built-in rule of its name.
    package func rules() throws -> [Rule] {
        let files = ArchiveFolder(folder)
        let own = try files.names(in: "rules").filter { $0.hasSuffix(".sql") && !$0.hasPrefix(".") }.map { file in
            let text = String(decoding: try files.read("rules/\(file)"), as: UTF8.self)
            return Rule(name: String(file.dropLast(".sql".count)), sql: String(text.trimmingPrefix("\u{FEFF}")))
        }
        return (own + Rule.builtIn.filter { rule in !own.contains { $0.name == rule.name } })
            .sorted { $0.name < $1.name }
    }

    /// The alerts that checks have stored: by rule, and the largest figure first.
    package func alerts() throws -> [Alert] {
        let files = ArchiveFolder(folder)
        return try files.names(in: "alerts").filter { $0.hasSuffix(".json") }
            .flatMap { try files.load([Alert].self, from: "alerts/\($0)") ?? [] }
    }

    /// Stores a rule's alerts, and returns the new ones, the largest figure first. A known alert gets its present
    /// figure and payments. No alert is ever removed.
    package func store(_ found: [Alert], of rule: Rule) throws -> [Alert] {
        let files = ArchiveFolder(folder)
        let name = "alerts/\(rule.name).json"
        let stored = try files.load([Alert].self, from: name) ?? []
        let storedIDs = Set(stored.map(\.id))
        let foundIDs = Set(found.map(\.id))
        let all = (found + stored.filter { !foundIDs.contains($0.id) })
            .sorted { ($1.figure, $0.id) < ($0.figure, $1.id) }
        if all != stored {
            try files.makeFolder("alerts")
            try files.store(all, as: name)
        }
        return all.filter { !storedIDs.contains($0.id) }
    }
}
