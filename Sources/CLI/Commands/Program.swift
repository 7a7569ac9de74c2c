import ArgumentParser
import Glibc
import SuanpanBackup
import SuanpanClearingModel
import SuanpanClient
import SuanpanCodes
import SuanpanCommandSupport
import SuanpanConfiguration
import SuanpanDirectory
import SuanpanFiles
import SuanpanISO20022
import SuanpanNode
import SuanpanProducts
import SuanpanSQL
import SuanpanSettlement
import SuanpanSupervisor
import SuanpanTLS
import SuanpanText
import SuanpanWorkspace

/// Reads the command line and runs the command. Every error becomes one message and one exit code.
package enum Program {
    package static func main() -> Never {
        UserProgram.reapIfAsked()
        UserCommand.keepIfAsked()
        Supervisor.attachIfChild()
        Limits.check()
        TLSContext.keepLibraryAtExit()
        do {
            let arguments = Array(CommandLine.arguments.dropFirst())
            try refuseNegativeNumbers(arguments)
            var command = try CommandNames.parse(arguments)
            // DuckDB and Spark write payments to files of their own, and take the modes from the umask.
            if arguments.first == OversightCommand.configuration.commandName { umask(umask(0) | 0o077) }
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
        // Sharing the command is safe: from here on, only the task uses it.
        nonisolated(unsafe) var command = command
        Task { @Sendable in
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
    private static func refuseNegativeNumbers(_ arguments: [String]) throws(Failure) {
        // The shell's request for completions has the words of the user after '--'.
        let words = arguments.prefix { $0 != "--" }
        let number = words.indices.first {
            words[$0].first == "-" && words[$0].dropFirst().first?.isNumber == true
                && ($0 == 0 || words[$0 - 1] != "--token")
        }
        guard let number else { return }
        let flag = number > 0 && words[number - 1].hasPrefix("--") ? "\(words[number - 1]) " : ""
        throw Failure.usage("\(flag)\(words[number]): give a positive number")
    }

    /// Prints the error, and returns the exit code.
    ///
    /// - Parameter isRepeated: see `PaymentRetry`.
    package static func report(_ error: any Error, isRepeated: Bool = false) -> Int32 {
        // Another user's files show as many different failures, and have one remedy.
        var foreign: DeniedFile? { Workspace(path: Terminal.workspace).foreignFile }
        if let code = error as? ExitCode {
            if !code.isSuccess, let foreign { Terminal.note("\(foreign)") }
            return code.rawValue
        }
        // The node has written it to its log, which is standard error.
        if let error = error as? NodeFailure {
            return error.isConfiguration ? ExitStatus.configuration : ExitStatus.failed
        }
        // The argument parser also throws its help and the version.
        guard !Suanpan.exitCode(for: error).isSuccess else {
            Terminal.out(Suanpan.fullMessage(for: error))
            return ExitStatus.ok
        }
        var failure = isRepeated ? failure(for: error).inRetry : failure(for: error)
        if failure.code != .usage, let foreign, !failure.message.contains(foreign.advice) {
            failure = Failure(failure.code, "\(failure)\n\(foreign)")
        }
        EvaluationOutput.write(failure, forCommand: Array(CommandLine.arguments.dropFirst()))
        Terminal.report(failure, asJSON: CommandLine.arguments.prefix { $0 != "--" }.contains("--json"))
        return failure.exitCode
    }

    /// Gives a code to the errors of the libraries below the tools.
    private static func failure(for error: any Error) -> Failure {
        let code: Failure.Code
        switch error {
        case let failure as Failure: return failure
        case is CancellationError, ClientError.outcomeUnknown(.cancelled): return .interrupted
        case let refusal as QRRefusal: return Failure(refusal)
        case let refusal as GatewayClient.Refusal: return refusal.failure
        case is ConfigurationError, ClientError.misconfigured: code = .configuration
        case ClientError.outcomeUnknown(.expired): code = .expired
        case let error as ClientError: code = error.isTransient ? .unavailable : .refused
        case is SettlementError: code = .notSettled
        case is DirectoryFile.ImportError, is InputFile.Unreadable, is Schemas.LoadError: code = .invalidFile
        case is CodeError: code = .invalidQRCode
        case BackupError.otherVersion: code = .configuration
        case let problems as VerifiedBackup.Problems where problems.needsNewerProgram: code = .configuration
        case is BackupError, is VerifiedBackup.Problems: code = .backup
        case let error as StoreError: code = error.needsNewerProgram ? .configuration : .file
        case is SocketError: code = .portInUse
        case is TLSError: code = .certificate
        default:
            let isUsage = Suanpan.exitCode(for: error).rawValue == ExitStatus.usage
            return isUsage ? .usage(usageMessage(error)) : Failure(.unexpected, Suanpan.message(for: error))
        }
        return Failure(code, "\(error)")
    }

    /// An error of the argument parser in the style of all others: what is wrong, then what to do.
    private static func usageMessage(_ error: any Error) -> String {
        var message = Suanpan.message(for: error).replacing(". Did you mean", with: ": did you mean")
            .replacing(". Please provide", with: ": give")
        message = message.prefix(1).lowercased() + message.dropFirst()
        if message.hasSuffix(".") { message.removeLast() }
        let details = Suanpan.fullMessage(for: error)
        if !message.contains(": "), let help = details.firstMatch(of: /See ('[^']+ --help')/) {
            // The argument parser gives no help for the value of a hidden option.
            let isHidden = message.contains("is invalid for") && !details.contains("\nHelp:")
            message += ": see \(isHidden ? help.1.replacing("--help", with: "--help-hidden") : help.1)"
        }
        // The help of the argument says which values it takes.
        if let help = details.firstMatch(of: /\nHelp: +(.+)/) { message += "\n  \(help.1)" }
        return message
    }
}
