import ClearingModel
import Configuration
import Foundation
import LocalCluster
import Testing

/// The files of a cluster: how they are created, replaced after a lost disk, and removed.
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

    /// Of a data directory of node 3.
    private func incarnation(_ folder: String) -> UInt32? {
        let path = "\(workspace.nodeDirectory(three))/\(folder)"
        return try? DataFormat.read(path, cluster: workspace.topology().cluster, node: three).incarnation.rawValue
    }

    @Test func aNewClusterIsWhole() async throws {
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
        #expect(file.topology == workspace.topologyFile)
        #expect(file.data == workspace.dataDirectory(NodeID(2)))
        #expect(file.certificate == workspace.certificates.certificate("node-2"))
        #expect(file.allowFaults)
        #expect(incarnation("data") == 1)
        // A second one in the same place is refused.
        await #expect(throws: LaunchError.self) { try await create() }
        // A killed command, simulated banks and simulated wallets have left these files.
        temporary.write("cluster/cluster.json.77.tmp", "{")
        temporary.write("cluster/agreements.csv", "")
        let payment = TransactionID(
            debtor: ParticipantID(17), instructing: ParticipantID(1), day: BusinessDay(20_780), sequence: 5)
        let code = IssuedCode(payment: payment, account: 9_001, acceptBy: 60_000)
        try workspace.remember("103740922185006364715298", code)
        #expect(try workspace.issuedCode("103740922185006364715298") == code)
        #expect(try workspace.issuedCode("103740922185006364715299") == nil)
        try await workspace.purge()
        #expect(!FileManager.default.fileExists(atPath: workspace.root))
    }

    @Test func aNewClusterDoesNotTakeOldBooks() async throws {
        try FileManager.default.createDirectory(atPath: workspace.root, withIntermediateDirectories: false)
        temporary.write("cluster/central-bank.json", "{}")
        let error = await #expect(throws: LaunchError.self) { try await create() }
        #expect(error?.description.contains("has 'central-bank.json' but no cluster.json") == true)
    }

    /// A purge would remove them.
    @Test func aNewClusterDoesNotTakeTheLogsOfTheUser() async throws {
        try FileStore.makeDirectory("\(workspace.root)/logs")
        let error = await #expect(throws: LaunchError.self) { try await create() }
        #expect(error?.description.contains("has 'logs' but no cluster.json") == true)
    }

    @Test func aNodeWithoutASupervisorKeepsItsDisk() async throws {
        try await create()
        let lock = try workspace.lock("\(workspace.dataDirectory(three))/lock")
        let error = await #expect(throws: LaunchError.self) { try await workspace.purge() }
        #expect(error?.description.hasPrefix("node 3 still runs") == true)
        await #expect(throws: LaunchError.self) { try await workspace.beginRejoin(three) }
        #expect(incarnation("data") == 1 && workspace.hasCluster)
        close(lock)
        try await workspace.purge()
    }

    @Test func aClusterWithoutRoomForItsParticipantsIsNotMade() async throws {
        let new = try NewCluster(plan: TopologyPlan(nodes: 3, shards: 256, replicas: 3), participants: 25_001)
        let error = await #expect(throws: LaunchError.self) { try await workspace.create(new) }
        #expect(error?.exitCode == 78 && error?.description.contains("room for 25000 participants") == true)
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

    @Test func aNewDiskIsANewIncarnation() async throws {
        try await create()
        await #expect(throws: LaunchError.self) { try await workspace.checkRejoin(three, wipe: false) }
        await #expect(throws: LaunchError.self) { try await workspace.checkRejoin(NodeID(9), wipe: true) }
        #expect(try await !workspace.checkRejoin(three, wipe: true))
        #expect(incarnation("data") == 1)
        #expect(try await workspace.beginRejoin(three).incarnation == Incarnation(2))
        // What the node had before is kept until every shard has the new replica.
        #expect(incarnation("data") == 2 && incarnation("former-data") == 1)
        // Interrupted here, the next attempt continues with the same disk.
        #expect(try await workspace.checkRejoin(three, wipe: false))
        #expect(try await workspace.beginRejoin(three).incarnation == Incarnation(2))
        // Lost again meanwhile: its number has been used.
        try FileManager.default.removeItem(atPath: workspace.dataDirectory(three))
        #expect(try await !workspace.checkRejoin(three, wipe: false))
        #expect(try await workspace.beginRejoin(three).incarnation == Incarnation(3))
        try workspace.endRejoin(three)
        #expect(incarnation("former-data") == nil)
        await #expect(throws: LaunchError.self) { try await workspace.checkRejoin(three, wipe: false) }
    }

    @Test func aRejoinThatWasInterruptedWhileItFormattedTakesANewNumber() async throws {
        try await create()
        _ = try await workspace.beginRejoin(three)
        try workspace.update { $0.update(three) { $0.rejoin = .begun } }
        temporary.write("cluster/node-3/data/identity", "half")
        #expect(try await workspace.checkRejoin(three, wipe: false))
        #expect(try await workspace.beginRejoin(three).incarnation == Incarnation(3))
        #expect(incarnation("data") == 3 && incarnation("former-data") == 1)
    }

    /// Each message leads to a command that works. None says `restart`, because the node cannot start.
    @Test func aDiskWithoutIdentityIsReplaced() async throws {
        try await create()
        func loseIdentity(_ node: NodeID) throws {
            try FileManager.default.moveItem(
                atPath: workspace.dataDirectory(node) + "/identity", toPath: workspace.dataDirectory(node) + "/rest")
        }
        let first = try FileStore.bytes(workspace.dataDirectory(three) + "/identity")
        for incarnation in UInt32(2)...3 {
            try loseIdentity(three)
            let error = await #expect(throws: LaunchError.self) { try await workspace.checkRejoin(three, wipe: false) }
            let text = error?.description ?? ""
            #expect(text.contains("Add --wipe") && !text.contains("restart"), "\(text)")
            #expect(try await !workspace.checkRejoin(three, wipe: true))
            // The second time it is lost before the shards have the new replica.
            #expect(try await workspace.beginRejoin(three).incarnation == Incarnation(incarnation))
        }
        #expect(try FileStore.bytes(workspace.nodeDirectory(three) + "/former-data/rest") == first)
        for node in [NodeID(1), NodeID(2), three] { try loseIdentity(node) }
        let error = await #expect(throws: LaunchError.self) { try await workspace.checkRejoin(three, wipe: true) }
        #expect(error?.description.contains("'suanpan cluster purge --dir \(workspace.root)'") == true)
    }

    @Test func noCluster() async {
        let error = await #expect(throws: LaunchError.self) { try await workspace.purge() }
        #expect(error?.exitCode == 69)
        let call = await #expect(throws: LaunchError.self) { try await SupervisorClient(workspace).heal() }
        #expect(call?.description.hasPrefix("there is no cluster") == true)
    }
}
