import Foundation

/// The help of a command and its subcommands, as the program prints it with `--experimental-dump-help`.
struct CommandHelp: Decodable {
    struct Argument: Decodable, Hashable {
        enum Kind: String, Decodable { case positional, option, flag }

        struct Name: Decodable, Hashable {
            var name: String
        }

        var kind: Kind
        var preferredName: Name?
        var valueName: String?
        var abstract: String?
        var defaultValue: String?
        var allValues: [String]?
        var isOptional: Bool
        var isRepeating: Bool
        var shouldDisplay: Bool

        /// `--for`, or `<target>`.
        var name: String { preferredName.map { "--\($0.name)" } ?? "<\(valueName ?? "")>" }
    }

    private var commandName: String
    private var superCommands: [String]?
    private var arguments: [Argument]?
    private var subcommands: [CommandHelp]?
    var shouldDisplay: Bool
    var abstract: String?
    var discussion: String?
    var defaultSubcommand: String?

    static let repository = URL(fileURLWithPath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
        .deletingLastPathComponent().path

    /// The help of the program under test.
    static func root() throws -> CommandHelp {
        struct Dump: Decodable { var command: CommandHelp }
        let dump = try Outcome(of: [LocalCluster.binary(), "--experimental-dump-help"])
        return try JSONDecoder().decode(Dump.self, from: Data(dump.out.utf8)).command
    }

    /// The words after `suanpan`.
    var path: [String] { Array(((superCommands ?? []) + [commandName]).dropFirst()) }
    /// As in `suanpan cluster up`.
    var name: String { (["suanpan"] + path).joined(separator: " ") }
    /// The subcommands, also the hidden ones.
    var children: [CommandHelp] { (subcommands ?? []).filter { $0.commandName != "help" } }
    /// This command and all below it, in the order of the help.
    var all: [CommandHelp] { [self] + children.flatMap(\.all) }

    /// The arguments, also the hidden ones, but not those that the argument parser adds.
    var ownArguments: [Argument] { (arguments ?? []).filter { !["--help", "--version"].contains($0.name) } }

    /// The discussion before the examples, and the lines of the examples as they are printed.
    var parts: (text: String, examples: [String]) {
        let lines = (discussion ?? "").components(separatedBy: "\n")
        let start = lines.lastIndex { $0 == "Example:" || $0 == "Examples:" } ?? lines.endIndex
        return (lines[..<start].joined(separator: "\n"), lines[start...].dropFirst().filter { !$0.isEmpty })
    }

    var examples: [String] { parts.examples.shellCommands }
}

extension [String] {
    /// The commands in these lines of a shell script: one for each line, unless a backslash continues it.
    var shellCommands: [String] {
        joined(separator: "\n").replacing(/\s*\\\n\s*/, with: " ").split(separator: "\n")
            .map { $0.replacing(/(^|\s)#.*/, with: "").trimmingCharacters(in: .whitespaces) }.filter { !$0.isEmpty }
    }
}

extension Outcome {
    /// Runs a command that needs no cluster.
    init(of command: [String]) throws {
        let files = "\(NSTemporaryDirectory())suanpan-\(UUID().uuidString)"
        try FileManager.default.createDirectory(atPath: files, withIntermediateDirectories: false)
        defer { try? FileManager.default.removeItem(atPath: files) }
        self = try Child(command, files: files).wait()
    }
}
