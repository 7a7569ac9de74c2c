import Glibc

/// Why a tool has failed: a code for scripts and tests, and a message that tells people what is wrong and what to do.
///
/// The message suggests commands without `--dir`. `String.naming(workspace:)` adds it when the message is shown.
package struct Failure: Error, Hashable, Codable, Sendable, CustomStringConvertible {
    /// docs/reference/failures.md explains each code.
    package enum Code: String, Codable, CaseIterable, Sendable {
        // Any command.
        case usage, configuration, file, notDurable, invalidFile, timeout, interrupted, unexpected
        // Processes and nodes.
        case noCluster, notRunning, alreadyRunning, takenOver, processFailed, portInUse, nodesElsewhere
        case nodeUnreachable, nodeRefused, noSuchTarget, faultsDisabled, certificate
        // The cluster and its directory.
        case unavailable, refused, alreadyBootstrapped, notConfirmed, wouldLoseData, recoveryRefused, mapChangeRefused
        case copiedBack, unknownParticipant, notFound, notAllowed
        // Payments.
        case outcomeUnknown, idConflict, possibleDuplicate, notResumable, billRefused, invalidQRCode, notRefundable
        case expired
        // Settlement.
        case transferRefused, windowOpen, notSettled, centralBankRefused, oldEpoch, forked, booksDiffer
        // Backups, oversight and experiments.
        case backup, archive, query, experiment
    }

    package let code: Code
    package let message: String
    /// The `errno`, if a system call has failed.
    package private(set) var systemError: Int32?

    package init(_ code: Code, _ message: String) {
        self.code = code
        self.message = message
    }

    package var description: String { message }

    /// The exit code of a command that ends with this failure.
    package var exitCode: Int32 {
        switch code {
        case .usage: ExitStatus.usage
        case .configuration, .faultsDisabled: ExitStatus.configuration
        case .noCluster, .notRunning: ExitStatus.noCluster
        case .outcomeUnknown, .notDurable: ExitStatus.unknown
        case .interrupted: ExitStatus.interrupted
        default: ExitStatus.failed
        }
    }
}

extension Failure {
    package static let interrupted = Failure(.interrupted, "interrupted")

    package static func usage(_ message: String) -> Failure { Failure(.usage, message) }

    package static func configuration(_ message: String) -> Failure { Failure(.configuration, message) }

    /// Runs work that fails only if a file or a flag is wrong.
    package static func configuring<Value>(_ work: () throws -> Value) throws(Failure) -> Value {
        do { return try work() } catch { throw .configuration("\(error)") }
    }

    package static func file(path: String, action: String, code: Int32) -> Failure {
        var failure = Failure(.file, "cannot \(action) \(path): \(String(cString: strerror(code)))")
        failure.systemError = code
        return failure
    }

    package static func timeout(waitingFor what: String, _ time: Duration, state: String) -> Failure {
        Failure(.timeout, "timed out after \(time.components.seconds) s waiting for \(what): \(state)")
    }

    /// All the messages, with the code of the failure that has the highest exit code.
    package static func several(_ failures: [Failure]) -> Failure {
        let code = failures.max { $0.exitCode < $1.exitCode }?.code ?? .unexpected
        return Failure(code, failures.map(\.message).joined(separator: "\n"))
    }
}
