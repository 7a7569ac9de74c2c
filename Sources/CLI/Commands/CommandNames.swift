import ArgumentParser
import SuanpanCommandSupport
import SuanpanText

/// Finds a command that does not exist, and names the right one. The argument parser would call it an unexpected
/// argument, or complain about a flag after it.
enum CommandNames {
    /// Checks the commands at the beginning of the arguments. A command with subcommands takes no other arguments, so
    /// the word after it must be one of them.
    static func check(_ arguments: [String]) throws(Failure) {
        var command = Suanpan.configuration
        var path = command.name
        // 'suanpan help cluster up' explains 'suanpan cluster up'.
        for word in arguments.drop(while: { $0 == "help" }) {
            let commands = command.subcommands.map { $0.configuration }
            guard !commands.isEmpty, !word.hasPrefix("-") else { return }
            guard let next = commands.first(where: { $0.name == word }) else {
                // An id is an argument of the default subcommand, as in 'suanpan payment 17-1-20261123-42'.
                if command.defaultSubcommand != nil, word.first?.isNumber == true { return }
                if command.defaultSubcommand == BackupRun.self { return }
                throw Failure.usage("unknown command '\(word)' of '\(path)'\(advice(word, commands))")
            }
            command = next
            path += " \(word)"
        }
    }

    private static func advice(_ word: String, _ commands: [CommandConfiguration]) -> String {
        if let meant = Spelling(word).closest(of: paths(commands), name: { $0.last ?? "" }) {
            return ": did you mean '\(meant.joined(separator: " "))'?"
        }
        return ": choose one of \(commands.filter(\.shouldDisplay).map(\.name).joined(separator: ", "))"
    }

    /// These commands, then their subcommands with the names of both, as in `["cluster", "up"]`.
    private static func paths(_ commands: [CommandConfiguration]) -> [[String]] {
        let shown = commands.filter(\.shouldDisplay)
        let below: [[String]] = shown.flatMap { command in
            paths(command.subcommands.map { $0.configuration }).map { [command.name] + $0 }
        }
        return shown.map { [$0.name] } + below
    }
}

extension CommandConfiguration {
    fileprivate var name: String { commandName ?? "" }
}
