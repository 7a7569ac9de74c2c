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
    ///
    /// A value that is NULL or out of range becomes 0. So an odd row is shown, and costs the rule no other alert.
    ///
    /// - Parameter readsOnce: for Spark, which runs the whole rule again for each mention. The alerts are the same.
    func alertQuery(readsOnce: Bool = false) -> String {
        let inLongLists = "WHERE id IN (SELECT payment FROM counted WHERE size > \(Alert.mostPayments))"
        return """
            WITH typed AS (
                SELECT coalesce(CAST(TRY_CAST(day AS DATE) AS STRING), '1970-01-01') AS day,
                    CASE WHEN TRY_CAST(participant AS BIGINT) BETWEEN 0 AND \(UInt32.max)
                        THEN TRY_CAST(participant AS BIGINT) ELSE 0 END AS participant,
                    '0x' || lpad(lower(hex(coalesce(TRY_CAST(account AS BIGINT), 0))), 16, '0') AS account,
                    CAST(payment AS STRING) AS payment, min(CAST(currency AS STRING)) AS currency,
                    max(TRY_CAST(round(TRY_CAST(figure AS DECIMAL(38, 6))) AS BIGINT)) AS figure
                FROM findings GROUP BY 1, 2, 3, 4),
            counted AS (SELECT *, count(*) OVER (PARTITION BY day, participant, account) AS size FROM typed),
            amounts AS (SELECT id AS payment, amount FROM payments \(readsOnce ? "" : inLongLists)),
            numbered AS (
                SELECT *, row_number() OVER (
                    PARTITION BY day, participant, account ORDER BY amount DESC NULLS LAST, payment NULLS LAST) AS n
                FROM counted LEFT JOIN amounts USING (payment))
            SELECT substr(md5(concat_ws(' ', '\(name)', participant, account, day)), 1, 16) AS id, '\(name)' AS rule, day,
                participant, account, coalesce(min(currency), '') AS currency, coalesce(max(figure), 0) AS figure,
                count(payment) AS paymentCount,
                array_sort(array_agg(coalesce(payment, '')) FILTER (WHERE n <= \(Alert.mostPayments))) AS payments
            FROM numbered GROUP BY day, participant, account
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

/// What a rule has found about one account on one day.
package struct Alert: Codable, Hashable, Sendable {
    package static let mostPayments = 1_000

    /// The alert's id, derived from rule, account and day.
    package var id: String
    package var rule: String
    /// `YYYY-MM-DD`.
    package var day: String
    package var participant: ParticipantID
    /// The token, as 0x and 16 hexadecimal digits.
    package var account: String
    package var currency: String
    /// The head of the rule says what it measures.
    package var figure: Int64
    /// How many payments prove the alert.
    package var paymentCount: Int
    /// The ids of the payments that prove the alert. Of more than `mostPayments`, it has the largest.
    package var payments: [String]
}

extension Archive {
    /// The built-in rules and the files of the folder `rules`, by name. A file replaces the built-in rule of its name.
    package func rules() throws -> [Rule] {
        let files = ArchiveFolder(folder)
        let own = try files.userFiles(in: "rules").filter(Self.isRule).map { file in
            Rule(
                name: String(file.dropLast(".sql".count)),
                sql: try InputFile(files["rules/\(file)"], limit: .settings).text())
        }
        return (own + Rule.builtIn.filter { rule in !own.contains { $0.name == rule.name } })
            .sorted { $0.name < $1.name }
    }

    /// The files of the folder `rules` that are no rules.
    package func unusedRuleFiles() throws -> [String] {
        try ArchiveFolder(folder).userFiles(in: "rules").filter { !Self.isRule($0) }
    }

    private static func isRule(_ name: String) -> Bool { name.lowercased().hasSuffix(".sql") }
}
