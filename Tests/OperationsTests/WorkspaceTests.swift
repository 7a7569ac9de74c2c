import Foundation
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanConfiguration
import SuanpanFileFormats
import SuanpanFiles
import SuanpanSupervisor
import SuanpanWorkspace
import Testing

/// The files of a cluster: how they are created, changed, and removed.
struct WorkspaceTests {
    private let cluster: StandInCluster
    private let three = NodeID(3)
    private var workspace: Workspace { cluster.workspace }
    private var temporary: TemporaryDirectory { cluster.temporary }

    init() throws { cluster = try StandInCluster() }

    private func create() async throws { try await workspace.create(StandInCluster.new()) }

    private func mode(_ path: String) -> Int? {
        (try? FileManager.default.attributesOfItem(atPath: path))?[.posixPermissions] as? Int
    }

    @Test func aLargeFileIsReadToItsEnd() throws {
        let path = "\(temporary.path)/large"
        try FileStore.replace(path, with: "")
        #expect(truncate(path, 65 << 20) == 0)
        #expect(try FileStore.bytes(path).count == 65 << 20)
        #expect(FileStore.freeBytes(temporary.path) ?? 0 > 0)
    }

    @Test func aNewClusterIsComplete() async throws {
        try await create()
        let state = try workspace.state()
        let topology = try workspace.topology()
        #expect(state.cluster == topology.cluster.description)
        #expect(state.nodes.map(\.admin) == topology.nodes.map(\.adminPort))
        #expect(mode(workspace.stateFile) == 0o600)
        #expect(mode(workspace.certificates.key("ca")) == 0o600)
        let certified: [UInt32] = Array(1...16) + [30]
        // The institutions, and the settlement agent.
        #expect(workspace.certificates.participants.map(\.rawValue) == certified)
        let file = try NodeFile(path: workspace.nodeFile(NodeID(2)))
        #expect(file.listen.port == topology.nodes[1].port && file.adminPort == topology.nodes[1].adminPort)
        #expect(file.data == workspace.dataDirectory(NodeID(2)))
        #expect(file.certificate == workspace.certificates.certificate("node-2"))
        #expect(file.allowFaults)
        #expect(state.bootstrap == .pending && FileStore.names(file.data) == [])
        // The Helm chart and the playbook read this key too.
        let keys = try JSONSerialization.jsonObject(with: JSONEncoder().encode(state)) as? [String: Any]
        #expect(keys?["bootstrap"] as? String == "pending")
        // A second one in the same place is refused.
        await #expect(throws: Failure.self) { try await create() }
        // A killed command and simulated banks have left these files.
        temporary.write("cluster/cluster.json.77.tmp", "{")
        temporary.write("cluster/agreements.csv", "")
        try await workspace.purge()
        #expect(!FileManager.default.fileExists(atPath: workspace.root))
    }

    /// A default in place of the missing stage could let a cluster be bootstrapped twice.
    @Test(arguments: [("version", "has version 99"), ("bootstrap", "is damaged")])
    func aStateOfAnotherFormIsRefusedAndKept(key: String, says: String) async throws {
        try await create()
        let written = try JSONSerialization.jsonObject(with: JSONEncoder().encode(workspace.state()))
        var fields = try #require(written as? [String: Any])
        fields[key] = key == "version" ? 99 : nil
        let text = String(decoding: try JSONSerialization.data(withJSONObject: fields), as: UTF8.self)
        temporary.write("cluster/cluster.json", text)
        #expect(#expect(throws: Failure.self) { try workspace.state() }?.message.contains(says) == true)
        await #expect(throws: Failure.self) { try await create() }
        #expect(FileStore.read(workspace.stateFile) == text)
    }

    @Test func aNewClusterDoesNotTakeOldBooks() async throws {
        try FileManager.default.createDirectory(atPath: workspace.root, withIntermediateDirectories: false)
        temporary.write("cluster/central-bank.json", "{}")
        let error = await #expect(throws: Failure.self) { try await create() }
        #expect(error?.description.contains("has 'central-bank.json' but no cluster.json") == true)
    }

    /// A purge would remove them.
    @Test func aNewClusterDoesNotTakeTheLogsOfTheUser() async throws {
        try FileStore.makeDirectory("\(workspace.root)/logs")
        let error = await #expect(throws: Failure.self) { try await create() }
        #expect(error?.description.contains("has 'logs' but no cluster.json") == true)
    }

    @Test func aNodeWithoutASupervisorKeepsItsDisk() async throws {
        try await create()
        let lock = try workspace.lock("\(workspace.dataDirectory(three))/lock")
        let error = await #expect(throws: Failure.self) { try await workspace.purge() }
        #expect(error?.code == .alreadyRunning)
        #expect(workspace.hasCluster)
        close(lock)
        try await workspace.purge()
    }

    @Test func aClusterWithoutRoomForItsParticipantsIsNotMade() async throws {
        let new = try NewCluster(plan: TopologyPlan(nodes: 3, shards: 256, replicas: 3), participants: 25_001)
        let error = await #expect(throws: Failure.self) { try await workspace.create(new) }
        #expect(error?.code == .configuration && error?.description.contains("room for 25000 participants") == true)
        #expect(!FileManager.default.fileExists(atPath: workspace.root))
    }

    @Test func theFreeSpaceOfADisk() async throws {
        try await create()
        #expect(FileStore.freeBytes(workspace.root) ?? 0 > 1 << 20)
        #expect(FileStore.freeBytes(workspace.root + "/nothing") == nil)
    }

    /// The command was killed just before its last step.
    @Test func aClusterThatIsHalfMadeCanBeMadeAgainAndPurged() async throws {
        for _ in 1...2 {
            try await create()
            try FileManager.default.moveItem(atPath: workspace.stateFile, toPath: workspace.stateFile + ".new")
        }
        try await workspace.purge()
        #expect(!FileManager.default.fileExists(atPath: workspace.root))
    }

    @Test func aStoppedClusterTakesNewAddresses() async throws {
        try await create()
        try cluster.pretendBootstrapped()
        let base = try workspace.topology().nodes[0].port - 1
        let moved = try workspace.topology().nodes.map { node in
            var node = node
            node.address = node.address.replacing("127.77.", with: "127.78.")
            return node
        }
        var topology = try workspace.topology()
        topology.nodes = moved
        try FileStore.replace(workspace.topologyFile, with: TopologyFile.text(topology))
        for _ in 1...2 { try await cluster.run { _ in } }
        let file = try FileStore.bytes(workspace.dataDirectory(three) + "/map").withUnsafeBytes { MapFile($0) }
        let map = try #require(file).map
        #expect(map.topology.nodes == moved && map.number == 101)
        #expect(
            try NodeFile(path: workspace.nodeFile(three)).listen == Listener(address: moved[2].address, port: base + 3))
    }

    @Test func aDiskThatWasGivenUpNeverStarts() async throws {
        try await create()
        try cluster.pretendBootstrapped()
        try workspace.update { $0.update(three) { $0.lostIncarnation = .first } }
        try await cluster.run { [cluster] _ throws in #expect(try cluster.running() == [1, 2]) }
        try FileManager.default.removeItem(atPath: workspace.dataDirectory(three))
        try await cluster.run { [cluster] _ throws in #expect(try cluster.running() == [1, 2, 3]) }
    }

    @Test func noCluster() async {
        let error = await #expect(throws: Failure.self) { try await workspace.purge() }
        #expect(error?.code == .noCluster)
        let call = await #expect(throws: Failure.self) { try await SupervisorClient(workspace).heal() }
        #expect(call?.code == .noCluster)
    }
}
