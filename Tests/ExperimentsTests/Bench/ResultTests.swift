import SuanpanAudit
import SuanpanBenchmarks
import SuanpanTestKit
import SuanpanVerdicts
import SuanpanWorkload
import SuanpanWorkspace
import Testing

@Suite("The benchmark's figures")
struct ResultTests {
    /// A case in which a million payments were decided.
    private static func run(_ name: String = "single-max", factor: UInt64 = 1) -> RunRecord {
        var run = RunRecord(CaseTests.named(name), nodes: [], shards: 6)
        (run.load.seconds, run.load.sent, run.load.accepted, run.accepted) = (20, 1_000_000, 1_000_000, 1_000_000)
        (run.load.decidedInTime, run.load.acceptedInTime, run.load.acceptedPerSecond) = (1_000_000, 1_000_000, 50_000)
        (run.load.p50Ms, run.load.p99Ms, run.load.maxMs, run.load.generatorBusy) = (2, 8, 20, 0.3)
        run.processes["load", default: ProcessUse()].cpu = ProcessCPU(user: 1_000_000_000, system: 500_000_000)
        for node in 1...3 {
            var use = ProcessUse()
            use.cpu = ProcessCPU(user: 1_000_000_000 * factor, system: 1_000_000_000)
            (use.writtenBytes, use.syncs, use.residentBytes) = (200_000_000, 1_000, 1 << 28)
            run.processes["node-\(node)"] = use
        }
        (run.host.user, run.host.system, run.host.idle) = (5_000_000_000, 4_000_000_000, 30_000_000_000)
        run.audit = AuditReport()
        run.audit?.acknowledged = 1_000_000
        return run
    }

    private static func tenths(_ p99s: [Double], accepted: UInt64 = 1, from first: Int = 0) -> [LoadInterval] {
        p99s.enumerated().map { index, p99 in
            var tenth = LoadInterval()
            (tenth.end, tenth.seconds) = (Double(first + index + 1) / 10, 0.1)
            (tenth.p99Ms, tenth.accepted, tenth.inFlight) = (p99, accepted, Int(p99) * 10)
            return tenth
        }
    }

    private static func figure(_ name: String, _ run: RunRecord) -> Double? {
        run.figures.first { $0.name == name }?.value.rounded(places: 6)
    }

    /// The report of one case, without its line breaks.
    private static func words(_ run: RunRecord) -> String {
        BenchText.report([run]).split(whereSeparator: \.isWhitespace).joined(separator: " ")
    }

    @Test func timesArePerPayment() {
        var run = Self.run()
        #expect(Self.words(run).contains("single-max 7.5 1.5 - 6.0 4.0 3.5 9.0 1.5"))
        #expect(Self.words(run).contains("single-max 600 333 768 0"))
        run.processes["banks"] = run.processes["load"]
        #expect(Self.words(run).contains("single-max 9.0 1.5 1.5 6.0"))
        #expect(Self.figure("CPU time per payment, node", Self.run(factor: 2)) == 9)
    }

    @Test func theReportFitsTheScreenAndSaysWhatIsDoubtful() {
        var run = Self.deadBank([5, 7, 6, 50, 8, 9])
        run.load.generatorLimited = true
        run.scenario.resize(toSeconds: 2)
        let lines = BenchText.report([run]).split(separator: "\n")
        #expect(lines.count > 8 && lines.allSatisfy { $0.count <= 80 }, "\(lines)")
        #expect(Self.words(run).contains("measured for 2.0 s only") && Self.words(run).contains("the bottleneck"))
        #expect(!Self.words(Self.run()).contains("only"))
    }

    @Test func notifications() {
        var run = Self.run("subscribed-80k")
        run.feeds = FeedFigures(lines: 1_900_000, p50Ms: 6, p99Ms: 12)
        #expect(Self.figure("notifications per payment", run) == 1.9)
        #expect(Self.words(run).contains("notification delay, p99 12 ms"))
    }

    @Test("recovery from a step: the first moment after which p99 is small for a second")
    func step() {
        let steady = [Double](repeating: 5, count: 10)
        func figure(_ name: String = "time until p99 is under 20 ms", after p99s: [Double]) -> Double? {
            var run = Self.run("step")
            run.scenario.resize(toSeconds: 3)
            run.tenths = Self.tenths(steady + p99s)
            return Self.figure(name, run)
        }
        let rough = [80, 30, 5, 5, 40] + steady + [90]
        #expect(figure(after: rough) == 0.5 && figure("worst p99 after the step", after: rough) == 90)
        #expect(figure("backlog after the step", after: rough) == 900)
        #expect(figure(after: steady) == 0 && figure(after: [80, 5, 5]) == .infinity)
    }

    /// A run whose largest bank dies after three tenths of a second.
    private static func deadBank(_ p99s: [Double]) -> RunRecord {
        var run = run("authorised-dead-bank")
        run.tenths = tenths(p99s)
        run.faults = [.init(number: 1, kind: .bank, text: "", mechanism: "", nodes: [], begin: 0.3)]
        run.load.apart = ["debtorTimeout": .init(count: 300, p99Ms: 3_200), "debtorOffline": .init(count: 7, p99Ms: 4)]
        return run
    }

    @Test("after the failure of a bank, the p99 of the others may double")
    func deadBank() {
        // In the end, the load waits for the dead bank only.
        let run = Self.deadBank([5, 7, 6, 50, 8, 9, 0, 0])
        #expect(Self.figure("other banks' p99 before", run) == 6 && Self.figure("other banks' p99 after", run) == 9)
        #expect(Self.figure("dead bank: timed out", run) == 300 && Self.figure("dead bank: rejected at once", run) == 7)
        #expect(Self.deadBank([5, 7, 6, 12, 12, 12]).deadBank?.failure == nil)
        #expect(Self.deadBank([5, 7, 6, 13, 13, 13]).deadBank?.failure != nil)
        #expect(Self.deadBank([5, 7, 6, 0, 0]).deadBank?.failure != nil, "nobody can pay any more")
        #expect(Self.deadBank([]).deadBank?.failure == nil)
    }

    @Test("long: rates of the five million before each mark, memory from the first mark on")
    func long() {
        var run = Self.run("long")
        run.tenths = Self.tenths(Array(repeating: 10, count: 500), accepted: 60_000)
        run.tenths += Self.tenths(Array(repeating: 20, count: 500), accepted: 40_000, from: 500)
        run.memory = [
            .init(accepted: 600_000, residentBytes: 0), .init(accepted: 5_000_000, residentBytes: 99),
            .init(accepted: 50_000_000, residentBytes: 99 + UInt64(45_000_000) * 3 * 26),
        ]
        #expect(Self.figure("TPS at 5,000,000", run) == 600_000 && Self.figure("p99 at 5,000,000", run) == 10)
        #expect(Self.figure("TPS at 50,000,000", run) == 400_000 && Self.figure("p99 at 50,000,000", run) == 20)
        #expect(Self.figure("memory per payment and replica", run) == 26)
    }

    @Test("the kernel knows what this process uses")
    func kernel() {
        #expect(ProcessUse.own.residentBytes > 0 && ProcessUse.own.cpu.total > 0)
    }
}
