import ArgumentParser
import ClientConnection
import Codes
import CommandSupport
import LocalCluster
import Node
import Settings
import Settlement
import Workload

/// Reads the command line and runs the command. Every error becomes one message and one exit code.
enum Program {
    static func run() -> Int32 {
        do {
            let arguments = Array(CommandLine.arguments.dropFirst())
            try CommandNames.check(arguments)
            try refuseNegativeNumbers(arguments)
            var command = try Suanpan.parseAsRoot()
            try command.run()
            return ExitStatus.ok
        } catch {
            return report(error)
        }
    }

    /// No command takes a negative number. The argument parser would take one for a flag, and miss the value.
    private static func refuseNegativeNumbers(_ arguments: [String]) throws(FlagError) {
        // The shell's request for completions has the words of the user after '--'.
        let words = arguments.prefix { $0 != "--" }
        let number = words.firstIndex { $0.first == "-" && $0.dropFirst().first?.isNumber == true }
        guard let number else { return }
        let flag = number > 0 && words[number - 1].hasPrefix("--") ? "\(words[number - 1]) " : ""
        throw FlagError("\(flag)\(words[number]): give a positive number")
    }

    private static func report(_ error: any Error) -> Int32 {
        let code: Int32
        switch error {
        case let code as ExitCode: return code.rawValue
        // The node has written it to its log, which is standard error.
        case let error as NodeFailure: return error.isConfiguration ? ExitStatus.configuration : ExitStatus.failed
        case let error as LaunchError: code = error.exitCode
        case is ConfigurationError, is TopologyMismatch: code = ExitStatus.configuration
        case is FlagError: code = ExitStatus.usage
        case is LoadError, is ClientError, is SettlementError, is DirectoryFile.Faults, is CodeError:
            code = ExitStatus.failed
        default:
            // Only help, the version, and errors of the argument parser are left here.
            code = Suanpan.exitCode(for: error).rawValue
            let message = Suanpan.fullMessage(for: error)
            if code == 0 { Terminal.out(message) } else { Terminal.note(message) }
            return code
        }
        Terminal.note("suanpan: \(error)")
        return code
    }
}
