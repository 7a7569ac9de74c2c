import ClearingModel
import Faults
import Foundation
import LocalCluster
import Testing

/// The launcher around a stand-in for the node: a shell script in place of the binary. Real nodes are in ClusterTests.
@Suite(.serialized) struct LauncherTests {
    private let temporary: TemporaryDirectory
    private let workspace: Workspace

    init() throws {
        temporary = try TemporaryDirectory()
        workspace = Workspace(path: temporary.path + "/cluster")
    }

    private func launcher(script: String = "exec sleep 60") -> Launcher {
        var launcher = Launcher(workspace: workspace) { path, topology, replica in
            try Data("\(topology.cluster) \(replica)".utf8).write(to: URL(fileURLWithPath: path + "/identity"))
        } progress: { _ in
        }
        launcher.binary = temporary.program("node.sh", "#!/bin/sh\n\(script)\n")
        launcher.startSeconds = 1
        launcher.stopSeconds = 2
        return launcher
    }

    private func request(banksAuthorise: Bool = false) throws -> Launcher.Request {
        try Launcher.Request(
            plan: TopologyPlan(nodes: 3, shards: 2, replicas: 3, sites: "3x1"), allowFaults: true, participants: 30,
            banksAuthorise: banksAuthorise)
    }

    private func mode(_ path: String) -> Int? {
        (try? FileManager.default.attributesOfItem(atPath: path))?[.posixPermissions] as? Int
    }

    @Test func aNewClusterIsWhole() throws {
        let launcher = launcher()
        try launcher.create(try request())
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
        #expect(temporary.read("cluster/node-2/data/identity") == "\(topology.cluster) 2.1")
        // A second one in the same place is refused.
        #expect(throws: LaunchError.self) { try launcher.create(try request()) }
        // A killed command, simulated banks and simulated wallets have left these files.
        temporary.write("cluster/faults.json.77.tmp", "{")
        temporary.write("cluster/agreements.csv", "")
        let payment = TransactionID(
            debtor: ParticipantID(17), instructing: ParticipantID(1), day: BusinessDay(20_780), sequence: 5)
        let code = IssuedCode(payment: payment, account: 9_001, acceptBy: 60_000)
        try workspace.remember("103740922185006364715298", code)
        #expect(try workspace.issuedCode("103740922185006364715298") == code)
        #expect(try workspace.issuedCode("103740922185006364715299") == nil)
        try launcher.purge()
        #expect(!FileManager.default.fileExists(atPath: workspace.root))
    }

    @Test func aNewClusterDoesNotTakeOldBooks() throws {
        try FileManager.default.createDirectory(atPath: workspace.root, withIntermediateDirectories: false)
        temporary.write("cluster/central-bank.json", "{}")
        let error = #expect(throws: LaunchError.self) { try launcher().create(try request()) }
        #expect(error?.description.contains("has 'central-bank.json' but no cluster.json") == true)
    }

    @Test func aClusterWithoutRoomForItsParticipantsIsNotMade() throws {
        let plan = try TopologyPlan(nodes: 3, shards: 256, replicas: 3)
        let request = try Launcher.Request(plan: plan, participants: 25_001)
        let error = #expect(throws: LaunchError.self) { try launcher().create(request) }
        #expect(error?.exitCode == 78 && error?.description.contains("room for 25000 participants") == true)
        #expect(!FileManager.default.fileExists(atPath: workspace.root))
    }

    @Test func aNodeThatCannotBeWrittenDownDoesNotGoOn() throws {
        let pids = temporary.path + "/pids"
        let launcher = launcher(script: "echo $$ >> \(pids); exec sleep 60")
        try launcher.create(try request())
        // Where the new state would be written first there is something else: it cannot be, as on a full disk.
        let obstacle = "\(workspace.stateFile).\(getpid()).tmp"
        try FileManager.default.createDirectory(atPath: obstacle, withIntermediateDirectories: false)
        #expect(throws: LaunchError.self) { try launcher.startNode(NodeID(1), foreground: false) }
        func running() -> Bool? {
            let text = (try? String(contentsOfFile: pids, encoding: .utf8)) ?? ""
            return text.split(separator: "\n").contains { kill(Int32($0) ?? 0, 0) == 0 } ? true : nil
        }
        #expect(Deadline(seconds: 1).await(running) == nil)
        try FileManager.default.removeItem(atPath: obstacle)
        try launcher.startNode(NodeID(1), foreground: false)
        #expect(try workspace.state().running.count == 1)
        #expect(try launcher.down())
    }

    /// The launcher was killed right after it had started the node.
    @Test func aNodeThatNobodyWroteDownIsFoundAgain() throws {
        let launcher = launcher(script: "while :; do sleep 0.1; done")
        try launcher.create(try request())
        try launcher.startNode(NodeID(2), foreground: false)
        let first = try #require(try workspace.state().node(NodeID(2))?.process)
        try workspace.update { state in state.update(NodeID(2)) { $0.process = nil } }
        try launcher.startNode(NodeID(2), foreground: false)
        #expect(try workspace.state().node(NodeID(2))?.process == first)
        #expect(try launcher.kill([NodeID(2)]) == [NodeID(2)])
        #expect(!first.isAlive)
    }

    @Test func nodesAreStartedSignalledAndStopped() throws {
        let launcher = launcher()
        try launcher.create(try request())
        try launcher.start(foreground: false)
        var state = try workspace.state()
        #expect(state.running.count == 3)
        #expect(throws: LaunchError.self) { try launcher.purge() }
        let two = NodeID(2)
        #expect(try launcher.pause([two]) == [two])
        let process = try #require(state.node(two)?.process)
        #expect(Deadline(seconds: 2).await { process.isPaused ? true : nil } == true)
        #expect(try launcher.unpause([two]) == [two])
        #expect(try launcher.kill([two]) == [two])
        #expect(!process.isAlive)
        #expect(try launcher.kill([two]) == [])
        #expect(try Target.all.nodes(state: state, topology: try workspace.topology()).count == 3)
        #expect(try launcher.down())
        state = try workspace.state()
        #expect(state.running.isEmpty && state.nodes.allSatisfy { $0.process == nil })
        #expect(try !launcher.down())
    }

    @Test func prometheusFindsTheNodes() throws {
        struct Group: Decodable {
            var targets: [String]
            var labels: [String: String]
        }
        let launcher = launcher()
        try launcher.create(try request())
        try launcher.start(foreground: false)
        let text = try #require(temporary.read("cluster/prometheus-targets.json"))
        let groups = try JSONDecoder().decode([Group].self, from: Data(text.utf8))
        let state = try workspace.state()
        #expect(groups.map(\.targets) == state.nodes.map { ["127.0.0.1:\($0.admin)"] })
        let two = state.nodes[1]
        let labels = ["cluster": state.cluster, "node": "2", "city": two.city, "data_centre": two.dataCentre]
        #expect(groups.count == 3 && groups[1].labels == labels)
        #expect(try launcher.down())
        try launcher.purge()
        #expect(!FileManager.default.fileExists(atPath: workspace.root))
    }

    /// A killed node may still write to its disk after its main thread has ended. Until then it keeps its lock.
    @Test func aNodeRunsUntilItsLastThreadHasEnded() throws {
        let launcher = launcher(
            script: """
                case $(uname -m) in aarch64) exit=93;; *) exit=60;; esac
                exec perl -e "use threads; threads->create(sub { sleep 60 }); syscall($exit, 0)"
                """)
        try launcher.create(try request())
        try launcher.startNode(NodeID(1), foreground: false)
        let process = try #require(try workspace.state().node(NodeID(1))?.process)
        let hasNoMainThread = Deadline(seconds: 10).await {
            FileStore.read("/proc/\(process.pid)/stat")?.contains(") Z ") == true ? true : nil
        }
        #expect(hasNoMainThread == true)
        #expect(process.isAlive)
        #expect(try launcher.kill([NodeID(1)]) == [NodeID(1)])
        #expect(!process.isAlive)
    }

    @Test func anInterruptedRestartSaysHowToContinue() throws {
        var launcher = launcher()
        try launcher.create(try request())
        try launcher.start(foreground: false)
        _ = try launcher.kill([NodeID(2), NodeID(3)])
        var notes: [String] = []
        launcher.progress = { notes.append($0) }
        launcher.shouldStop = { true }
        let error = #expect(throws: LaunchError.self) { try launcher.restart([NodeID(1), NodeID(2), NodeID(3)]) }
        #expect(error?.exitCode == 130)
        #expect(try workspace.state().running.map(\.id) == [1, 2])
        let last = try #require(notes.last)
        #expect(last.hasPrefix("stopped: node 3\nstarted: node 2\nnot restarted yet: node 1\n"), "\(last)")
        #expect(last.hasSuffix("suanpan cluster restart 3,1 --dir \(workspace.root)"), "\(last)")
        launcher.shouldStop = { false }
        _ = try launcher.down()
    }

    @Test func aRestartEndsWhenAnotherCommandStopsTheCluster() throws {
        var launcher = launcher()
        try launcher.create(try request())
        try launcher.start(foreground: false)
        _ = try launcher.kill([NodeID(2), NodeID(3)])
        let other = launcher
        // This happens while the restart waits for node 2.
        launcher.shouldStop = {
            _ = try? other.down()
            return false
        }
        let error = #expect(throws: LaunchError.self) { try launcher.restart([NodeID(1), NodeID(2), NodeID(3)]) }
        #expect(error?.exitCode == 69 && error?.description.contains("does not run") == true)
        #expect(try workspace.state().nodes.allSatisfy { $0.process == nil })
        // Newer commands start nodes again.
        try other.start(foreground: false)
        #expect(try workspace.state().running.count == 3)
        _ = try other.down()
    }

    @Test func aLauncherDoesNotStartWhatWasRequestedBeforeAStop() throws {
        let launcher = launcher()
        try launcher.create(try request())
        try giveClusterToAnotherLauncher()
        #expect(throws: LaunchError.self) { try launcher.restart([NodeID(1)]) }
        #expect(try !launcher.down())
        try workspace.update { $0.launcher = ProcessIdentity.current }
        var ended: Set<ClusterProgram> = []
        #expect(try launcher.superviseOnce(ended: &ended).map(\.program) == [.node(NodeID(1))])
        #expect(try workspace.state().running.isEmpty)
    }

    @Test func aRequestIsOnlyForTheLauncherOfItsTime() throws {
        let launcher = launcher()
        try launcher.create(try request())
        try giveClusterToAnotherLauncher()
        #expect(throws: LaunchError.self) { try launcher.restart([NodeID(1)]) }
        // An older launcher neither starts the node nor removes the request.
        var ended: Set<ClusterProgram> = []
        #expect(try launcher.superviseOnce(ended: &ended).isEmpty)
        #expect(try workspace.state().running.isEmpty)
        #expect(FileStore.names(workspace.root + "/requests")?.count == 1)
        // A newer launcher does not start a node because of that request.
        try launcher.claim()
        try launcher.start(foreground: true)
        _ = try launcher.kill([NodeID(1)])
        _ = try launcher.superviseOnce(ended: &ended)
        #expect(try workspace.state().running.map(\.id) == [2, 3])
        _ = try launcher.down()
    }

    @Test func aStopThatEndsLateLeavesANewerLauncherAlone() throws {
        var launcher = launcher(script: "trap '' TERM; echo ready; exec sleep 60")
        try launcher.create(try request())
        try launcher.startNode(NodeID(1), foreground: false)
        #expect(Deadline(seconds: 10).await { workspace.logTail(NodeID(1)).isEmpty ? nil : true } == true)
        let other = launcher
        // This happens while the stop waits for node 1.
        launcher.shouldStop = {
            _ = try? other.kill([NodeID(1)])
            try? giveClusterToAnotherLauncher()
            return false
        }
        #expect(try launcher.down())
        #expect(try workspace.state().launcher?.pid == getppid())
    }

    @Test func anOlderCommandStopsNoNodeOfANewerStart() throws {
        let launcher = launcher()
        try launcher.create(try request())
        let older = try launcher.untilStopped()
        _ = try launcher.down()
        try launcher.start(foreground: false)
        try giveClusterToAnotherLauncher()
        #expect(throws: LaunchError.self) { try older.stop([NodeID(1)]) }
        #expect(throws: LaunchError.self) { try older.drain { true } }
        #expect(try workspace.state().running.count == 3)
        #expect(try launcher.drain(onlyOwn: false) { false }.isEmpty)
        #expect(try workspace.state().running.isEmpty)
        #expect(throws: LaunchError.self) { try older.purge(onlyOwn: true) }
        #expect(workspace.hasCluster)
    }

    @Test func aNewStartAfterAKillEndsTheRightsOfOlderCommands() throws {
        let launcher = launcher()
        try launcher.create(try request())
        let older = try launcher.untilStopped()
        try launcher.claim()
        #expect(throws: LaunchError.self) { try older.startNode(NodeID(1), foreground: false) }
        // This process starts the cluster without a claim, as 'cluster restart' does.
        try workspace.update { $0.owner = ProcessIdentity(pid: getppid()) }
        try launcher.startNode(NodeID(1), foreground: false)
        #expect(try workspace.state().owner == nil)
        _ = try launcher.down()
    }

    /// Leaves the state as `cluster up` does in another process. That launcher does not look for requests.
    private func giveClusterToAnotherLauncher() throws {
        let other = try #require(ProcessIdentity(pid: getppid()))
        try workspace.update { state in (state.owner, state.launcher) = (other, other) }
    }

    @Test func aNodeWithoutADiskKeepsNoOtherDown() throws {
        // The third argument is the node's file.
        let launcher = launcher(script: "case $3 in *node-1/*) exit 78;; esac; exec sleep 60")
        try launcher.create(try request())
        try launcher.startNode(NodeID(3), foreground: false)
        let third = try workspace.state().node(NodeID(3))?.process
        try FileManager.default.removeItem(atPath: workspace.dataDirectory(NodeID(1)))
        let error = #expect(throws: LaunchError.self) { try launcher.restart([NodeID(1), NodeID(2), NodeID(3)]) }
        let text = error?.description ?? ""
        let rejoin = "suanpan cluster rejoin 1 --dir \(workspace.root)"
        #expect(error?.exitCode == 78 && text.contains("because its disk was lost: '\(rejoin)'"), "\(text)")
        #expect(try workspace.state().running.map(\.id) == [2, 3])
        #expect(try workspace.state().node(NodeID(3))?.process == third, "no running node stops now")
        let health = try workspace.status(workspace.topology()).health.text(in: workspace)
        #expect(health.contains("node 1 is stopped, and its disk was lost:") && health.contains(rejoin), "\(health)")
        _ = try launcher.down()
    }

    @Test func aRevokedNodeNeedsANewCertificate() throws {
        // The third argument is the node's file. A real node refuses its certificate.
        let launcher = launcher(script: "case $3 in *node-2/*) exit 78;; esac; exec sleep 60")
        try launcher.create(try request())
        try launcher.revokeCertificates(["node-2"])
        try launcher.startNode(NodeID(1), foreground: false)
        let renew = "suanpan cluster certificates --renew node-2 --dir \(workspace.root)"
        let error = #expect(throws: LaunchError.self) { try launcher.restart([NodeID(2)]) }
        #expect(error?.exitCode == 78 && error?.description.contains("is revoked: '\(renew)'") == true)
        let health = try workspace.status(workspace.topology()).health.text(in: workspace)
        #expect(health.contains(renew) && !health.contains("restart 2"), "\(health)")
        _ = try launcher.down()
    }

    @Test func anInterruptedStopSaysHowToContinue() throws {
        var launcher = launcher(script: "trap '' TERM; echo ready; while :; do sleep 0.1; done")
        try launcher.create(try request())
        try launcher.startNode(NodeID(2), foreground: false)
        #expect(Deadline(seconds: 10).await { workspace.logTail(NodeID(2)).isEmpty ? nil : true } == true)
        var notes: [String] = []
        launcher.progress = { notes.append($0) }
        launcher.shouldStop = { true }
        let error = #expect(throws: LaunchError.self) { try launcher.down() }
        #expect(error?.exitCode == 130)
        let last = try #require(notes.last)
        #expect(last.contains("stopped: nodes 1, 3\nstill stopping: node 2\n"), "\(last)")
        #expect(last.hasSuffix("suanpan cluster down --dir \(workspace.root)"), "\(last)")
        #expect(try launcher.kill([NodeID(2)]) == [NodeID(2)])
    }

    /// The launcher was killed while it made the cluster: a copy of its files shows what is there at that moment.
    @Test func aClusterThatIsHalfMadeCanBeMadeAgainAndPurged() throws {
        let (root, copy) = (workspace.root, temporary.path + "/copy")
        let dying = Launcher(workspace: workspace) { _, _, _ in
            if !FileManager.default.fileExists(atPath: copy) {
                try FileManager.default.copyItem(atPath: root, toPath: copy)
            }
        } progress: { _ in
        }
        try dying.create(try request())
        try dying.purge()
        let again = launcher()
        try FileManager.default.copyItem(atPath: copy, toPath: root)
        try again.purge()
        #expect(!FileManager.default.fileExists(atPath: root))
        try FileManager.default.copyItem(atPath: copy, toPath: root)
        try again.create(try request())
        #expect(try workspace.state().nodes.count == 3)
    }

    @Test func aStrangerWithAnOldNumberIsNeverSignalled() throws {
        let launcher = launcher()
        try launcher.create(try request())
        var stranger = try #require(ProcessIdentity.current)
        // This very process, but with another start time: as if the number had been used again.
        stranger.startTime += 1
        try workspace.update { state in state.update(NodeID(1)) { $0.process = stranger } }
        #expect(try launcher.kill([NodeID(1)]) == [])
        #expect(try workspace.state().running.isEmpty)
    }

    /// A command was killed after it had started the process, and before it could save the number.
    @Test func aProcessThatIsMissingInTheStateStopsToo() throws {
        let launcher = launcher(script: "while :; do sleep 0.02; done")
        try launcher.create(try request())
        try launcher.startNode(NodeID(1), foreground: false)
        let process = try #require(try workspace.state().node(NodeID(1))?.process)
        try workspace.update { state in state.update(NodeID(1)) { $0.process = nil } }
        #expect(throws: LaunchError.self) { try launcher.purge() }
        #expect(try launcher.down())
        #expect(!process.isAlive)
    }

    @Test func aNodeThatEndsIsReportedWithItsLog() throws {
        let launcher = launcher(script: "echo 'data directory is empty: use cluster rejoin'; exit 78")
        try launcher.create(try request())
        do {
            try launcher.start(foreground: false)
            try launcher.awaitLeaders()
            Issue.record("a dead node was not noticed")
        } catch {
            #expect(error.description.contains("exited with code 78"))
            #expect(error.description.contains("use cluster rejoin"))
            #expect(error.exitCode == 78)
        }
        _ = try launcher.down()
    }

    @Test func everyNodeThatEndsIsNamed() throws {
        // The third argument is the node's file.
        let launcher = launcher(
            script: "case $3 in *node-1/*) exec sleep 60;; *node-3/*) sleep 0.5;; esac; sleep 0.1; exit 78")
        try launcher.create(try request())
        try launcher.start(foreground: false)
        let error = #expect(throws: LaunchError.self) { try launcher.awaitLeaders() }
        let text = error?.description ?? ""
        #expect(text.contains("node 2 exited with code 78") && text.contains("node 3 exited with code 78"), "\(text)")
        #expect(error?.exitCode == 78)
        _ = try launcher.down()
    }

    @Test func waitingEndsWithWhatIsMissing() throws {
        let launcher = launcher()
        try launcher.create(try request())
        try launcher.start(foreground: false)
        do {
            try launcher.awaitLeaders()
            Issue.record("nobody leads, but the wait ended well")
        } catch {
            #expect(error.description.contains("no leader for the directory and shards 1 2"))
            #expect(error.description.contains("node 1 is starting"))
        }
        _ = try launcher.down()
    }

    @Test func aNewDiskIsANewIncarnation() throws {
        let launcher = launcher()
        try launcher.create(try request())
        let three = NodeID(3)
        let data = workspace.dataDirectory(three)
        #expect(throws: LaunchError.self) { try launcher.checkRejoin(three, wipe: false) }
        #expect(throws: LaunchError.self) { try launcher.checkRejoin(NodeID(9), wipe: true) }
        #expect(try !launcher.checkRejoin(three, wipe: true))
        #expect(temporary.read("cluster/node-3/data/identity")?.hasSuffix(" 3.1") == true)
        #expect(try launcher.beginRejoin(three).incarnation == Incarnation(2))
        #expect(temporary.read("cluster/node-3/data/identity")?.hasSuffix(" 3.2") == true)
        // What the node had before is kept until every shard has the new replica.
        #expect(temporary.read("cluster/node-3/former-data/identity")?.hasSuffix(" 3.1") == true)
        // Interrupted here, the next attempt continues with the same disk.
        #expect(try launcher.checkRejoin(three, wipe: false))
        #expect(try launcher.beginRejoin(three).incarnation == Incarnation(2))
        // Lost again meanwhile: its number has been used.
        try FileManager.default.removeItem(atPath: data)
        #expect(try !launcher.checkRejoin(three, wipe: false))
        #expect(try launcher.beginRejoin(three).incarnation == Incarnation(3))
        try launcher.endRejoin(three)
        #expect(temporary.read("cluster/node-3/former-data/identity") == nil)
        #expect(throws: LaunchError.self) { try launcher.checkRejoin(three, wipe: false) }
    }

    @Test func aRejoinThatWasInterruptedWhileItFormattedTakesANewNumber() throws {
        var launcher = launcher()
        try launcher.create(try request())
        struct Full: Error {}
        let full = Launcher(workspace: workspace) { path, _, _ in
            try Data("half".utf8).write(to: URL(fileURLWithPath: path + "/identity"))
            throw Full()
        } progress: { _ in
        }
        #expect(throws: LaunchError.self) { try full.beginRejoin(NodeID(3)) }
        launcher.startSeconds = 1
        #expect(try launcher.checkRejoin(NodeID(3), wipe: false))
        #expect(try launcher.beginRejoin(NodeID(3)).incarnation == Incarnation(3))
        #expect(temporary.read("cluster/node-3/data/identity")?.hasSuffix(" 3.3") == true)
        #expect(temporary.read("cluster/node-3/former-data/identity")?.hasSuffix(" 3.1") == true)
    }

    /// Each message leads to a command that works. None says `restart`, because the node cannot start.
    @Test func aDiskWithoutIdentityIsReplaced() throws {
        let launcher = launcher()
        try launcher.create(try request())
        let three = NodeID(3)
        func loseIdentity(_ node: NodeID) throws {
            try FileManager.default.moveItem(
                atPath: workspace.dataDirectory(node) + "/identity", toPath: workspace.dataDirectory(node) + "/rest")
        }
        for incarnation in UInt32(2)...3 {
            try loseIdentity(three)
            let error = #expect(throws: LaunchError.self) { try launcher.checkRejoin(three, wipe: false) }
            let text = error?.description ?? ""
            #expect(text.contains("Add --wipe") && !text.contains("restart"), "\(text)")
            #expect(try !launcher.checkRejoin(three, wipe: true))
            // The second time it is lost before the shards have the new replica.
            #expect(try launcher.beginRejoin(three).incarnation == Incarnation(incarnation))
        }
        #expect(temporary.read("cluster/node-3/former-data/rest")?.hasSuffix(" 3.1") == true)
        for node in [NodeID(1), NodeID(2), three] { try loseIdentity(node) }
        let error = #expect(throws: LaunchError.self) { try launcher.checkRejoin(three, wipe: true) }
        #expect(error?.description.contains("'suanpan cluster purge --dir \(workspace.root)'") == true)
    }

    @Test func aNodeThatWasGivenUpDoesNotStartWithItsOldData() throws {
        let launcher = launcher()
        try launcher.create(try request())
        #expect(try launcher.stoppedWithData() == [NodeID(1), NodeID(2), NodeID(3)])
        try launcher.markLost([NodeID(2)])
        #expect(try launcher.stoppedWithData() == [NodeID(1), NodeID(3)])
        #expect(throws: LaunchError.self) { try launcher.startNode(NodeID(2), foreground: false) }
        try launcher.start(foreground: false)
        #expect(try workspace.state().running.map(\.nodeID) == [NodeID(1), NodeID(3)])
        _ = try launcher.down()
    }

    @Test func theLauncherInTheForegroundSeesItsChildren() throws {
        let launcher = launcher()
        try launcher.create(try request())
        try launcher.start(foreground: true)
        var ended: Set<ClusterProgram> = []
        #expect(try launcher.superviseOnce(ended: &ended).isEmpty)
        _ = try launcher.kill([NodeID(1)])
        let news = try launcher.superviseOnce(ended: &ended)
        #expect(news.map(\.program) == [.node(NodeID(1))])
        #expect(try launcher.superviseOnce(ended: &ended).isEmpty)
        _ = try launcher.down()
    }

    @Test func theBanksRunAsLongAsANode() throws {
        let launcher = launcher()
        try launcher.create(try request(banksAuthorise: true))
        try launcher.start(foreground: true)
        let first = try #require(try workspace.state().banks?.process)
        #expect(temporary.read("cluster/banks.log") != nil)
        _ = try launcher.kill([NodeID(1), NodeID(2)])
        #expect(first.isAlive)
        _ = try launcher.kill([NodeID(3)])
        #expect(!first.isAlive)
        #expect(try workspace.state().banks?.process == nil)

        // The nodes start, but these ones never respond.
        #expect(throws: LaunchError.self) { try launcher.restart([NodeID(1)]) }
        let second = try #require(try workspace.state().banks?.process)
        #expect(second != first && second.isAlive)
        #expect(try launcher.down())
        #expect(!second.isAlive)
        try launcher.purge()
        #expect(!FileManager.default.fileExists(atPath: workspace.root))
    }

    @Test func banksThatEndAreReportedAndStayAway() throws {
        let launcher = launcher()
        try launcher.create(try request(banksAuthorise: true))
        try launcher.start(foreground: true)
        var ended: Set<ClusterProgram> = []
        try workspace.update { $0.banks?.authorising = 30 }
        #expect(try launcher.killBanks())
        #expect(try workspace.status(try workspace.topology()).banks?.authorising == 0)
        let news = try launcher.superviseOnce(ended: &ended)
        #expect(news.map(\.program) == [.banks])
        #expect(try workspace.state().running.count == 3)
        _ = try launcher.kill([NodeID(1)])
        #expect(throws: LaunchError.self) { try launcher.restart([NodeID(1)]) }
        #expect(try workspace.state().banks?.isRunning == false)
        // They start, but these ones never respond.
        #expect(throws: LaunchError.self) { try launcher.restartBanks() }
        #expect(try workspace.state().banks?.isRunning == true)
        _ = try launcher.drain { true }
        #expect(try workspace.state().banks?.isRunning == false)
    }

    @Test func aClusterWithoutBanks() throws {
        let launcher = launcher()
        try launcher.create(try request())
        try launcher.start(foreground: false)
        #expect(try workspace.state().banks == nil)
        #expect(try !launcher.killBanks())
        #expect(throws: LaunchError.self) { try launcher.restartBanks() }
        _ = try launcher.down()
    }

    @Test func noCluster() {
        #expect(throws: LaunchError.self) { try workspace.state() }
        do {
            _ = try workspace.state()
        } catch {
            #expect(error.exitCode == 69)
        }
    }
}
