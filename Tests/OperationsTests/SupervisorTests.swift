import Foundation
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanFaults
import SuanpanFiles
import SuanpanSupervisor
import SuanpanWorkspace
import Testing

/// The supervisor and its children.
@Suite(.serialized) struct SupervisorTests {
    private let cluster: StandInCluster
    private var workspace: Workspace { cluster.workspace }

    /// The path is too long for the name of a Unix socket.
    init() throws { cluster = try StandInCluster(name: String(repeating: "long", count: 40)) }

    @Test func childrenEndWithTheSupervisor() async throws {
        try await cluster.run(banksAuthorise: true) { supervisor in
            let children = try await supervisor.children()
            #expect(Set(children.map(\.name)) == ["node-1", "node-2", "node-3", "banks"])
            let error = await #expect(throws: Failure.self) { try await workspace.purge() }
            #expect(error?.code == .alreadyRunning)
            _ = try await supervisor.inject(.pause(.node(NodeID(2))))
            #expect(try await supervisor.stopAll() == [], "a paused node stops gracefully too")
            #expect(children.allSatisfy { kill($0.pid, 0) != 0 })
            try await supervisor.startAll()
            #expect(try cluster.running() == [1, 2, 3])
        }
        #expect(try workspace.supervision() == nil && !workspace.isRunning)
        try await workspace.purge()
        #expect(!FileManager.default.fileExists(atPath: workspace.root))
    }

    @Test func aNodeThatDoesNotStopIsKilled() async throws {
        try await cluster.run("case $3 in *node-2/*) trap '' TERM;; esac; echo '{\"stoppedBanks\":[]}'; exec sleep 60")
        {
            supervisor in
            try await waitUntil(for: .seconds(10)) { try cluster.process(2)?.report != nil }
            #expect(try await supervisor.stopAll() == [NodeID(2)])
        }
    }

    @Test func anotherCommandEndsTheSupervisor() async throws {
        let error = await #expect(throws: Failure.self) {
            try await cluster.run { _ in
                Task { try? await SupervisorClient(workspace).down() }
                try await Task.sleep(for: .seconds(60))
            }
        }
        #expect(error?.description.hasPrefix("another command has stopped") == true)
    }

    @Test func aChildReportsThatItIsReady() async throws {
        let script = """
            case $1 in console) echo '{"address":"http://here","stoppedBanks":[]}';; settle) echo why >&2; exit 3;; esac
            exec sleep 60
            """
        try await cluster.run(script) { supervisor in
            let first = try await supervisor.start(.console(port: 0))
            #expect(first.report?.address == "http://here")
            #expect(try await supervisor.start(.console(port: 0)).pid != first.pid && kill(first.pid, 0) != 0)
            try await supervisor.stop("console")
            try await supervisor.requireChildren(during: "a test")
            let broken = Child(name: "settler", arguments: ["settle"], reportsReady: true)
            let error = await #expect(throws: Failure.self) { try await supervisor.start(broken) }
            #expect(error?.description.contains(/exited with code 3 while starting.*\n    why$/) == true)
            await #expect(throws: Failure.self) { try await supervisor.requireChildren(during: "a test") }
        }
    }

    @Test func prometheusFindsTheNodes() async throws {
        struct Group: Decodable {
            var targets: [String]
            var labels: [String: String]
        }
        try await cluster.run { _ in }
        let file = try FileStore.bytes("\(workspace.root)/prometheus-targets.json")
        let groups = try JSONDecoder().decode([Group].self, from: Data(file))
        let state = try workspace.state()
        #expect(groups.map(\.targets) == state.nodes.map { ["127.0.0.1:\($0.admin)"] })
        let two = state.nodes[1]
        let labels = ["cluster": state.cluster, "node": "2", "city": two.city, "data_centre": two.dataCentre]
        #expect(groups.count == 3 && groups[1].labels == labels)
    }

    @Test func everyNodeThatEndsIsNamedWithItsLog() async throws {
        let script = "case $3 in *node-1/*) exec sleep 60;; *node-3/*) sleep 0.5;; esac; echo 'use --wipe' >&2; exit 78"
        try await cluster.run(script) { supervisor in
            let error = await #expect(throws: Failure.self) { try await supervisor.awaitLeaders() }
            let text = error?.description ?? ""
            #expect(text.contains("node 2 exited with code 78") && text.contains("node 3 exited with"), "\(text)")
            #expect(text.contains("    use --wipe") && error?.code == .configuration)
        }
    }

    @Test func waitingEndsWithWhatIsMissing() async throws {
        try await cluster.run { supervisor in
            let error = await #expect(throws: Failure.self) { try await supervisor.awaitLeaders(timeout: .zero) }
            let text = error?.description ?? ""
            #expect(text.contains("no leader for the directory and shards 1 2; node 1 is starting"), "\(text)")
        }
    }

    @Test func aRevokedNodeNeedsANewCertificate() async throws {
        try await workspace.create(StandInCluster.new())
        try await CertificateChanges(workspace.admin) { _ in }.revoke(["node-2"])
        // A real node refuses its certificate.
        try await cluster.run("case $3 in *node-2/*) exit 78;; esac; exec sleep 60") { supervisor in
            try await waitUntil(for: .seconds(10)) { try cluster.running() == [1, 3] }
            let renew = "suanpan admin certificates renew node-2"
            let error = await #expect(throws: Failure.self) {
                try await supervisor.restart([NodeID(1), NodeID(2)])
            }
            #expect(error?.code == .configuration && error?.description.contains("is revoked: '\(renew)'") == true)
            #expect(try cluster.running() == [1, 3], "no node stops while another one is missing")
            let health = try await supervisor.status().health.text(in: workspace)
            #expect(health.contains(renew + workspace.dirOption) && !health.contains("restart 2"), "\(health)")
        }
    }

    @Test func aNodeThatWasGivenUpDoesNotStartWithItsOldData() async throws {
        try await workspace.create(StandInCluster.new())
        try cluster.pretendBootstrapped()
        try workspace.update { $0.update(NodeID(2)) { $0.lostIncarnation = .first } }
        #expect(try workspace.admin.stoppedWithData() == [NodeID(1), NodeID(3)])
        try await cluster.run { supervisor in
            await #expect(throws: Failure.self) { try await supervisor.restart([NodeID(2)]) }
            await #expect(throws: Failure.self) { try await supervisor.start(.node(NodeID(2))) }
            let running = try cluster.running()
            #expect(running == [1, 3])
        }
    }

    @Test(.enabled(if: (try? CPULimits.check(cpus: 0.5)) != nil, "only root can limit the CPU"))
    func aNodeIsInItsControlGroup() async throws {
        let machine = try #require(CPUCgroups())
        let folder = "\(machine.top)/suanpan-\(getpid())"
        try await cluster.run(cpus: 0.5) { supervisor in
            func isLimited() throws -> Bool {
                let groups = FileStore.read("/proc/\(try cluster.process(1)?.pid ?? 0)/cgroup") ?? ""
                return groups.contains("/suanpan-\(getpid())/node-1\n")
            }
            #expect(try isLimited())
            #expect(try await supervisor.status().cpuLimit?.cpus == 0.5)
            try await supervisor.end(supervisor.inject(.kill(.node(NodeID(1)))))
            #expect(try isLimited())
            #expect(FileManager.default.fileExists(atPath: folder))
        }
        #expect(!FileManager.default.fileExists(atPath: folder))
    }
}
