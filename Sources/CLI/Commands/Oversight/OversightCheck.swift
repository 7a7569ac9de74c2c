import ArgumentParser
import SuanpanCommandSupport
import SuanpanOversight
import SuanpanText

struct RuleOptions: ParsableArguments {
    @Option(help: "Run only this rule. Repeat it for several (default: all).") var rule: [String] = []

    func rules(of archive: Archive) throws -> [Rule] {
        let all = try archive.rules()
        if let unknown = rule.first(where: { !all.map(\.name).contains($0) }) {
            throw Failure.usage("--rule '\(unknown)': give one of \(all.map(\.name).joined(separator: ", "))")
        }
        return all.filter { rule.isEmpty || rule.contains($0.name) }
    }
}

struct OversightCheck: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "check", abstract: "Run the risk rules on the archive, and store their alerts.",
        discussion: """
            A rule is an SQL file. To add one, put it into the archive's folder 'rules'. The alerts are stored in its \
            folder 'alerts', and a second run adds none. An alert blocks nothing.

            Exit codes: 0 all rules have run, 1 a rule is broken (the others have run), 4 the archive has gaps.

            Examples:
              suanpan oversight export --once
              suanpan oversight check
            """)

    enum Engine: String, CaseIterable, ExpressibleByArgument { case duckdb, spark }

    @OptionGroup var source: ArchiveOptions
    @OptionGroup var chosen: RuleOptions
    @Option(help: "The SQL engine. Spark needs 'spark-sql' on the PATH, and DuckDB to check the rules.")
    var engine = Engine.duckdb
    @OptionGroup var output: OutputOptions

    func run() async throws {
        let archive = try source.open()
        let rules = try chosen.rules(of: archive)
        let results = try await untilInterrupted { [engine] in
            engine == .spark ? try await Spark(archive).run(rules) : try await archive.run(rules)
        }
        var check = Check(windows: archive.completeWindows.count, outcomes: archive.outcomeCount, gaps: archive.gaps)
        for (rule, result) in zip(rules, results) {
            switch result {
            case .success(let alerts):
                let new = try archive.store(alerts, of: rule)
                check.rules.append(.init(rule: rule.name, alerts: alerts.count, new: new.count))
                check.newAlerts += new
            case .failure(let error):
                check.rules.append(.init(rule: rule.name, error: "\(error)"))
                Terminal.note("rule \(rule.name) is broken: \(error)")
            }
        }
        output.render(check, text: check.text(folder: archive.folder))
        if check.rules.contains(where: { $0.error != nil }) { throw ExitCode(ExitStatus.failed) }
        if !archive.gaps.isEmpty { throw ExitCode(ExitStatus.degraded) }
    }
}

private struct Check: Encodable {
    struct Line: Encodable {
        var rule: String
        var alerts, new: Int?
        var error: String?
    }

    var windows, outcomes: Int
    var gaps: [Gap]
    var rules: [Line] = []
    var newAlerts: [Alert] = []

    func text(folder: String) -> String {
        var text = "checked \(outcomes.counted("outcome")) in \(windows.counted("complete window"))\n"
        text += gaps.map { "not checked: \($0)\n" }.joined()
        let rows = rules.map { [$0.rule, $0.alerts?.grouped ?? "broken", $0.new?.grouped ?? "-"] }
        text += Table(["rule", "alerts", "new"], rows: rows, right: [1]).text
        guard !newAlerts.isEmpty else { return text }
        text += "\nThe new alert with the largest figure, for each rule:\n"
        for alert in rules.compactMap({ line in newAlerts.first { $0.rule == line.rule } }) {
            text += "\(alert.rule), \(alert.day): account \(alert.account) at participant \(alert.participant)\n"
            text += "  figure \(alert.figure.grouped); \(alert.paymentCount.counted("payment")), such as "
            text += "\(alert.payments.first ?? "-")\n"
        }
        return text + "\nAll alerts and their payments are in \(folder)/alerts.\n"
    }
}
