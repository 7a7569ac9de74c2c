import FoundationEssentials
import SuanpanCommandSupport
import SuanpanEmbedded
import Subprocess
import SystemPackage

/// Runs rules with `spark-sql`. Spark's own configuration says where: on this machine, or on a cluster whose machines
/// see the archive under the same path.
package struct Spark: Sendable {
    private let archive: Archive

    private static let settings = [
        "spark.sql.session.timeZone=UTC", "spark.sql.catalogImplementation=in-memory", "spark.sql.runSQLOnFiles=false",
        "spark.sql.variable.substitute=false", "spark.sql.cteRecursionRowLimit=-1",
        "spark.ui.showConsoleProgress=false", "spark.sql.ansi.enabled=true", "spark.sql.caseSensitive=false",
    ]

    package init(_ archive: Archive) { self.archive = archive }

    /// Returns a result for each rule, in their order. Spark gets only rules that DuckDB's checks accept.
    package func run(_ rules: [Rule]) async throws -> [Result<[Alert], RuleError>] {
        var results: [String: Result<[Alert], RuleError>] = [:]
        for rule in rules {
            do {
                try await archive.validate(rule)
                // Spark would end a string at another place than DuckDB, and run what DuckDB took for text.
                if rule.sql.utf8.contains(UInt8(ascii: "\\")) {
                    throw RuleError(reason: "a rule for Spark has no backslash: write chr(92)")
                }
            } catch let error as RuleError {
                results[rule.name] = .failure(error)
            }
        }
        // Spark takes long to start, so one process runs all rules. A broken rule ends the process, and a new process
        // continues with the remaining rules.
        while case let open = rules.filter({ results[$0.name] == nil }), !open.isEmpty {
            let (lines, error) = try await execute(views + open.map(Self.statements).joined())
            guard lines.contains("ready") else { throw Failure(.query, "Spark has failed: \(error)") }
            let lists = lines.filter { $0.hasPrefix("alerts ") }.map { $0.utf8.dropFirst("alerts ".count) }
            for (rule, list) in zip(open, lists) {
                results[rule.name] = Result { try [Alert](json: list) }.mapError { RuleError(reason: "\($0)") }
            }
            if lists.count < open.count { results[open[lists.count].name] = .failure(RuleError(reason: error)) }
        }
        return rules.compactMap { results[$0.name] }
    }

    private var views: String {
        let text = (["outcomes"] + Archive.tables).reduce(Embedded.text("oversight/views/spark.sql")) { text, view in
            let names = archive.files(of: view)
            let folder = archive.folder.replacing(/[\\{}\[\]*?]/) { "\\\($0.output)" }
            return text.replacing("${\(view)}", with: Self.literal("file:\(folder)/{\(names.joined(separator: ","))}"))
        }
        // Without a cache, Spark computes a view again for each mention, and in each step of a recursion.
        return text + Embedded.text("oversight/views/verified.sql") + "CACHE TABLE transfers;\nSELECT 'ready';\n"
    }

    /// The SQL statements for a rule, which print one line. As a literal, the rule cannot be more than one statement.
    private static func statements(of rule: Rule) -> String {
        """
        EXECUTE IMMEDIATE \(literal("CREATE OR REPLACE TEMP VIEW findings AS " + rule.sql));
        SELECT 'alerts ' || to_json(collect_list(struct(*))) FROM (\(rule.alertQuery(readsOnce: true)));

        """
    }

    private static func literal(_ text: String) -> String {
        let escapes: [Unicode.Scalar: String] = ["\\": #"\\"#, "'": #"\'"#, "\n": #"\n"#, "\r": #"\r"#, ";": #"\073"#]
        return "'" + text.unicodeScalars.map { escapes[$0] ?? String($0) }.joined() + "'"
    }

    /// Returns the lines of the output, and the line that says why Spark has failed, if it has.
    private func execute(_ script: String) async throws -> (lines: [Substring], error: String) {
        let program = Executable.name("spark-sql")
        guard (try? await program.resolveExecutablePath(in: .inherit)) != nil else {
            throw Failure(.query, "no 'spark-sql' on the PATH: install Java 17, and run 'pip install pyspark'")
        }
        // Spark leaves files in its working directory.
        let work = ArchiveFolder(FileManager.default.temporaryDirectory.path + "/suanpan-spark-\(UUID())")
        try work.makeFolder("")
        defer { try? work.remove("") }
        try work.write(Array(script.utf8), to: "rules.sql")
        let result = try await Subprocess.run(
            program, arguments: Arguments(Self.settings.flatMap { ["--conf", $0] } + ["-S", "-f", work["rules.sql"]]),
            environment: .inherit.updating(["LC_ALL": "C.UTF-8", "TZ": "UTC"]), workingDirectory: FilePath(work.path),
            output: .string(limit: 1 << 32), error: .string(limit: 1 << 28))
        try Task.checkCancellation()
        let log = result.standardError.split(separator: "\n")
        // Spark's own errors begin with their class, as in `[UNRESOLVED_ROUTINE]`.
        let error = log.first { $0.starts(with: /\[[A-Z_.]+\]/) } ?? log.last { $0.contains(/^\S*(Exception|Error)/) }
        return (result.standardOutput.split(separator: "\n"), String(error ?? log.last ?? "no message"))
    }
}
