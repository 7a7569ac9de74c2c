import ArgumentParser
import CommandSupport
import LocalCluster
import Settlement
import SuanpanClient

/// For work of which the exit code 1 would say something wrong. Where it fails, the exit code is 2 instead.
///
/// - Parameter advice: follows the error.
package func failingAsUnknown<Value>(advice: String = "", _ work: () async throws -> Value) async throws -> Value {
    do {
        return try await work()
    } catch let error where isFailure(error) {
        Terminal.note("suanpan: \(error)\(advice)")
        throw ExitCode(ExitStatus.unknown)
    }
}

/// Whether a command ends with the exit code 1 after this error.
private func isFailure(_ error: any Error) -> Bool {
    if let error = error as? LaunchError { return error.exitCode == ExitStatus.failed }
    if case ClientError.misconfigured = error { return false }
    return error is ClientError || error is SettlementError
}
