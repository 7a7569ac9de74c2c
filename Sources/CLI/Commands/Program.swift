import ArgumentParser
import Glibc
import SuanpanClearingModel
import SuanpanClient
import SuanpanCodes
import SuanpanCommandSupport
import SuanpanConfiguration
import SuanpanLocalCluster
import SuanpanNode
import SuanpanOversight
import SuanpanSettlement
import SuanpanTLS
import SuanpanWorkload

/// Reads the command line and runs the command. Every error becomes one message and one exit code.
package enum Program {
    package static func main() -> Never {
        Supervisor.attachIfChild()
        Limits.check()
        TLSContext.keepLibraryAtExit()
        do {
            let arguments = Array(CommandLine.arguments.dropFirst())
            try CommandNames.check(arguments)
            try refuseNegativeNumbers(arguments)
            var command = try Suanpan.parseAsRoot()
            if let command = command as? any AsyncParsableCommand { run(command) }
            // The node has its own threads, and blocks signals before it starts any. So it must not be a task.
            try command.run()
            end(ExitStatus.ok)
        } catch {
            end(report(error))
        }
    }

    private static func run(_ command: any AsyncParsableCommand) -> Never {
        // Writing to a closed connection raises SIGPIPE. When the signal is ignored, only that connection fails.
        signal(SIGPIPE, SIG_IGN)
        // From here on, only the task uses it.
        nonisolated(unsafe) var command = command
        Task {
            do {
                try await command.run()
                end(ExitStatus.ok)
            } catch {
                end(report(error, isRepeated: (command as? any PaymentRetry)?.isRepeated == true))
            }
        }
        // Not `dispatchMain`: it ends the main thread, and the process would look like a zombie.
        while true { pause() }
    }

    private static func end(_ code: Int32) -> Never { exit(Terminal.exitCode(code)) }

    /// Only a token may be negative. The argument parser would take a negative number for a flag, and miss the value.
    private static func refuseNegativeNumbers(_ arguments: [String]) throws(FlagError) {
        // The shell's request for completions has the words of the user after '--'.
        let words = arguments.prefix { $0 != "--" }
        let number = words.indices.first {
            words[$0].first == "-" && words[$0].dropFirst().first?.isNumber == true
                && ($0 == 0 || words[$0 - 1] != "--token")
        }
        guard let number else { return }
        let flag = number > 0 && words[number - 1].hasPrefix("--") ? "\(words[number - 1]) " : ""
        throw FlagError("\(flag)\(words[number]): give a positive number")
    }

    /// Prints the error, and returns the exit code.
    ///
    /// - Parameter isRepeated: see `PaymentRetry`.
    package static func report(_ error: any Error, isRepeated: Bool) -> Int32 {
        let code = report(error)
        guard isRepeated, code == ExitStatus.failed, !(error is ExitCode || error is NotPaid) else { return code }
        Terminal.note("the outcome is unknown: an earlier try may have been accepted, so do not pay in another way")
        return ExitStatus.unknown
    }

    private static func report(_ error: any Error) -> Int32 {
        let code: Int32
        switch error {
        case let code as ExitCode: return code.rawValue
        case is CancellationError: return report(LaunchError.interrupted)
        // The node has written it to its log, which is standard error.
        case let error as NodeFailure: return error.isConfiguration ? ExitStatus.configuration : ExitStatus.failed
        case let error as LaunchError: code = error.exitCode
        case ClientError.outcomeUnknown(.cancelled): return report(LaunchError.interrupted)
        case is ConfigurationError, ClientError.misconfigured: code = ExitStatus.configuration
        case OversightError.noDuckDB: code = ExitStatus.configuration
        case is OversightError: code = ExitStatus.failed
        case is FlagError: code = ExitStatus.usage
        case is LoadError, is ClientError, is SettlementError, is DirectoryFile.ImportError, is CodeError, is NotPaid:
            code = ExitStatus.failed
        default:
            code = Suanpan.exitCode(for: error).rawValue
            // The argument parser also throws its help and the version.
            guard code != ExitStatus.ok else {
                Terminal.out(Suanpan.fullMessage(for: error))
                return code
            }
            Terminal.note("suanpan: \(code == ExitStatus.usage ? usageMessage(error) : Suanpan.message(for: error))")
            return code
        }
        Terminal.note("suanpan: \(error)")
        return code
    }

    /// An error of the argument parser in the style of all others: what is wrong, then what to do.
    private static func usageMessage(_ error: any Error) -> String {
        var message = Suanpan.message(for: error).replacing(". Did you mean", with: ": did you mean")
            .replacing(". Please provide", with: ": give")
        message = message.prefix(1).lowercased() + message.dropFirst()
        if message.hasSuffix(".") { message.removeLast() }
        let details = Suanpan.fullMessage(for: error)
        if !message.contains(": "), let help = details.firstMatch(of: /See ('[^']+ --help')/) {
            message += ": see \(help.1)"
        }
        // The help of the argument says which values it takes.
        if let help = details.firstMatch(of: /\nHelp: +(.+)/) { message += "\n  \(help.1)" }
        return message
    }
}
