import Foundation
import SuanpanCommandSupport
import SuanpanFiles
import SuanpanSupervisor
import SuanpanWorkspace
import Testing

/// A `cluster.json` of version 3. Tests/System/stored-test.sh starts a real workspace with one.
struct StateMigrationTests {
    private let cluster: StandInCluster
    /// The state that the old file describes.
    private let expected: ClusterState
    private var workspace: Workspace { cluster.workspace }

    init() async throws {
        let cluster = try StandInCluster()
        try await cluster.workspace.create(StandInCluster.new())
        try cluster.workspace.update { state in
            state.mapNumber = 7
            state.flags = ["--cities": "3x1", "--nodes": "3"]
        }
        self.cluster = cluster
        expected = try cluster.workspace.state()
        try edit { fields in
            fields["version"] = 3
            fields["founding"] = "pending"
            fields["flags"] = ["--sites": "3x1", "--nodes": "3"]
            let gateways = fields["gateways"]
            fields["gatewayPorts"] = gateways
            for key in ["bootstrap", "gateways", "hasCardLink", "isTemporary", "programs"] { fields[key] = nil }
        }
    }

    private func storedFields() throws -> [String: Any] {
        let object = try JSONSerialization.jsonObject(with: Data(try FileStore.bytes(workspace.stateFile)))
        return try #require(object as? [String: Any])
    }

    private func storedVersion() throws -> Int? { try storedFields()["version"] as? Int }

    private func edit(_ change: (inout [String: Any]) -> Void) throws {
        var fields = try storedFields()
        change(&fields)
        let bytes = [UInt8](try JSONSerialization.data(withJSONObject: fields))
        try FileStore.replace(workspace.stateFile, with: bytes, mode: 0o600)
    }

    /// So the folder may be read-only.
    @Test func readingWritesNothing() throws {
        let before = [FileStore.stamp(workspace.root), FileStore.stamp(workspace.stateFile)]
        #expect(try workspace.state() == expected)
        #expect([FileStore.stamp(workspace.root), FileStore.stamp(workspace.stateFile)] == before)
    }

    @Test func theOptionalKeysAreKept() throws {
        try edit { fields in
            fields["gatewayPorts"] = [["port": 7400, "admin": 7410]]
            fields["hasCardLink"] = true
            fields["isTemporary"] = true
            fields["programs"] = ["node-1": "/opt/suanpan"]
        }
        try workspace.migrateState()
        let state = try workspace.state()
        #expect(state.gateways.map(\.port) == [7400])
        #expect(state.gateways.map(\.admin) == [7410])
        #expect(state.hasCardLink && state.isTemporary)
        #expect(state.programs == ["node-1": "/opt/suanpan"])
    }

    @Test func theFirstStartMigratesTheFileOnce() async throws {
        try await cluster.run { _ in }
        #expect(try storedVersion() == ClusterState.currentVersion)
        #expect(try workspace.state() == expected)
        let migrated = FileStore.stamp(workspace.stateFile)
        try workspace.migrateState()
        #expect(FileStore.stamp(workspace.stateFile) == migrated)
    }

    @Test func aChangeMigratesTheFileOfAStoppedCluster() throws {
        try workspace.update { $0.bootstrap = .done }
        #expect(try storedVersion() == ClusterState.currentVersion)
        #expect(try workspace.state().bootstrap == .done)
    }

    @Test func aChangeKeepsTheVersionThatARunningSupervisorReads() async throws {
        let lock = try await WorkspaceLock(workspace)
        defer { lock.release() }
        try workspace.update { $0.bootstrap = .done }
        let fields = try storedFields()
        let flags = fields["flags"] as? [String: String]
        #expect(try storedVersion() == 3)
        #expect(fields["founding"] as? String == "done")
        #expect(flags == ["--sites": "3x1", "--nodes": "3"])
        var changed = expected
        changed.bootstrap = .done
        #expect(try workspace.state() == changed)
    }

    /// A default in place of the missing stage could let a cluster be bootstrapped twice.
    @Test func aFileWithoutItsStageIsRefusedAndKept() throws {
        try edit { $0["founding"] = nil }
        let text = FileStore.read(workspace.stateFile)
        let error = #expect(throws: Failure.self) { try workspace.migrateState() }
        #expect(error?.message.contains("is damaged") == true)
        #expect(FileStore.read(workspace.stateFile) == text)
    }
}
