import SuanpanCommandSupport
import SuanpanText

extension Archive {
    /// Other table functions, such as `json_execute_serialized_sql`, could write to the archive.
    private static let tableFunctions = ["range", "generate_series", "unnest", "read_csv", "read_json", "read_parquet"]

    /// `Replay` puts the time of its data set into `reference`. A payment with a reference that is no such time is
    /// not from the data set.
    private static let replayedPayments = """
        CREATE TEMP VIEW payments AS
        SELECT * REPLACE (make_timestamp(reference) AS time, make_timestamp(reference)::DATE AS day)
        FROM memory.main.payments WHERE reference BETWEEN 0 AND \(UInt64(UInt32.max) * 1_000_000);

        """

    /// Runs rules on DuckDB, one at a time. Returns a result for each, in their order.
    ///
    /// - Parameter replayed: whether the payments come from `Replay`, and have their time in `reference`.
    package func run(_ rules: [Rule], replayed: Bool = false) async throws -> [Result<[Alert], RuleError>] {
        var results: [Result<[Alert], RuleError>] = []
        for rule in rules {
            do {
                let views: String = try (replayed ? Self.replayedPayments : "") + Self.findings(of: rule)
                let sql: String = views + rule.alertQuery() + ";\n"
                results.append(.success(try [Alert](json: try await output(of: sql, rule: rule))))
            } catch let error as RuleError {
                results.append(.failure(error))
            }
        }
        return results
    }

    /// Throws a `RuleError` unless DuckDB reads the rule as one SELECT on the archive, with the columns of a rule.
    func validate(_ rule: Rule) async throws { _ = try await output(of: Self.findings(of: rule), rule: rule) }

    /// Statements that make the view `findings` of a valid rule. With an invalid one, they fail before it runs.
    private static func findings(of rule: Rule) throws(RuleError) -> String {
        guard rule.name.wholeMatch(of: /[A-Za-z0-9_-]+/) != nil else {
            throw RuleError(reason: "rename the file: a rule's name has only letters, digits, '-' and '_'")
        }
        return checked(rule.sql, "a rule") + """
            CREATE TEMP TABLE missing_column AS
            SELECT error('no column ' || arg_min(name, position) || ': a rule returns \(Rule.columns.joined(separator: ", "))')
            FROM unnest(\(DuckDB.list(Rule.columns))) WITH ORDINALITY AS wanted(name, position)
            WHERE name NOT IN (SELECT lower(column_name) FROM (DESCRIBE findings)) HAVING count(*) > 0;

            """
    }

    /// Statements that run a person's query only if it is one SELECT that cannot change the archive.
    package static func readOnly(_ query: String) -> String { checked(query, "a query") + "FROM findings;\n" }

    /// Makes the view `findings`, or fails with an error about `subject`.
    private static func checked(_ sql: String, _ subject: String) -> String {
        let allowed = tableFunctions.joined(separator: ", ")
        return """
            SET VARIABLE tree = json_serialize_sql(\(DuckDB.literal(sql)));
            CREATE TEMP TABLE functions AS
            SELECT error('\(subject) may not call ' || (atom ->> '$') || ': its table functions are \(allowed)')
            FROM json_tree(getvariable('tree')) WHERE fullkey LIKE '%.function.function_name'
                AND (atom ->> '$') NOT IN (\(tableFunctions.map(DuckDB.literal).joined(separator: ", ")));
            \(findings(of: sql))
            CREATE TEMP TABLE plain AS
            SELECT CASE WHEN (getvariable('tree') ->> 'error')::BOOLEAN
                THEN error('\(subject) is one plain SELECT') END;

            """
    }

    /// `query` takes exactly one SELECT. As a literal, the text cannot contain a dot command either.
    private static func findings(of sql: String) -> String {
        "CREATE TEMP VIEW findings AS FROM query(\(DuckDB.literal(sql)));\n"
    }

    private func output(of sql: String, rule: Rule) async throws -> [UInt8] {
        var output: [UInt8] = []
        do {
            try await run(sql, arguments: ["-json", "-cmd", "SET errors_as_json = true"]) { output += $0 }
        } catch let failure as Failure where failure.code == .query {
            throw RuleError(duckDB: String(failure.message.trimmingPrefix(Failure.duckDBPrefix)), in: rule)
        }
        return output
    }
}

extension RuleError {
    fileprivate init(duckDB message: String, in rule: Rule) {
        guard let first = message.split(separator: "\n").first,
            let fields = try? JSON.decode([String: String].self, from: first.utf8),
            let reason = fields["exception_message"]
        else {
            self.init(reason: message)
            return
        }
        self.init(reason: reason.replacing("\n", with: " "))
        if fields["exception_type"] == "Permission" {
            self.reason = "a rule reads only the archive. \(self.reason)"
        } else if ["Parser", "Binder", "Catalog"].contains(fields["exception_type"]),
            !reason.contains("single SELECT"), let offset = fields["position"].flatMap({ Int($0) })
        {
            // The positions of other errors are in the statement around the rule.
            line = rule.sql.utf8.prefix(max(offset, 0)).count { $0 == UInt8(ascii: "\n") } + 1
        }
    }
}

extension [Alert] {
    /// Reads an engine's result. DuckDB prints nothing if there are no rows.
    init(json: some Collection<UInt8>) throws {
        guard let alerts = json.isEmpty ? [] : try? JSON.decode([Alert].self, from: json) else {
            throw RuleError(reason: "the result is unreadable: give its columns the types of the built-in rules")
        }
        self = alerts.sorted { $0.id < $1.id }
        for index in indices { self[index].payments.removeAll(where: \.isEmpty) }
    }
}
