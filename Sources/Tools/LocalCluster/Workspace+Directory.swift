import ClearingModel
import CommandSupport
import LocalCluster
import Text
import Wire

/// Sends changes to the directory.
enum DirectoryImport {
    /// Sends changes as an operator. If the directory refuses a change, throws an error that names the first refused
    /// change.
    @discardableResult
    static func send(_ changes: [DirectoryChange], to workspace: Workspace) throws -> DirectoryVersion {
        let client = try Access.asOperator(workspace, timeoutSeconds: 20)
        defer { client.close() }
        let (reply, applied) = try client.change(changes)
        guard let failure = reply.failures.first else { return reply.version }
        let effect =
            applied == 0
            ? "Nothing has changed"
            : "The changes before \(DirectoryFile.key(changes[applied])) are applied, and none from there on: "
                + "correct the file, and import it again"
        throw LaunchError.failed(
            "the directory refused \(DirectoryFile.key(changes[failure.change])): \(failure.error.message). \(effect)")
    }
}
