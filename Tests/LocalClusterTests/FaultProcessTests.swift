import ClearingModel
import Faults
import Foundation
import LocalCluster
import Testing
import Wire

/// Faults that begin and end, also when a command is killed in between. Shell scripts stand in for the nodes.
@Suite(.serialized) struct FaultProcessTests {
    private let temporary: TemporaryDirectory
    private let workspace: Workspace
    private let one = NodeID(1)
    private let two = NodeID(2)
    private let three = NodeID(3)

    init() throws {
        temporary = try TemporaryDirectory()
        workspace = Workspace(path: temporary.path + "/cluster")
    }

    /// The launcher of a new cluster with three nodes. They do not run yet.
    ///
    /// - Parameter node: what a node does, in the language of the shell.
    private func cluster(_ node: String = "exec sleep 60") throws -> Launcher {
        var launcher = Launcher(workspace: workspace) { path, cluster, replica in
            try Data("\(cluster) \(replica)".utf8).write(to: URL(fileURLWithPath: path + "/identity"))
        } progress: { _ in
        }
        let script = """
            #!/bin/sh
            echo "$$ $@" >> \(temporary.path)/started
            \(node)

            """
        launcher.binary = temporary.program("node.sh", script)
        launcher.stopSeconds = 2
        let plan = try TopologyPlan(nodes: 3, shards: 2, replicas: 3)
        try launcher.create(try Launcher.Request(plan: plan, allowFaults: true, participants: 30))
        return launcher
    }

    private func process(of node: NodeID) throws -> ProcessIdentity {
        try #require(try workspace.state().node(node)?.process)
    }

    private func running() throws -> [UInt32] { try workspace.state().running.map(\.id) }

    @Test func aNodeContinuesWhenNoFaultPausesItAnyMore() throws {
        let launcher = try cluster()
        try launcher.start(foreground: false)
        let process = try process(of: two)
        let first = try launcher.begin(.pause(.node(two)))
        let second = try launcher.begin(.pause(.all))
        #expect(first.number == 1 && second.number == 2 && second.nodes == [1, 2, 3])
        #expect(try workspace.activeFaults().map(\.text) == ["pause of node 2", "pause of nodes 1, 2, 3"])
        try launcher.end(first)
        #expect(process.isPaused)
        try launcher.end(second)
        // Somebody else may have ended it before.
        try launcher.end(second)
        #expect(Deadline(seconds: 2).await { process.isPaused ? nil : true } == true)
        #expect(process.isAlive)
        #expect(try workspace.activeFaults().isEmpty)
        _ = try launcher.down()
    }

    @Test func whatLostItsPowerStartsAnew() throws {
        let launcher = try cluster()
        try launcher.start(foreground: false)
        let before = try [one, two, three].map { try process(of: $0) }
        let kill = try launcher.begin(.kill(.node(two)))
        #expect(!before[1].isAlive)
        let powerOff = try launcher.begin(.powerOff(.all))
        #expect(before[0].isPaused && before[2].isPaused)
        try launcher.end(kill)
        #expect(try running() == [1, 3], "node 2 has no power")
        try launcher.end(powerOff)
        #expect(try running() == [1, 2, 3])
        #expect(before.allSatisfy { !$0.isAlive })

        // A cluster that stops forgets its faults.
        _ = try launcher.begin(.kill(.node(one)))
        _ = try launcher.begin(.pause(.node(two)))
        #expect(try launcher.down())
        #expect(try workspace.activeFaults().isEmpty)
        #expect(try running().isEmpty)
        #expect(throws: LaunchError.self) { try launcher.begin(.kill(.node(one))) }
    }

    @Test func aManualCommandOverridesAFault() throws {
        let launcher = try cluster()
        try launcher.start(foreground: false)
        _ = try launcher.begin(.kill(.list([two, three])))
        // A restart that is a fault itself leaves these nodes alone.
        try launcher.restart([two])
        #expect(try running() == [1])
        try launcher.takeFromFaults([two])
        #expect(try launcher.heal().map(\.text) == ["kill of nodes 2, 3"])
        #expect(try running() == [1, 3])
        #expect(throws: LaunchError.self) { try launcher.heal([1]) }
        _ = try launcher.down()
    }

    @Test func aRestartThatHasEndedLeavesNoProcess() throws {
        let launcher = try cluster(
            """
            [ $1 = cluster ] || exec sleep 60
            until [ -e \(temporary.path)/end ]; do sleep 0.02; done
            """)
        try launcher.start(foreground: false)
        _ = try launcher.begin(.restart(.node(two)))
        temporary.write("end", "")
        let command = Deadline(seconds: 5).await {
            temporary.read("started")?.split(separator: "\n").first { $0.contains("cluster restart 2") }
        }
        let pid = try #require(command?.split(separator: " ").first.flatMap { Int32($0) })
        let isGone = Deadline(seconds: 5).await { () -> Bool? in
            _ = try? workspace.activeFaults()
            return kill(pid, 0) != 0 ? true : nil
        }
        #expect(isGone == true)
        _ = try launcher.down()
    }

    @Test func aLostDiskIsFilledAgain() throws {
        let launcher = try cluster()
        try launcher.start(foreground: false)
        let error = #expect(throws: LaunchError.self) { try launcher.begin(.wipe(.list([one, two]))) }
        #expect(error?.description.contains("payments would be lost") == true)
        #expect(try running() == [1, 2, 3])
        let wipe = try launcher.begin(.wipe(.node(three)))
        #expect(try running() == [1, 2])
        #expect(try workspace.status(try workspace.topology()).nodes[2].disk?.why == "its disk was lost")
        try launcher.end(wipe)
        let command = "cluster rejoin 3 --dir \(workspace.root)"
        let isCalled = Deadline(seconds: 5).await { temporary.read("started")?.contains(command) == true ? true : nil }
        #expect(isCalled == true)
        // The command would start a node after the others have stopped.
        let line = temporary.read("started")?.split(separator: "\n").first { $0.contains(command) }
        let pid = try #require(line?.split(separator: " ").first.flatMap { Int32($0) })
        #expect(ProcessIdentity(pid: pid) != nil)
        _ = try launcher.down()
        #expect(ProcessIdentity(pid: pid) == nil)
    }

    /// The command that ended the fault was killed after it had written the node's file, and before it signalled the
    /// node.
    @Test func aNodeIsSignalledOfTheEndAfterAKilledCommand() throws {
        let signalled = "\(temporary.path)/signalled"
        let launcher = try cluster("trap 'echo signalled >> \(signalled)' USR1; while :; do sleep 0.02; done")
        try launcher.startNode(one, foreground: false)
        let fault = try launcher.begin(.clock(.node(one), milliseconds: 5))
        let list = try #require(temporary.read("cluster/faults.json"))
        try launcher.end(fault)
        temporary.write("cluster/faults.json", list)
        // The last signal may still be on its way.
        Deadline.pause(milliseconds: 200)
        try FileManager.default.removeItem(atPath: signalled)
        #expect(try launcher.heal().map(\.number) == [fault.number])
        #expect(temporary.read("signalled") != nil)
        _ = try launcher.down()
    }

    /// The files as they are after a command was killed at each step. `heal` finishes its work.
    @Test func everyStepCanBeCutShort() throws {
        let launcher = try cluster()
        // One paused node is enough for a cluster that runs, and nobody waits for its response.
        try launcher.startNode(one, foreground: false)
        _ = try launcher.pause([one])
        let fault = try launcher.begin(.partition(.around(.node(two))))
        let files = ["faults.json", "node-1/faults.json", "node-2/faults.json", "node-3/faults.json"]
        let begun = try files.map { try #require(temporary.read("cluster/\($0)")) }
        #expect(try fileFaults(of: two).links.map(\.peer) == [1, 3])
        try launcher.end(fault)
        #expect(try fileFaults(of: two).links.isEmpty)

        // At the beginning the list comes first, and at the end it comes last. In between, some nodes have the fault.
        for written in 1...files.count {
            for (file, text) in zip(files, begun).prefix(written) { temporary.write("cluster/\(file)", text) }
            #expect(try workspace.activeFaults().map(\.number) == [fault.number])
            #expect(try launcher.heal().map(\.number) == [fault.number])
            #expect(try workspace.activeFaults().isEmpty)
            for node in [one, two, three] { #expect(try fileFaults(of: node).links.isEmpty) }
        }
        _ = try launcher.down()
    }

    @Test func aFullDiskKeepsNeitherNodesNorData() throws {
        var launcher = try cluster()
        try launcher.startNode(one, foreground: false)
        _ = try launcher.pause([one])
        _ = try launcher.begin(.partition(.around(.node(two))))
        // Where new files would be written first, there is something else: nothing can be written, as on a full disk.
        for file in ["cluster.json", "node-1/faults.json"] {
            try FileManager.default.createDirectory(
                atPath: "\(workspace.root)/\(file).\(getpid()).tmp", withIntermediateDirectories: false)
        }
        var notes: [String] = []
        launcher.progress = { notes.append($0) }
        #expect(try launcher.down())
        #expect(try running().isEmpty)
        #expect(notes.count == 2 && notes.allSatisfy { $0.hasPrefix("cannot create ") }, "\(notes)")
        try launcher.purge()
        #expect(!FileManager.default.fileExists(atPath: workspace.root))
    }

    private func fileFaults(of node: NodeID) throws -> NodeFaults {
        let file = URL(fileURLWithPath: workspace.nodeFaultFile(node))
        return try JSONDecoder().decode(NodeFaults.self, from: Data(contentsOf: file))
    }
}
