import Glibc
import SuanpanClearingModel
import SuanpanClient
import SuanpanClientCore
import SuanpanCommandSupport
import SuanpanConfiguration
import SuanpanDirectory
import SuanpanWire
import SuanpanWorkspace

extension Admin {
    /// Sends plain writes to the directory, as an operator. Throws an error that names the first refused change.
    ///
    /// Whoever writes back what it has read must use `SuanpanClient.carryOut` instead.
    @discardableResult
    package func change(_ changes: [DirectoryChange]) async throws -> DirectoryVersion {
        let client = try asEditor()
        defer { client.close() }
        let (reply, applied) = try await client.change(changes)
        guard let failure = reply.failures.first else { return reply.version }
        throw Failure.directoryRefused(failure, of: changes, applied: applied)
    }

    /// An operator's client with enough patience for changes of the directory.
    package func asEditor() throws -> SuanpanClient { try asOperator(timeout: .seconds(20)) }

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

extension Failure {
    /// - Parameter applied: how many of the changes earlier requests have applied.
    package static func directoryRefused(
        _ failure: DirectoryChangeReply.Failure, of changes: [DirectoryChange], applied: Int
    ) -> Failure {
        let advice = failure.error == .conflict ? "" : ": correct the file, and import it again"
        let effect =
            applied == 0
            ? "Nothing has changed"
            : "The changes before \(DirectoryFile.key(changes[applied])) are applied, and none from there on\(advice)"
        return Failure(
            .refused,
            "the directory refused \(DirectoryFile.key(changes[failure.change])): \(failure.error.message). \(effect)")
    }
}

extension SuanpanClient {
    /// Sends the requests of an edit until all its changes are applied. After an error, `edit` says how far it came.
    ///
    /// - Parameters:
    ///   - progress: gets the number of applied changes before each request.
    ///   - remake: see `DirectoryEdit.heard`.
    /// - Returns: a version of the directory that has the changes, and everything that was read before.
    @discardableResult
    package func carryOut(
        _ edit: inout DirectoryEdit, progress: (Int) -> Void = { _ in },
        remake: (_ position: Int, _ present: DirectoryChange?) throws -> DirectoryChange
    ) async throws -> DirectoryVersion {
        var version: DirectoryVersion?
        while let request = edit.request {
            progress(edit.applied)
            let reply = try await send(request)
            if reply.failures.first?.error == .tooManyChanges {
                try await Task.sleep(for: .milliseconds(250))
            } else if let failure = try edit.heard(reply, remake: remake) {
                throw Failure.directoryRefused(failure, of: edit.effects.map(\.new), applied: edit.applied)
            }
            version = reply.version
        }
        if let version { return version }
        // There was nothing to send. Any page has the present version, and every certificate may list profiles.
        return try await send(DirectoryListRequest(.profiles, maximumItems: 1)).version
    }

    package func permissions() async throws -> [Permission] {
        try await list(.permissions).compactMap { if case .permission(let one) = $0 { one } else { nil } }
    }

    /// Ascending by participant and token.
    package func blocks() async throws -> [AccountBlock] {
        try await list(.blocks).compactMap { if case .block(let one) = $0 { one } else { nil } }
            .sorted { ($0.participant, $0.account) < ($1.participant, $1.account) }
    }
}
