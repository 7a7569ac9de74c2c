import Audit
import ClearingModel
import Experiments
import Foundation
import LocalCluster
import Testing
import Workload

@Suite("The benchmark's figures")
struct ResultTests {
    /// A case in which a million payments were decided.
    static func result(name: String = "single-max", factor: UInt64 = 1) -> CaseResult {
        var load = LoadResult()
        (load.seconds, load.sent, load.accepted) = (20, 1_000_000, 1_000_000)
        (load.decidedInTime, load.acceptedInTime, load.acceptedPerSecond) = (1_000_000, 1_000_000, 50_000)
        (load.p50Ms, load.p99Ms, load.maxMs, load.generatorBusy) = (2, 8 * Double(factor), 20, 0.3)
        var processes = [ProcessFigures(name: "load", use: ProcessUse())]
        processes[0].use.cpu = ProcessCPU(user: 1_000_000_000, system: 500_000_000)
        for node in 1...3 {
            var use = ProcessUse()
            use.cpu = ProcessCPU(user: 1_000_000_000 * factor, system: 1_000_000_000)
            (use.writtenBytes, use.logBytes, use.syncs, use.residentBytes) = (200_000_000, 150_000_000, 1_000, 1 << 28)
            processes.append(ProcessFigures(name: "node-\(node)", use: use))
        }
        var machine = HostTime()
        (machine.user, machine.system, machine.idle) = (5_000_000_000 * factor, 4_000_000_000, 30_000_000_000)
        var result = CaseResult(name: name, load: load, processes: processes, machine: machine)
        result.audit = .init(verdict: .valid)
        return result
    }

    static func report(_ cases: [CaseResult]) -> BenchReport {
        let disk = FileSystem.find("/x", mounts: "/dev/\"a\" / ext4 rw")!
        var report = BenchReport(
            manifest: Manifest(
                commit: "abc", fileSystem: disk, directory: "/x", seconds: 20, seed: 1, mix: .transfers, nodes: 3,
                shards: 6, participants: 3_000, time: 1_700_000_000))
        report.cases = cases
        return report
    }

    /// The report of one case, without its line breaks.
    private static func words(_ result: CaseResult) -> String {
        report([result]).text.split(whereSeparator: \.isWhitespace).joined(separator: " ")
    }

    @Test func theReportFitsTheScreen() {
        var result = Self.result(name: "authorised-dead-bank")
        result.load.generatorLimited = true
        let lines = Self.report([result]).text.split(separator: "\n")
        #expect(lines.count > 8 && lines.allSatisfy { $0.count <= 80 }, "\(lines)")
    }

    static func file(_ json: String) throws -> BenchFile { try BenchFile(json, path: "result.json") }

    static func object(_ text: String) throws -> [String: Any] {
        try #require(try JSONSerialization.jsonObject(with: Data(text.utf8)) as? [String: Any])
    }

    @Test("the JSON has the fields that scripts rely on, and times are per payment")
    func json() throws {
        var failover = Self.result(name: "failover")
        failover.failover = FailoverFigures(
            kills: 1,
            failovers: [40, 80, nil].enumerated().map {
                .init(kill: 1, node: 2, shard: UInt16($0.offset), milliseconds: $0.element)
            })
        var subscribed = Self.result(name: "subscribed-80k")
        subscribed.feeds = FeedFigures(lines: 1_900_000, p50Ms: 6, p99Ms: 12)
        #expect(Self.words(subscribed).contains("1900000 notifications, 1.9 a payment: p50 6.0 ms, p99 12.0 ms"))
        let feeds = try #require(try Self.object(subscribed.json)["feeds"] as? [String: Double])
        #expect(feeds == ["lines": 1_900_000, "linesPerPayment": 1.9, "p50Ms": 6, "p99Ms": 12])
        let json = try Self.object(Self.report([Self.result(), failover]).json)
        let manifest = try #require(json["manifest"] as? [String: Any])
        for field in [
            "commit", "kernel", "cpu", "cores", "fileSystem", "tls", "fsync", "seed", "mix", "generatorOnSameCores",
        ] {
            #expect(manifest[field] != nil, "\(field)")
        }
        let cases = try #require(json["cases"] as? [[String: Any]])
        #expect(cases.map { $0["name"] as? String } == ["single-max", "failover"])
        let one = cases[0]
        for field in [
            "offeredRate", "sent", "acceptedPerSecond", "p50Ms", "p9999Ms", "maxMs", "generatorLimited",
            "cpuMicrosPerTransaction", "cpu", "bytesWrittenPerTransaction", "syncs", "residentBytes", "inconclusive",
            "audit",
        ] {
            #expect(one[field] != nil, "\(field)")
        }
        let cpu = try #require(one["cpu"] as? [String: [String: Double]])
        #expect(cpu["load"] == ["userMicros": 1, "systemMicros": 0.5])
        #expect(cpu["node-2"] == ["userMicros": 1, "systemMicros": 1])
        #expect(cpu["nodes"] == ["userMicros": 3, "systemMicros": 3])
        #expect(one["cpuMicrosPerTransaction"] as? Double == 7.5)
        #expect((one["machine"] as? [String: Double])?["otherMicros"] == 1.5)
        #expect(one["bytesWrittenPerTransaction"] as? Double == 600 && one["syncs"] as? Int == 3_000)
        #expect(one["inconclusive"] as? Bool == false && one["verdict"] as? String == "valid")
        let failovers = try #require(cases[1]["failover"] as? [String: Any])
        #expect(failovers["medianMs"] as? Double == 60 && failovers["maximumMs"] as? Double == 80)
        #expect(failovers["unrecovered"] as? Int == 1)
    }

    @Test("inconclusive, failed and unknown, and the worst decides how the run ends")
    func verdicts() {
        let valid = Self.result()
        #expect(valid.verdict == .valid && CaseResult.exitCode([valid]) == 0)
        var inconclusive = valid
        (inconclusive.load.generatorLimited, inconclusive.load.late) = (true, 50_000)
        #expect(inconclusive.verdict == .inconclusive && CaseResult.exitCode([valid, inconclusive]) == 3)
        #expect(
            Self.words(inconclusive).contains(
                "inconclusive: 5.0% of the payments left 10 ms or more after they were due"))
        var unknown = inconclusive
        unknown.audit = .init(verdict: .unknown)
        unknown.audit?.problems = ["node 3: unreadable"]
        #expect(unknown.verdict == .unknown && CaseResult.exitCode([inconclusive, unknown]) == 2)
        #expect(Self.report([unknown]).text.contains("node 3: unreadable"))
        var invalid = valid
        invalid.audit = .init(verdict: .invalid)
        #expect(invalid.verdict == .failed && CaseResult.exitCode([invalid, unknown, inconclusive]) == 1)
        var none = valid
        none.load.acceptedInTime = 0
        #expect(none.verdict == .failed)
        var killed = valid
        killed.failures = ["node 1 did not stop"]
        #expect(killed.verdict == .failed)
    }

    @Test("a comparison has the ratio of each figure, and says what else differs")
    func comparison() throws {
        let old = Self.report([Self.result()]).json
        let new = try Self.file(Self.report([Self.result(factor: 2), Self.result(name: "lone")]).json)
        let comparison = try Comparison(old: Self.file(old), new: new)
        #expect(Set(comparison.rows.map(\.name)) == ["single-max"], "only cases that both have")
        let ratio = { (figure: String) in comparison.rows.first { $0.figure == figure }?.ratio }
        #expect(ratio("p99Ms") == 2 && ratio("acceptedPerSecond") == 1)
        #expect(ratio("cpu.nodes.userMicros") == 2 && ratio("cpuMicrosPerTransaction") == 1.4)
        #expect(comparison.differences.isEmpty && comparison.text.contains("cpu.nodes.userMicros"))
        let other = old.replacingOccurrences(of: "\"shards\": 6", with: "\"shards\": 12")
        #expect(try Comparison(old: Self.file(other), new: new).differences == ["shards: 12 then, 6 now"])
        for text in ["", "[]", "{\"cases\": 1}"] { #expect(throws: LaunchError.self) { try Self.file(text) } }
    }

    @Test("a process that is killed and started again keeps what it had used")
    func meter() {
        func use(_ user: UInt64, _ syncs: UInt64) -> ProcessUse {
            var use = ProcessUse()
            (use.cpu.user, use.syncs, use.residentBytes) = (user, syncs, user * 10)
            return use
        }
        var meter = ProcessMeter()
        meter.begin("node-1", use(100, 10))
        meter.end("node-1", use(150, 14))
        meter.begin("node-1", ProcessUse())
        meter.end("node-1", use(30, 3))
        #expect(meter.uses.map(\.name) == ["node-1"])
        let used = meter.uses[0].use
        #expect(used.cpu.user == 80 && used.syncs == 7 && used.residentBytes == 300)
    }

    @Test("recovery from a step: the first moment after which p99 is small for a second")
    func step() {
        func intervals(_ p99: [Double]) -> [LoadInterval] {
            p99.enumerated().map { index, value in
                var interval = LoadInterval()
                (interval.end, interval.seconds) = (Double(index + 1) / 10, 0.1)
                (interval.p99Ms, interval.accepted, interval.inFlight) = (value, 1, Int(value) * 10)
                return interval
            }
        }
        let steady = [Double](repeating: 5, count: 10)
        // The step comes after a second.
        let figures = StepFigures(intervals(steady + [80, 30, 5, 5, 40] + steady + [90]), at: 1)
        #expect(abs((figures.recoverySeconds ?? 0) - 0.5) < 1e-9 && figures.worstP99Ms == 90 && figures.backlog == 900)
        #expect(StepFigures(intervals(steady + steady), at: 1).recoverySeconds == 0)
        #expect(StepFigures(intervals(steady + [80, 5, 5]), at: 1).recoverySeconds == nil)
    }

    @Test("banks have CPU time of their own")
    func banks() throws {
        var use = ProcessUse()
        use.cpu = ProcessCPU(user: 2_000_000_000, system: 500_000_000)
        var result = Self.result(name: "authorised-80k")
        result.processes.append(ProcessFigures(name: "banks", use: use))
        let json = try Self.object(result.json)
        #expect((json["cpu"] as? [String: [String: Double]])?["banks"] == ["userMicros": 2, "systemMicros": 0.5])
    }

    /// Figures of a load whose largest bank dies after four seconds. The first second is the warm-up.
    private static func deathFigures(_ p99s: [Double]) -> DeadBankFigures {
        let intervals = p99s.enumerated().map { second, p99 in
            var interval = LoadInterval()
            (interval.end, interval.seconds, interval.isWarmUp) = (Double(second + 1), 1, second == 0)
            interval.p99Ms = p99
            return interval
        }
        return DeadBankFigures(
            intervals, at: 4,
            apart: [
                "accepted": .init(count: 500, p99Ms: 7), "debtorTimeout": .init(count: 300, p99Ms: 3_200),
                "debtorOffline": .init(count: 700, p99Ms: 4),
            ])
    }

    @Test("after the death of a bank, the p99 of the others in the median second may double")
    func deadBank() throws {
        // In the last two seconds, the load waits for the dead bank only.
        let figures = Self.deathFigures([90, 5, 7, 6, 50, 8, 9, 0, 0])
        #expect(figures.ratio == 1.5 && figures.failure == nil)
        var result = Self.result(name: "authorised-dead-bank")
        result.deadBank = figures
        let json = try Self.object(result.json)["deadBank"] as? [String: Double]
        #expect(
            json == [
                "p99MsBefore": 6, "p99MsAfter": 9, "p99Ratio": 1.5, "timedOut": 300, "refusedAtOnce": 700,
                "refusedP99Ms": 4,
            ])
        let text = Self.words(result)
        #expect(text.contains("6.0 ms before the largest bank died, 9.0 ms after it. Ratio 1.5, the limit is 2.0"))
        #expect(text.contains("300 timed out, 700 were refused at once, with a p99 of 4.0 ms"))

        #expect(Self.deathFigures([90, 5, 7, 6, 12, 12, 12]).failure == nil)
        #expect(Self.deathFigures([90, 5, 7, 6, 13, 13, 13]).failure != nil)
        #expect(Self.deathFigures([90, 5, 7, 6, 0, 0]).failure != nil, "nobody can pay any more")
        let short = Self.deathFigures([])
        #expect(short.before == nil && short.after == nil && short.failure == nil)
    }

    @Test("long: rates of the five million before each mark, memory between the marks")
    func long() throws {
        let intervals = (1...100).map { second in
            var interval = LoadInterval()
            (interval.end, interval.seconds) = (Double(second), 1)
            (interval.accepted, interval.p99Ms) = (second <= 50 ? 600_000 : 400_000, second <= 50 ? 10 : 20)
            return interval
        }
        let first = LongMark(payments: 5_000_000, intervals, residentBytes: 100 << 20)
        let last = LongMark(payments: 50_000_000, intervals, residentBytes: 100 << 20 + 45_000_000 * 3 * 26)
        #expect(first.acceptedPerSecond == 600_000 && first.p99Ms == 10)
        #expect(last.acceptedPerSecond == 400_000 && last.p99Ms == 20)
        let figures = LongFigures(marks: [first, last], nodes: 3, restartSeconds: 4)
        #expect(figures.bytesPerPaymentAndNode == 26)
        #expect(LongFigures(marks: [first], nodes: 3, restartSeconds: nil).bytesPerPaymentAndNode == nil)
        var result = Self.result(name: "long")
        result.long = figures
        let json = try Self.object(result.json)["long"] as? [String: Any]
        #expect(json?["restartSeconds"] as? Double == 4 && (json?["marks"] as? [Any])?.count == 2)
    }

    @Test("what the kernel says is read right")
    func kernel() {
        let stat = "cpu  100 1 50 800 10 2 3 4 0 0\ncpu0 1 1 1 1 1 1 1 1 0 0\n"
        let time = HostTime(stat: stat)
        #expect(time?.user == 1_010_000_000 && time?.system == 500_000_000 && time?.interrupts == 50_000_000)
        #expect(time?.idle == 8_100_000_000 && time?.stolen == 40_000_000)
        #expect(HostTime(stat: "intr 1 2 3 4 5 6 7 8 9") == nil && HostTime(stat: "") == nil)
        #expect(Host.time.total > 0 && Host.processors > 0 && !Host.kernel.isEmpty)
        #expect(ProcessUse.own.residentBytes > 0 && ProcessUse.own.cpu.total > 0)
    }
}
