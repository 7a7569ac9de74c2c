import ArgumentParser
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanFiles
import SuanpanOversight
import SuanpanText

struct RuleOptions: ParsableArguments {
    @Option(help: "Run only this rule. Repeat it for several (default: all).") var rule: [String] = []

    func rules(of archive: Archive) throws -> [Rule] {
        let all = try archive.rules()
        for name in try archive.unusedRuleFiles() {
            Terminal.note("rules/\(name) is not used: a rule's name ends with .sql")
        }
        if let unknown = rule.first(where: { !all.map(\.name).contains($0) }) {
            throw Failure.usage("--rule '\(unknown)': give one of \(all.map(\.name).joined(separator: ", "))")
        }
        return all.filter { rule.isEmpty || rule.contains($0.name) }
    }
}

struct OversightCheck: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "check", abstract: "Run the risk rules on the archive, and open cases.",
        discussion: """
            A rule is an SQL file. To add one, put it into the archive's folder 'rules'. All alerts of a rule about \
            one account are one case. The check also reads the open window, whose outcomes are provisional. An alert \
            blocks nothing.

            With --follow, it checks what was exported in the last ten minutes, whenever the exporter has written. \
            Only the full check finds slower patterns.

            Exit codes: 0 all rules have run, 1 a rule is broken (the others have run), 3 there was nothing to \
            check, 4 the archive has gaps.

            Examples:
              suanpan pay --debtor 17 --creditor 2 --amount 52.00
              suanpan oversight export --once
              suanpan oversight check
              suanpan oversight check --follow
            """)

    enum Engine: String, CaseIterable, ExpressibleByArgument { case duckdb, spark }

    @OptionGroup var source: ArchiveOptions
    @OptionGroup var chosen: RuleOptions
    @Option(help: "The SQL engine. Spark needs 'spark-sql' on the PATH, and DuckDB to check the rules.")
    var engine = Engine.duckdb
    @Flag(help: "Keep checking the newest payments, and print each new case, until Ctrl-C.") var follow = false
    @OptionGroup var output: OutputOptions

    private static let followedMilliseconds: UInt64 = 600_000

    func run() async throws {
        let archive = try source.open(.all)
        let rules = try chosen.rules(of: archive)
        if follow {
            let skipped = rules.filter(\.needsHistory).map(\.name)
            guard skipped.count < rules.count else { throw Failure.usage("these rules need history: omit --follow") }
            if !skipped.isEmpty { Terminal.note("left to the full check: \(skipped.joined(separator: ", "))") }
            return try await untilInterrupted { try await keepChecking() }
        }
        let check = try await untilInterrupted { try await self.check(archive, with: rules) }
        for problem in check.brokenRules { Terminal.note(problem) }
        output.render(check, text: check.text)
        if !check.brokenRules.isEmpty { throw ExitCode(ExitStatus.failed) }
        if !archive.gaps.isEmpty { throw ExitCode(ExitStatus.degraded) }
        if check.outcomes == 0 { throw ExitCode(ExitStatus.inconclusive) }
    }

    private func check(_ archive: Archive, with rules: [Rule]) async throws -> Check {
        let archive: Archive = try await archive.mergingSmallParts()
        let extent = try await archive.extent()
        var check = Check(
            outcomes: extent.outcomes, provisional: extent.provisional, readUntil: extent.last,
            silentShards: extent.silentShards, gaps: archive.gaps)
        guard extent.outcomes > 0 else { return check }
        let results = engine == .spark ? try await Spark(archive).run(rules) : try await archive.run(rules)
        var found: [(rule: Rule, alerts: [Alert])] = []
        for (rule, result) in zip(rules, results) {
            switch result {
            case .success(let alerts):
                found.append((rule, alerts))
                check.rules.append(.init(rule: rule.name, alerts: alerts.count))
            case .failure(let error): check.rules.append(.init(rule: rule.name, error: "\(error)"))
            }
        }
        if !found.isEmpty {
            check.newCases = try await archive.record(found, readUntil: extent.last).map(CaseSummary.init)
        }
        return check
    }

    /// Says once a minute what it has checked, so that silence never looks like a clean result.
    private func keepChecking() async throws {
        var stamp: [Int]?
        var problems: [String] = []
        var checkedUntil = Clocks.wall()
        var reportedUntil: WallTime?
        var reportDue = ContinuousClock.now
        while !Terminal.isReaderGone {
            try await Task.sleep(for: .milliseconds(250))
            let present = FileStore.stamp("\(source.folder)/cursor")
            let reports = reportDue <= .now
            guard present != stamp || reports else { continue }
            if reports { reportDue = .now + .seconds(60) }
            stamp = present
            let start = Clocks.wall()
            let known = reports ? [] : problems
            // Counted from the last check, so that a slow one skips no payment.
            let since = WallTime(milliseconds: checkedUntil.milliseconds - Self.followedMilliseconds)
            do {
                let archive = try source.openQuietly(.written(since: since))
                let check = try await check(archive, with: chosen.rules(of: archive).filter { !$0.needsHistory })
                checkedUntil = start
                for one in check.newCases { output.render(one, text: one.line) }
                problems = check.brokenRules + check.gaps.map { "gap in the archive: \($0)" }
                if reports {
                    let isNew = check.readUntil != nil && check.readUntil != reportedUntil
                    Terminal.note(isNew ? check.headline : "nothing new to check: does 'suanpan oversight export' run?")
                    reportedUntil = check.readUntil
                }
            } catch let failure as Failure where failure.code == .query {
                // The exporter may have replaced a file that the query was reading.
                problems = ["the check has failed, and will be repeated: \(failure.message)"]
            }
            for problem in problems where !known.contains(problem) { Terminal.note(problem) }
        }
    }
}

private struct Check: Encodable {
    struct Line: Encodable {
        var rule: String
        var alerts: Int?
        var error: String?
    }

    var outcomes, provisional: Int
    var readUntil: WallTime?
    var silentShards: [ShardID]
    var gaps: [Gap]
    var rules: [Line] = []
    var newCases: [CaseSummary] = []

    var brokenRules: [String] { rules.compactMap { line in line.error.map { "rule \(line.rule) is broken: \($0)" } } }

    var headline: String {
        guard let readUntil else {
            return "nothing was checked: the archive has no outcome. Run 'suanpan oversight export'"
        }
        return "checked \(outcomes.counted("outcome")) until \(readUntil.iso); \(provisional.grouped) provisional"
            + silentShards.map { "\n\($0.silence)" }.joined()
    }

    var text: String {
        var text = "\(headline)\n" + gaps.map { "not checked: \($0)\n" }.joined()
        guard outcomes > 0 else { return text }
        let rows = rules.map { line in
            [line.rule, line.alerts?.grouped ?? "broken", newCases.count { $0.rule == line.rule }.grouped]
        }
        text += Table(["rule", "alerts", "new cases"], rows: rows, right: [1]).text
        if !newCases.isEmpty { text += "\n" + CaseSummary.table(newCases.prefix(10)) }
        return text + "\n'suanpan oversight case list' shows all open cases"
    }
}
