import ClearingModel
import CommandSupport
import LocalCluster
import Text
import Wire

/// Sends changes to the directory.
enum DirectoryImport {
    /// Imports the generated participants of a new cluster. Does nothing if they are already imported.
    static func generated(in workspace: Workspace, launcher: Launcher, caps: Population.Caps) throws {
        let state = try workspace.state()
        guard state.participants > 0, state.importedVersion == nil else { return }
        let population = Population.generate(count: state.participants, banksAuthorise: state.banks != nil, caps: caps)
        Terminal.note(
            "importing \(population.participants.count) participants, \(population.permissions.count) permissions")
        var changes: [DirectoryChange] = population.participants.map { .participant($0) }
        changes += population.permissions.map { .permission($0) }
        changes += population.profiles.map { .profile($0) }
        changes += Population.merchants.map { .merchant($0) }
        let version = try send(changes, to: workspace)
        try launcher.awaitDirectory(version)
        try workspace.update { $0.importedVersion = version.rawValue }
    }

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
