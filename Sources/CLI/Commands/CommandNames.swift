import ArgumentParser
import SuanpanCommandSupport
import SuanpanScenarios
import SuanpanText

/// Finds a command or an option that does not exist, and names the right one. The argument parser would call such a
/// command an unexpected argument, and knows only misspelt options.
enum CommandNames {
    /// The right words for what people try, because other tools use it. A guess is one word, or a
    /// word with the command before it.
    private static let commandGuesses = [
        "suanpan cluster up": ["start", "launch"],
        "suanpan cluster down": ["suanpan stop", "cluster stop", "cluster shutdown"],
        "suanpan cluster purge": ["cluster destroy"],
        "suanpan cluster status": ["ps", "info", "health", "nodes", "cluster show"],
        "suanpan cluster list": ["cluster ls"],
        "suanpan cluster init": ["bootstrap"],
        "suanpan cluster create --dry-run": ["validate"],
        "suanpan cluster restart NODE --wipe": ["wipe"],
        "suanpan cluster generate monitoring": ["prometheus", "generate alerts", "grafana"],
        "suanpan fault list": ["faults", "fault ls", "fault status"],
        "suanpan fault kill": ["crash"],
        "suanpan fault heal": ["unpause", "cluster resume", "fault resume", "fault stop", "fault clear", "fault end"],
        "suanpan fault partition": ["isolate"],
        "suanpan fault partition NODE --reset": ["fault reset"],
        "suanpan fault slow": ["latency", "delay"],
        "suanpan admin add-node": ["scale", "cluster add", "admin add"],
        "suanpan admin decommission": ["remove-node", "drain", "admin remove", "cluster remove"],
        "suanpan admin reopen": ["admin resume"],
        "suanpan chaos run": ["chaos start", "test"],
        "suanpan chaos run --dry-run": ["preview", "chaos validate", "chaos show"],
        "suanpan chaos report": ["compare"],
        "suanpan plan": ["capacity"],
        "suanpan bench": ["benchmark"],
        "suanpan pay": ["send", "transfer", "payment create"],
        "suanpan participants position": ["balance"],
        "suanpan window cut-off": ["window close"],
        "suanpan window calendar hold --cancel": ["calendar release"],
        "suanpan --version": ["version"],
    ]

    /// The advice for a guess with a target, such as one node. The commands above work on the whole cluster instead.
    private static let targetGuesses = [
        "stop": "did you mean 'suanpan fault kill TARGET'?",
        "start": "did you mean 'suanpan cluster restart TARGET'?",
        "unpause": "did you mean 'suanpan fault heal', without the target?",
    ]

    /// The right options for what people try. The first one that the command has is meant.
    private static let optionGuesses: KeyValuePairs = [
        "--rate": ["--tps", "--rps", "--qps"],
        "--rate max": ["--max"],
        "--peak": ["--tps", "--rate"],
        "--bandwidth": ["--rate"],
        "--delay": ["--latency"],
        "--for": ["--duration", "--time", "--seconds"],
        "--timeout": ["--wait"],
        "--out": ["--output", "-o", "--report", "--file"],
        "--cities": ["--sites", "--zones", "--regions"],
        "--city": ["--site", "--zone", "--region"],
        "--address": ["--host"],
        "--debtor": ["--from", "--payer"],
        "--creditor": ["--to", "--payee"],
        "--detach": ["-d", "--background"],
        "--dir": ["--workspace", "--directory"],
        "--follow": ["--watch"],
        "--watch": ["--follow"],
        "--retained-days": ["--retain"],
        "--day": ["--date"],
    ]

    /// Reads a command line, without the program's name.
    static func parse(_ arguments: [String]) throws -> any ParsableCommand {
        let command = try command(at: arguments)
        do {
            return try Suanpan.parseAsRoot(arguments)
        } catch {
            if !Suanpan.exitCode(for: error).isSuccess { try checkOptions(arguments, of: command) }
            throw error
        }
    }

    /// The command at the beginning of the arguments. A command with subcommands takes no other arguments, so the word
    /// after it must be one of them.
    private static func command(at arguments: [String]) throws(Failure) -> any ParsableCommand.Type {
        var command: any ParsableCommand.Type = Suanpan.self
        var path = [command.name]
        // 'suanpan help cluster up' explains 'suanpan cluster up'.
        for word in arguments.drop(while: { $0 == "help" }) {
            let group = command.configuration
            guard !group.subcommands.isEmpty, !word.hasPrefix("-") else { break }
            guard let next = group.subcommands.first(where: { $0.name == word }) else {
                // An id is an argument of the default subcommand, as in 'suanpan payment 17-1-20261123-42'.
                if group.defaultSubcommand != nil, word.first?.isNumber == true { break }
                if group.defaultSubcommand == BackupRun.self { break }
                // The suggested command must work on the cluster that the user has named.
                let words = arguments.flatMap { $0.hasPrefix("--dir=") ? ["--dir", String($0.dropFirst(6))] : [$0] }
                Terminal.workspace = words.drop { $0 != "--dir" }.dropFirst().first
                if path.last == "cluster", let advice = targetGuesses[word], hasTarget(after: word, in: arguments) {
                    throw Failure.usage("unknown command '\(word)': \(advice)")
                }
                let names = command.shown.map { $0.name }.joined(separator: ", ")
                let advice = meant(by: word, after: path).map { "did you mean '\($0)'?" } ?? "choose one of \(names)"
                throw Failure.usage("unknown command '\(word)': \(advice)")
            }
            command = next
            path.append(word)
        }
        return command.configuration.defaultSubcommand ?? command
    }

    private static func hasTarget(after word: String, in arguments: [String]) -> Bool {
        arguments.drop { $0 != word }.dropFirst().first?.hasPrefix("-") == false
    }

    /// The whole command for a word that is a known guess, is misspelt, or belongs to another command.
    private static func meant(by word: String, after path: [String]) -> String? {
        func guessed(_ guess: String) -> String? { commandGuesses.first { $0.value.contains(guess) }?.key }
        if word == "help" { return (path + ["--help"]).joined(separator: " ") }
        if let known = guessed("\(path[path.count - 1]) \(word)") { return known }
        if path.last == "chaos", Scenario.builtIn.map(\.name).contains(word) { return "suanpan chaos run \(word)" }
        let all = Suanpan.paths
        // These commands all work on a cluster, and are easily mixed up. A guess after any other command must
        // not lead to one that changes the whole cluster.
        let related = ["cluster", "fault", "admin", "chaos"]
        let scope = path.count == 2 && related.contains(path[1]) ? [path[0]] : path.prefix(2)
        if let known = guessed(word), known.hasPrefix(scope.joined(separator: " ")) { return known }
        let near = all.filter { $0.count > path.count && $0.starts(with: path) }
        let far = all.filter { $0.starts(with: scope) && ($0.count == 2 || $0.count == 3 && related.contains($0[1])) }
        return Spelling(word).closest(of: near + far, name: { $0.last ?? "" })?.joined(separator: " ")
    }

    private static func checkOptions(_ arguments: [String], of command: any ParsableCommand.Type) throws(Failure) {
        // The help is the only list of a command's options that the argument parser offers.
        let help = Suanpan.helpMessage(for: command, includeHidden: true)
        let options = help.matches(of: /\n  (?:-\w, )?(--[a-z-]+)/).map { $0.1 }
        for word in arguments.prefix(while: { $0 != "--" }).map({ $0.prefix { $0 != "=" } })
        where !options.contains(word) {
            for (right, guesses) in optionGuesses
            where guesses.contains(String(word)) && options.contains(right.prefix { $0 != " " }) {
                throw Failure.usage("unknown option '\(word)': did you mean '\(right)'?")
            }
        }
    }
}

extension ParsableCommand {
    fileprivate static var name: String { configuration.commandName ?? "" }

    /// The subcommands that the help lists.
    fileprivate static var shown: [any ParsableCommand.Type] {
        configuration.subcommands.filter { $0.configuration.shouldDisplay }
    }

    /// The words of this command and of all below it, as in `["suanpan", "cluster", "up"]`. Shorter ones come first.
    fileprivate static var paths: [[String]] {
        [[name]] + shown.flatMap { $0.paths }.map { [name] + $0 }.sorted { $0.count < $1.count }
    }
}
