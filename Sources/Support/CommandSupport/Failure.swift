import Glibc
import SuanpanClearingModel

/// Why a command on a local cluster failed. The text says what the user can do next.
package enum LaunchError: Error, Codable, Sendable, CustomStringConvertible {
    /// The workspace contains no cluster (exit code 69).
    case noCluster(workspace: String)
    /// The command needs a running cluster, and the cluster does not run (exit code 69).
    case notRunning(workspace: String)
    /// Another command has stopped the cluster that this one supervises.
    case takenOver(workspace: String)
    /// A file is wrong, or the flags contradict the existing cluster (exit code 78).
    case configuration(String)
    /// A target or flag is not possible (exit code 64).
    case usage(String)
    case file(path: String, action: String, code: Int32)
    /// One error for each node.
    case several([LaunchError])
    /// Something did not happen in time.
    case timeout(waitingFor: String, Duration, state: String)
    case failed(String)
    /// The user stopped the command (exit code 130).
    case interrupted

    package var description: String {
        switch self {
        case .noCluster(let workspace):
            "there is no cluster in \(workspace): 'suanpan cluster up\(Self.flag(workspace))' makes one. "
                + "'suanpan cluster list' shows the clusters of this machine, and --dir names one"
        case .notRunning(let workspace):
            "the cluster in \(workspace) does not run: start it with 'suanpan cluster up\(Self.flag(workspace))'"
        case .takenOver(let workspace): "another command has stopped the cluster in \(workspace)"
        case .configuration(let text), .usage(let text), .failed(let text): text
        case .file(let path, let action, let code): "cannot \(action) \(path): \(String(cString: strerror(code)))"
        case .several(let errors): errors.map(\.description).joined(separator: "\n")
        case .interrupted: "interrupted"
        case .timeout(let what, let time, let state):
            "timed out after \(time.components.seconds) s waiting for \(what): \(state)"
        }
    }

    /// Runs work that fails only if a file or a flag is wrong.
    static func configuring<Value>(_ work: () throws -> Value) throws(LaunchError) -> Value {
        do { return try work() } catch { throw .configuration("\(error)") }
    }

    private static func flag(_ workspace: String) -> String { Workspace(path: workspace).flag }

    /// The exit code of a command that ends with this error.
    package var exitCode: Int32 {
        switch self {
        case .noCluster, .notRunning: 69
        case .configuration: 78
        case .usage: 64
        case .interrupted: 130
        case .several(let errors): errors.map(\.exitCode).max() ?? 1
        default: 1
        }
    }
}
