import ArgumentParser
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanOversight
import SuanpanSupervisor
import SuanpanText
import SuanpanWorkload

/// Reads a file, and names it in every error.
private func readFile<Value>(_ path: String, _ utf8: [UInt8], _ read: ([UInt8]) throws -> Value) throws -> Value {
    do {
        return try read(utf8)
    } catch let error as FileError {
        throw Failure(.invalidFile, "\(path), \(error)")
    }
}

struct OversightReplay: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "replay", abstract: "Send a labelled data set through the cluster, and write its key file.",
        discussion: """
            The file is CSV with the columns of the example. Its times count seconds since 1970. The payments are \
            sent without authorisation, so use a cluster of its own, made with --no-authorisation.

            Examples:
              echo time,payer,payee,amount,merchant,pattern,payer_attempt,payee_attempt \\
                > set.csv
              echo 1662000000,alice,bob,52.00,,fan-in,,1 >> set.csv
              suanpan oversight replay set.csv --key key.csv
            """,
        shouldDisplay: false)
    @OptionGroup var location: WorkspaceOptions
    @Argument(help: "The data set.", completion: .file(extensions: ["csv"])) var file: String
    @OptionGroup var input: EncodingOption
    @Option(help: "Write the labelled accounts to this file, for 'oversight score'.", completion: .file()) var key:
        String
    @OptionGroup var output: OutputOptions

    func run() async throws {
        try OutputFile.requireWritable(key, flag: "key")
        let load = try await location.workspace.loadConfiguration(plan: .maximum(seconds: 1))
        let sender = load.population.instructing[0].participant
        let banks = load.population.banks.map(\.participant)
        let client = try location.workspace.admin.asParticipant(sender)
        defer { client.close() }
        let first = try await client.newID(debtor: banks[0], instructing: sender)
        let number = load.population.participants.first { $0.id == sender }?.currency ?? Population.currency
        guard let currency = CurrencyCode(number: number) else {
            throw Failure(.notAllowed, "participant \(sender) has no currency of ISO 4217: use a generated cluster")
        }
        let replay = try readFile(file, input.read(file, limit: .payments)) {
            try Replay($0, banks: banks, currency: currency, first: first)
        }
        try OutputFile.write(replay.key.text, to: key)
        let counts = try await replay.send(with: client)
        let rows = counts.sorted { ($1.value, $0.key) < ($0.value, $1.key) }.map { [$0.key, $0.value.grouped] }
        output.render(counts, text: Table(["outcome", "payments"], rows: rows).text)
    }
}

struct OversightScore: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "score", abstract: "Run the risk rules, and show their precision and recall against a key file.",
        discussion: """
            Precision is the share of a rule's alerted accounts that the key has. Recall is the share of the attempts \
            that it has found: one alert names two of their payments. If the key has no payments, an alert for the \
            account is enough. False alerts are the other alerted accounts, for a million honest payments. \
            'load --plant' and 'oversight replay' write key files. No alerts are stored.

            Examples:
              suanpan oversight export --once
              echo attempt,pattern,participant,account,payment > empty-key.csv
              suanpan oversight score --key empty-key.csv
            """)
    @OptionGroup var source: ArchiveOptions
    @Option(help: "The key file.", completion: .file(extensions: ["csv"])) var key: String
    @OptionGroup var input: EncodingOption
    @Flag(help: .advanced("The payments come from 'oversight replay': use the times of their data set.")) var replayed =
        false
    @OptionGroup var chosen: RuleOptions
    @OptionGroup var output: OutputOptions

    private struct Result: Encodable {
        let score: Score
        let gaps: [Gap]
    }

    func run() async throws {
        let labels = try readFile(key, input.read(key), Label.read)
        let archive: Archive = try await source.open().mergingSmallParts()
        let rules = try chosen.rules(of: archive)
        let results = try await untilInterrupted { [replayed] in try await archive.run(rules, replayed: replayed) }
        var alerts: [String: [Alert]] = [:]
        for (rule, result) in zip(rules, results) {
            switch result {
            case .success(let found): alerts[rule.name] = found
            case .failure(let error): Terminal.note("rule \(rule.name) is broken: \(error)")
            }
        }
        let counts = try await archive.query("SELECT count(*) AS n FROM payments", as: [String: Int].self)
        let score = Score(alerts: alerts, key: labels, payments: counts[0]["n"] ?? 0)
        output.render(Result(score: score, gaps: archive.gaps), text: text(of: score))
        if alerts.count < rules.count { throw ExitCode(ExitStatus.failed) }
    }

    private func text(of score: Score) -> String {
        func share(_ value: Double?) -> String { value.map { "\(Fixed($0, 2))" } ?? "-" }
        let rules = score.rules.map { rule -> [String] in
            [
                rule.name, rule.alerted.grouped, rule.labelled.grouped, share(rule.precision), rule.found.grouped,
                share(rule.recall), rule.falsePerMillion.map { Int($0.rounded()).grouped } ?? "-",
            ]
        }
        let patterns = score.patterns.map { [$0.name, $0.attempts.grouped, $0.found.grouped] }
        var text = "\(score.attempts.counted("attempt")) among \(score.honestPayments.counted("honest payment"))\n"
        let header = ["rule", "alerted", "labelled", "precision", "found", "recall", "false/million"]
        text += Table(header, rows: rules).text
        return patterns.isEmpty ? text : text + "\n" + Table(["pattern", "attempts", "found"], rows: patterns).text
    }
}
