import SuanpanAudit
import SuanpanClearingModel
import SuanpanFaults
import SuanpanScenarios
import SuanpanToolTestKit
import SuanpanVerdicts
import SuanpanWorkload

/// Runs to evaluate. In each tenth of a second 2,000 payments are due, and all are quick. Tests change the rest.
enum EvaluationSample {
    /// A run of 15 seconds. The baseline ends after 5 seconds, and a payment is late after 20 ms. Each fault stops
    /// shard 1 for 40 ms.
    static func run(_ faults: [RunRecord.Fault] = []) -> RunRecord {
        var run = RunRecord(
            Scenario(name: "leader-lost"),
            nodes: [UInt32](1...6).map { id in
                RunRecord.Node(id: NodeID(id), city: ["Beijing", "Shanghai", "Shenzhen"][Int(id) % 3])
            },
            shards: 12)
        run.command = "suanpan chaos run leader-lost.yaml"
        run.tenths = (1...150).map { position in
            var tenth = LoadInterval()
            tenth.end = Double(position) / 10
            (tenth.offered, tenth.accepted, tenth.p50Ms, tenth.p99Ms) = (2_000, 2_000, 3, 8)
            return tenth
        }
        (run.load.sent, run.accepted, run.faults) = (300_000, 300_000, faults)
        run.outages = faults.flatMap { outages([40], at: $0.begin) }
        (run.load.availability.served, run.load.p50Ms, run.load.p99Ms) = (300_000, 3, 8)
        run.audit = AuditReport()
        run.audit?.acknowledged = 300_000
        return run
    }

    /// A fault that was injected, and healed after two seconds.
    static func fault(_ number: Int = 1, _ kind: Fault.Kind = .kill, at begin: Double = 5) -> RunRecord.Fault {
        var fault = RunRecord.Fault(
            number: number, kind: kind, text: "\(kind) of node 3", mechanism: "signal", nodes: [3], begin: begin)
        fault.end = begin + 2
        fault.caughtUp = begin + 2.5
        fault.evidence = ["process gone"]
        return fault
    }

    /// - Parameter milliseconds: of shards 1, 2, 3 … `nil` = until the load ends.
    static func outages(_ milliseconds: [Double?], at begin: Double = 5) -> [Outage] {
        zip(1..., milliseconds).map { shard, length in
            Outage(
                shard: ShardID(shard), begin: begin, end: length.map { begin + $0 / 1_000 } ?? 15, isOver: length != nil
            )
        }
    }

    /// Node 3 has led shards 1, 2, 3 … until a fault, and their failovers have taken so many milliseconds.
    static func loseLeaders(_ run: inout RunRecord, _ milliseconds: [Double], at begin: Double = 5) {
        run.leaderships = zip(1..., milliseconds).map { shard, length in
            var term = Leadership(
                shard: ShardID(UInt16(shard)), term: 1, leader: 3, replicas: [1, 2, 3], firstSeen: 0,
                lastSeen: begin - 0.1)
            (term.missedAt, term.succeededAt) = (begin + 0.1, begin + length / 1_000)
            return term
        }
        (run.acceptedByShard, run.load.seconds) = ([0] + milliseconds.map { _ in 25_000 }, 15)
    }

    /// Evaluates a run with one fault after a change.
    static func evaluated(_ change: (inout RunRecord) -> Void = { _ in }) -> Evaluation {
        var run = run([fault()])
        change(&run)
        return Evaluation(run)
    }

    /// Makes payments slow in some tenths, and some of them late.
    static func disturb(_ run: inout RunRecord, _ tenths: Range<Int>, late: UInt64 = 10) {
        for position in tenths { (run.tenths[position].p99Ms, run.tenths[position].slow) = (90, late) }
    }
}
