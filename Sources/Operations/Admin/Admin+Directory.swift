import SuanpanClearingModel
import SuanpanClient
import SuanpanWire

extension Workspace {
    /// Sends changes to the directory, as an operator. Throws an error that names the first refused change.
    @discardableResult
    package func change(_ changes: [DirectoryChange]) async throws -> DirectoryVersion {
        let client = try Access.asOperator(self, timeout: .seconds(20))
        defer { client.close() }
        let (reply, applied) = try await client.change(changes)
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

extension SuanpanClient {
    package func permissions() async throws -> [Permission] {
        try await list(.permissions).compactMap { if case .permission(let one) = $0 { one } else { nil } }
    }

    /// Ascending by participant and token.
    package func blocks() async throws -> [AccountBlock] {
        try await list(.blocks).compactMap { if case .block(let one) = $0 { one } else { nil } }
            .sorted { ($0.participant, $0.account) < ($1.participant, $1.account) }
    }
}
