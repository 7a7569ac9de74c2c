import Foundation
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanFaults
import SuanpanFiles
import SuanpanSupervisor
import SuanpanWire
import SuanpanWorkspace
import Testing

/// What faults do to processes, and that healing undoes it.
@Suite(.serialized) struct SupervisorFaultTests {
    private let cluster: StandInCluster
    private let one = Target.node(NodeID(1))
    private let two = Target.node(NodeID(2))
    private var workspace: Workspace { cluster.workspace }

    init() throws { cluster = try StandInCluster() }

    @Test func aNodeContinuesWhenNoFaultPausesItAnyMore() async throws {
        try await cluster.run { supervisor in
            let first = try await supervisor.inject(.pause(one))
            let second = try await supervisor.inject(.pause(.list([NodeID(1), NodeID(2)])))
            #expect(try await supervisor.status().nodes.map(\.state) == [.paused, .paused, .starting])
            try await supervisor.end(second)
            #expect(try cluster.process(1)?.isPaused == true && cluster.process(2)?.isPaused == false)
            try await supervisor.end(first)
            try await supervisor.end(first)
            #expect(try cluster.process(1)?.isPaused == false)
            let error = await #expect(throws: Failure.self) { try await supervisor.heal([first.number]) }
            #expect(error?.code == .usage)
        }
    }

    @Test func aNodeBesideALoadYieldsAlsoAfterItsRestart() async throws {
        try await cluster.run(yieldsToLoad: true) { supervisor in
            _ = try await supervisor.inject(.powerOff(two))
            try await supervisor.heal()
            for node: UInt32 in 1...3 {
                let pid = try #require(try cluster.process(node)).pid
                let yields = try await waitUntil(for: .seconds(60)) {
                    getpriority(Int32(PRIO_PROCESS.rawValue), id_t(pid)) > 0
                        && FileStore.read("/proc/\(pid)/autogroup")?.contains("nice 0") != true
                }
                #expect(yields, "node \(node)")
            }
        }
    }

    @Test func whatLostItsPowerStartsAnew() async throws {
        try await cluster.run { supervisor in
            let before = try #require(try cluster.process(2)).pid
            _ = try await supervisor.inject(.powerOff(two))
            #expect(try cluster.process(2)?.isPaused == true)
            try await supervisor.heal()
            #expect(try cluster.process(2)?.pid != before && cluster.running() == [1, 2, 3] && kill(before, 0) != 0)
        }
    }

    @Test func aFaultEndsInTimeWithoutItsCaller() async throws {
        try await cluster.run { supervisor in
            let fault = try await supervisor.inject(.kill(.all), for: .milliseconds(300))
            #expect(fault.until == WallTime(fault.since.rawValue + 300_000) && fault.applied >= fault.since)
            #expect(try await waitUntil(for: .seconds(10)) { try await supervisor.faults().isEmpty })
            #expect(try await waitUntil(for: .seconds(10)) { try cluster.running() == [1, 2, 3] })
        }
    }

    @Test func aManualCommandOverridesAFault() async throws {
        try await cluster.run { supervisor in
            let before = try cluster.process(1)?.pid
            _ = try await supervisor.inject(.powerOff(.list([NodeID(1), NodeID(2)])))
            #expect(try await supervisor.unpause([NodeID(1)]) == [NodeID(1)])
            #expect(try await supervisor.faults().map(\.holds) == [["node-2"]])
            try await supervisor.heal()
            #expect(try cluster.process(1)?.pid == before)
        }
    }

    @Test func aLostDiskIsFilledAgain() async throws {
        try await cluster.run { supervisor in
            try cluster.pretendBootstrapped()
            let wipe = try await supervisor.inject(.wipe(two))
            #expect(FileStore.names(workspace.dataDirectory(NodeID(2))) == nil)
            let error = await #expect(throws: Failure.self) { try await supervisor.inject(.wipe(one)) }
            #expect(error?.description.hasPrefix("payments would be lost") == true)
            try await supervisor.end(wipe)
            #expect(try cluster.running() == [1, 2, 3])
        }
    }

    @Test func banksAndTheCentralBankFailAndReturn() async throws {
        try await cluster.run("echo '{\"stoppedBanks\":[]}'; exec sleep 60", banksAuthorise: true) { supervisor in
            func running() async throws -> Set<String> {
                Set(try await supervisor.children().filter { $0.isRunning && $0.node == nil }.map(\.name))
            }
            try await supervisor.start(.banks(name: "bank-17"))
            _ = try await supervisor.inject(.bank(ParticipantID(17)))
            #expect(try await running() == ["banks"])
            _ = try await supervisor.inject(.bank(nil))
            _ = try await supervisor.inject(.centralBank)
            #expect(try await running() == [] && supervisor.isCentralBankDown)
            try await supervisor.heal()
            #expect(try await running() == ["banks", "bank-17"] && !supervisor.isCentralBankDown)
        }
    }

    @Test func nobodyTakesAClusterWhoseNodesAFaultWillStartAgain() async throws {
        try await cluster.run { supervisor in
            for duration in [Duration.seconds(600), nil] {
                let fault = try await supervisor.inject(.kill(.all), for: duration, endsWithCaller: duration == nil)
                let error = await #expect(throws: Failure.self) { try await workspace.purge() }
                #expect(error?.code == .alreadyRunning)
                try await supervisor.end(fault)
                #expect(try cluster.running() == [1, 2, 3])
            }
        }
    }

    @Test func aRestartDoesNotCountANodeThatAFaultStopsMeanwhile() async throws {
        try await cluster.run { supervisor in
            // The other nodes never catch up, so the restart waits.
            let (notes, sink) = AsyncStream.makeStream(of: String.self)
            async let started = SupervisorClient(workspace) { sink.yield($0) }.restart([NodeID(1)])
            for await _ in notes { break }
            _ = try await supervisor.inject(.kill(one))
            let nodes = try await started
            #expect(nodes.isEmpty)
        }
    }

    @Test func noFaultOutlivesItsSupervisor() async throws {
        let file = workspace.nodeFaultFile(NodeID(1))
        try await cluster.run { supervisor in
            _ = try await supervisor.inject(.partition(.around(two)))
            let faults = try JSONDecoder().decode(NodeFaults.self, from: Data(FileStore.bytes(file)))
            #expect(faults.links.map(\.peer) == [2])
            try FileManager.default.copyItem(atPath: file, toPath: file + ".kept")
        }
        #expect(FileStore.read(file) == nil)
        // A supervisor that is killed cannot remove the file.
        try FileManager.default.moveItem(atPath: file + ".kept", toPath: file)
        try await cluster.run { _ in #expect(FileStore.read(file) == nil) }
    }

    @Test func aFullDiskKeepsNeitherNodesNorData() async throws {
        try await cluster.run { supervisor in
            _ = try await supervisor.inject(.partition(.around(two)))
            // Where new files would be written first, there is something else: nothing can be written.
            for file in ["cluster.json", "node-1/faults.json"] {
                try FileManager.default.createDirectory(
                    atPath: "\(workspace.root)/\(file).\(getpid()).tmp", withIntermediateDirectories: false)
            }
            #expect(try await supervisor.stopAll() == [] && cluster.running() == [])
        }
        try await workspace.purge()
        #expect(!FileManager.default.fileExists(atPath: workspace.root))
    }
}
