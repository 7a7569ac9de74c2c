import ServiceLifecycleTestKit
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanRunner
import SuanpanScenarios
import SuanpanVerdicts
import Testing

/// Whole runs in one process, with the real drivers of the faults.
struct WholeRunTests {
    private static let twoKills = "{at: 2s, kill: 1, for: 3s}, {after: 1, kill: 2, for: 1s}"
    private static let allCalls = [
        "start banks", "start payer", "start load", "begin payer", "begin banks", "inject kill of node 1",
        "end kill of node 1", "inject kill of node 2", "end kill of node 2", "end banks", "end payer", "finish load",
        "check banks", "check payer", "stop payer", "stop banks", "stop nodes", "audit banks", "audit payer",
        "audit nodes",
    ]

    private let cluster: FakeCluster
    private let payer: FakeWorkload

    init() throws {
        cluster = try FakeCluster()
        payer = FakeWorkload("payer", cluster)
    }

    private func run(_ faults: String) async throws -> RunRecord {
        let text = "version: 1\nname: fake\nload: {rate: 300, steady: 1s}\nfaults: [\(faults)]"
        var experiment = Experiment(try ScenarioFile.read(text, file: "fake.yaml"), on: cluster)
        experiment.journal = "/nonexistent/journal"
        return try await experiment.run(
            cluster, beside: Workloads([FakeWorkload("banks", cluster), payer], pacer: payer))
    }

    private func times(_ run: RunRecord) -> [[Double?]] { run.faults.map { [$0.begin, $0.end, $0.caughtUp] } }

    @Test func stepsAndWorkloadsKeepTheirOrder() async throws {
        let run = try await run(Self.twoKills)
        #expect(cluster.calls == Self.allCalls)
        #expect(times(run) == [[2, 5, 5.5], [5.6, 6.6, 7.1]])
        #expect(run.withoutQuorum.isEmpty && run.lastingOutage == nil && run.unchecked == [] && !run.interrupted)
        #expect(run.nodeSpans.filter { $0.of == 1 }.map(\.value) == ["up", "down", "catching up", "up"])
    }

    @Test func overlappingFaultsExcludeOnlyTheirCommonTime() async throws {
        let run = try await run("{at: 2s, kill: 1, for: 3s}, {at: 3s, power-off: 2, for: 4s}")
        #expect(times(run) == [[2, 5, 5.5], [3, 7, 7.5]])
        #expect(run.withoutQuorum.map { [$0.begin, $0.end] } == [[3, 5], [3, 5], [3, 5]])
        #expect(run.lastingOutage == nil && cluster.faults.isEmpty)
    }

    @Test func aRefusedFaultIsRecordedAndTheNextOneBegins() async throws {
        cluster.onCall = { if $0 == "inject kill of node 1" { throw Failure(.experiment, "no such process") } }
        let run = try await run(Self.twoKills)
        #expect(run.faults.map(\.failure) == ["no such process", nil])
        #expect(times(run) == [[2, nil, nil], [2, 3, 3.5]])
    }

    @Test func aFaultThatDoesNotEndStopsItsSuccessorsAndIsHealed() async throws {
        cluster.onCall = { if $0 == "end kill of node 1" { throw Failure(.experiment, "no reply") } }
        let run = try await run(Self.twoKills)
        #expect(run.faults.map(\.failure) == [nil, "fault 1 did not end: no reply"])
        #expect(cluster.calls.contains("heal") && cluster.faults.isEmpty && run.faults[0].caughtUp == 5.5)
    }

    @Test func aNodeThatNeverReturnsIsALastingOutage() async throws {
        cluster.catchUp = .infinity
        let run = try await run(Self.twoKills)
        #expect(run.faults[1].failure == "no recovery from fault 1, and no progress for 60 s")
        #expect(run.lastingOutage == "some nodes did not catch up, and gained nothing for 60 s")
    }

    @Test func aPauseOfTheRunnerDelaysTheFaultsAndTimesNothingOut() async throws {
        cluster.pause = 3...203
        let run = try await run("{at: 2s, kill: 1, for: 3s}, {at: 8s, kill: 2, for: 1s}")
        #expect(times(run) == [[2, 205, 205.5], [208, 209, 209.5]])
        #expect(run.withoutQuorum.isEmpty && run.lastingOutage == nil)
    }

    @Test func theFaultsWaitForAWorkloadThatStarts() async throws {
        payer.readyAt = 10
        #expect(times(try await run("{at: 2s, pause: 3, for: 1s}")) == [[12, 13, 13.5]])
    }

    @Test(arguments: allCalls)
    func anInterruptionCleansUpInOrder(at step: String) async throws {
        let run = try await testGracefulShutdown { [self] trigger in
            cluster.onCall = { if $0 == step { trigger.triggerGracefulShutdown() } }
            return try await self.run(Self.twoKills)
        }
        let position = try #require(Self.allCalls.firstIndex(of: step))
        let (firstFault, cleanUp) = (5, 9)
        let healing = step.hasPrefix("inject") ? ["heal"] : []
        let before = Self.allCalls[..<min(max(position + 1, firstFault), cleanUp)]
        #expect(cluster.calls == before + healing + Self.allCalls[cleanUp...])
        #expect(run.interrupted && cluster.faults.isEmpty && run.faults.count == 2)
        #expect(run.unchecked == (position <= 11 ? [.recovery] : []))
    }

    @Test(arguments: allCalls[..<14])
    func anErrorStopsTheLoadAndThenTheWorkloads(at step: String) async throws {
        struct Broken: Error {}
        cluster.onCall = { if $0 == step { throw Broken() } }
        await #expect(throws: Broken.self) { try await run(Self.twoKills) }
        let position = try #require(Self.allCalls.firstIndex(of: step))
        let load = (2...11).contains(position) ? ["cancel load"] : []
        #expect(cluster.calls == Self.allCalls[...position] + load + ["stop payer", "stop banks"])
    }
}
