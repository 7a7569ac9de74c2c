import Glibc
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanConfiguration
import SuanpanWire
import SuanpanWorkspace

extension Admin {
    /// Sends changes to the directory, as an operator. Throws an error that names the first refused change.
    @discardableResult
    package func change(_ changes: [DirectoryChange]) async throws -> DirectoryVersion {
        let client = try asOperator(timeout: .seconds(20))
        defer { client.close() }
        let (reply, applied) = try await client.change(changes)
        guard let failure = reply.failures.first else { return reply.version }
        let effect =
            applied == 0
            ? "Nothing has changed"
            : "The changes before \(DirectoryFile.key(changes[applied])) are applied, and none from there on: "
                + "correct the file, and import it again"
        throw Failure(
            .refused,
            "the directory refused \(DirectoryFile.key(changes[failure.change])): \(failure.error.message). \(effect)")
    }

    /// Lets the gateways act for these participants, and issues their files. Returns when all gateways on this machine
    /// do so.
    ///
    /// - Parameter standsIn: `nil` = as before, and no for a new participant.
    @discardableResult
    package func addToGateway(_ ids: [ParticipantID], standsIn: Bool?) async throws -> [GatewayFile.Participant] {
        let cluster = try workspace.topology().cluster
        let added = try await onThread {
            let lock = try workspace.lock(workspace.certificates.lockFile)
            defer { close(lock) }
            return try workspace.write(workspace.gatewayFile(), adding: ids, standsIn: standsIn, cluster: cluster)
        }
        try await processes?.startNewGateways()
        var late: [Int] = []
        try await waitUntil(every: .milliseconds(20), for: .startTimeout) {
            late = workspace.runningGateways().filter { !Set(added).isSubset(of: $0.value?.participants ?? []) }.map(
                \.key)
            return late.isEmpty
        }
        guard let number = late.min() else { return added }
        throw Failure.timeout(
            waitingFor: "gateway \(number)", .startTimeout, state: "its log says why it keeps the old file")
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
