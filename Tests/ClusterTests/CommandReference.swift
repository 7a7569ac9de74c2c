import Foundation

/// The text of docs/reference/commands.md, generated from the help.
struct CommandReference {
    private let commands: [CommandHelp]
    /// The options that three or more commands share. They are explained once.
    private let common: [CommandHelp.Argument]

    init(_ root: CommandHelp) {
        commands = root.all
        let arguments = commands.flatMap(\.ownArguments)
        let shared = Dictionary(grouping: arguments, by: \.name).values.compactMap { namesakes in
            // Of the options with one name, only the most frequent one is common.
            let counts = namesakes.map { one in namesakes.count { $0 == one } }
            return counts.max().flatMap { $0 >= 3 ? namesakes[counts.firstIndex(of: $0)!] : nil }
        }
        common = shared.sorted { $0.name < $1.name }
    }

    var text: String {
        let head = ["# Commands", "`make golden` generates this page from the help. Each `--help` also has examples."]
        let options = ["## Common options", common.map(Self.item).joined(separator: "\n")]
        let blocks = head + body(commands[0]) + options + commands.dropFirst().flatMap(section)
        return blocks.joined(separator: "\n\n") + "\n"
    }

    private func section(_ command: CommandHelp) -> [String] {
        ["\(command.path.count == 1 ? "##" : "###") \(command.path.joined(separator: " "))"] + body(command)
    }

    private func body(_ command: CommandHelp) -> [String] {
        var blocks = [Self.wrapped(command.abstract ?? "")] + Self.paragraphs(command.parts.text)
        if !command.shouldDisplay { blocks.append("Mainly programs call this command, so the help does not list it.") }
        if let name = command.defaultSubcommand { blocks.append("The default subcommand is `\(name)`.") }
        var rest = command.ownArguments.filter { !common.contains($0) }
        var items: [String] = []
        // Two commands may share a group of options. Then the second refers to the first.
        for earlier in commands.prefix(while: { $0.path != command.path }) {
            let same = rest.filter(earlier.ownArguments.contains)
            guard same.count > 1 else { continue }
            rest.removeAll(where: same.contains)
            items.append(Self.list(same, after: "As for `\(earlier.path.joined(separator: " "))`: "))
        }
        let shared = command.ownArguments.filter(common.contains)
        items = rest.map(Self.item) + items + (shared.isEmpty ? [] : [Self.list(shared)])
        return blocks + (items.isEmpty ? [] : [items.joined(separator: "\n")])
    }

    private static func list(_ arguments: [CommandHelp.Argument], after prefix: String = "") -> String {
        wrapped("- \(prefix)" + arguments.map { "`\($0.name)`" }.joined(separator: ", "), indent: "  ")
    }

    /// Indented lines keep their layout.
    private static func paragraphs(_ text: String) -> [String] {
        text.components(separatedBy: "\n\n").filter { !$0.isEmpty }.map { paragraph in
            let lines = paragraph.split(separator: "\n").map(String.init)
            return lines.map { $0.hasPrefix(" ") ? "\n  \($0)\n" : wrapped($0) }.joined(separator: "\n")
                .replacing("\n\n\n", with: "\n").trimmingCharacters(in: .newlines)
        }
    }

    private static func item(_ argument: CommandHelp.Argument) -> String {
        var notes: [String] = []
        if let values = argument.allValues { notes.append(values.joined(separator: ", ")) }
        if argument.kind != .flag, let value = argument.defaultValue, !value.isEmpty {
            notes.append("default \(value)")
        }
        if argument.kind == .option, !argument.isOptional { notes.append("required") }
        if !argument.shouldDisplay { notes.append("only in `--help-hidden`") }
        if argument.isRepeating { notes.append("repeatable") }
        let note = notes.isEmpty ? "" : " (\(notes.joined(separator: "; ")))"
        return wrapped("- `\(argument.name)`\(note): \(argument.abstract ?? "")", indent: "  ")
    }

    private static func wrapped(_ text: String, indent: String = "") -> String {
        var lines: [String] = []
        for word in text.split(separator: " ") {
            if let last = lines.last, last.count + 1 + word.count <= 120 {
                lines[lines.count - 1] += " \(word)"
            } else {
                lines.append((lines.isEmpty ? "" : indent) + word)
            }
        }
        return lines.joined(separator: "\n")
    }
}
