import Foundation

/// Finds the commands that a source file, script, template or page names, and compares them with the program's help.
struct AdviceReader {
    private let root: CommandHelp
    private let continuation: NSRegularExpression
    private let command: NSRegularExpression

    init(_ root: CommandHelp) throws {
        self.root = root
        continuation = try NSRegularExpression(pattern: #""\n *\+ "|\\+\n *"#)
        // A command follows the program's name, or stands in quotes. Without a known first word, it needs both.
        let first = "(?:\(root.children.map { $0.path[0] }.joined(separator: "|"))) "
        let start = #"(?:['`]suanpan (?=[a-z])|(?:(?<![\w-])suanpan"? |(?<!\w)['`])(?=\#(first)))"#
        // It goes on past quoted and interpolated values, up to a quote or a character that ends a shell's command.
        let rest = #"((?:(?<= )"[^"\n]*"|[\\$]\([^)\n]*\)|[^'`"\n;|&#()])+)"#
        command = try NSRegularExpression(pattern: start + rest)
    }

    /// The commands in a text, without the word `suanpan`. They may continue over several lines of a string or script.
    func commands(in text: String) -> [String] {
        let whole = NSRange(location: 0, length: text.utf16.count)
        let joined = continuation.stringByReplacingMatches(in: text, range: whole, withTemplate: "")
        let string = NSString(string: joined)
        return command.matches(in: joined, range: NSRange(location: 0, length: string.length))
            .map { string.substring(with: $0.range(at: 1)) }
    }

    /// Whether the program has the subcommands and the options of this command.
    func exists(_ text: String) -> Bool {
        var words = text.split(separator: " ").prefix { $0 != "--" }.drop { $0 == "help" }
            .map { String($0.prefix { $0.isLowercase || $0 == "-" }) }[...]
        var command = root
        while let next = command.children.first(where: { $0.path.last == words.first }) {
            command = next
            words.removeFirst()
        }
        let isGroup = !command.children.isEmpty
        command = command.children.first { $0.path.last == command.defaultSubcommand } ?? command
        // Only the folder of a backup can look like a subcommand.
        if isGroup, words.first?.first?.isLetter == true, command.path != ["backup", "run"] { return false }
        let options = command.all.flatMap(\.ownArguments).map(\.name) + ["--help", "--help-hidden", "--version"]
        return words.filter { $0.hasPrefix("--") }.allSatisfy(options.contains)
    }
}
