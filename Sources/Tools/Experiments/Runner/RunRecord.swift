import Faults

/// Everything that a run has measured. The runner writes it as `run.json`. Verdict, table and report are made from it
/// alone, so `suanpan chaos check` can evaluate a run again.
///
/// All times are in seconds from the beginning of the load.
package struct RunRecord: Codable, Sendable {
    package static let currentVersion = 2

    package struct Node: Codable, Hashable, Sendable {
        package var id: UInt32
        package var city: String
        package var dataCentre: String
        package init(id: UInt32, city: String, dataCentre: String) {
            self.id = id
            self.city = city
            self.dataCentre = dataCentre
        }
    }

    /// A tenth of a second of the load. Latencies count from the moment when a payment was due.
    package struct Tenth: Codable, Hashable, Sendable {
        package var end: Double
        package var due: UInt64 = 0
        package var accepted: UInt64 = 0
        package var rejected: UInt64 = 0
        package var refused: UInt64 = 0
        package var unknown: UInt64 = 0
        /// Payments that ended in this time, and took longer than `RunRecord.lateLimitMs`.
        package var late: UInt64 = 0
        /// 0 = no payment ended.
        package var p50Ms = 0.0
        package var p99Ms = 0.0
        package init(end: Double) { self.end = end }
    }

    package struct Fault: Codable, Hashable, Sendable {
        /// The number of the step in the scenario.
        package var number: Int
        package var kind: Faults.Fault.Kind
        /// For people, with the nodes that were meant at the moment: `kill of node 3, which led 4`.
        package var text: String
        /// How it was injected: `signal`, `link gate`, `disk gate` …
        package var mechanism: String
        package var nodes: [UInt32]
        package var begin: Double
        /// When it was healed; `nil` = never.
        package var end: Double?
        /// When the nodes had caught up after that; `nil` = never.
        package var caughtUp: Double?
        /// Why it was not injected; `nil` = it was.
        package var failure: String?
        /// What shows that the fault was there: `node 3: process gone`, `1204 bytes delayed` …
        package var evidence: [String] = []
        /// The shards that it could affect. Empty = it affected no payments.
        package var shards: [Outage] = []

        package init(
            number: Int, kind: Faults.Fault.Kind, text: String, mechanism: String, nodes: [UInt32], begin: Double
        ) {
            self.number = number
            self.kind = kind
            self.text = text
            self.mechanism = mechanism
            self.nodes = nodes
            self.begin = begin
        }
    }

    /// One shard that a fault could affect.
    package struct Outage: Codable, Hashable, Sendable {
        package var shard: UInt16
        /// Whether payments to this shard were in flight when the fault began.
        package var hadPayments: Bool
        /// From the fault until the load observed the first payment that was accepted afterwards. For faults that do
        /// not stop leaders at once: the longest gap between acceptances during the fault, without the usual gap.
        /// `nil` = none was accepted.
        package var milliseconds: Double?
        package init(shard: UInt16, hadPayments: Bool, milliseconds: Double?) {
            self.shard = shard
            self.hadPayments = hadPayments
            self.milliseconds = milliseconds
        }
    }

    /// A time in which something was the same: the state of a node, or the leader of a shard.
    package struct Span: Codable, Hashable, Sendable {
        /// The id of the node, or of the shard.
        package var of: UInt32
        /// For a node `up`, `paused`, `down` or `catching up`. For a shard the number of its leader, or `none`.
        package var value: String
        package var begin: Double
        package var end: Double
        package init(of: UInt32, value: String, begin: Double, end: Double) {
            self.of = of
            self.value = value
            self.begin = begin
            self.end = end
        }
    }

    /// How many payments of a shard the load saw accepted, in each hundredth of a second.
    package struct Series: Codable, Hashable, Sendable {
        package var shard: UInt16
        package var counts: [UInt32]
        package init(shard: UInt16, counts: [UInt32]) {
            self.shard = shard
            self.counts = counts
        }
    }

    package struct LogLine: Codable, Hashable, Sendable {
        package var time: Double
        package var node: UInt32
        package var text: String
        package init(time: Double, node: UInt32, text: String) {
            self.time = time
            self.node = node
            self.text = text
        }
    }

    package struct Audit: Codable, Hashable, Sendable {
        /// `valid`, `invalid` or `unknown`.
        package var verdict: String
        /// Decisions that were acknowledged to the load. All of them were looked up in the logs.
        package var acknowledged: UInt64
        package var lost: UInt64
        package var duplicated: UInt64
        package var balances: Bool
        package var problems: [String]
        package init(
            verdict: String, acknowledged: UInt64, lost: UInt64, duplicated: UInt64, balances: Bool, problems: [String]
        ) {
            self.verdict = verdict
            self.acknowledged = acknowledged
            self.lost = lost
            self.duplicated = duplicated
            self.balances = balances
            self.problems = problems
        }
    }

    package var version = currentVersion
    package var name: String
    package var about: String
    package var seed: UInt64?
    /// The command that repeats the run.
    package var command: String
    /// Milliseconds since 1970, when the load began.
    package var started: UInt64
    /// CPU and cores of the machine.
    package var machine: String
    package var nodes: [Node]
    package var shards: Int
    package var rate: Int
    package var mix: String
    /// The end of the baseline before the first fault.
    package var steady: Double
    /// A payment that takes longer is late: 20 ms, or twice the p99 of the baseline.
    package var lateLimitMs: Double
    package var limits: [String: Scenario.Limit] = [:]
    package var mayStop: Bool

    package var tenths: [Tenth] = []
    package var faults: [Fault] = []
    package var nodeSpans: [Span] = []
    package var leaderSpans: [Span] = []
    package var series: [Series] = []
    /// What the nodes logged within a second of the beginning or end of a fault.
    package var logs: [LogLine] = []

    package var sent: UInt64 = 0
    package var accepted: UInt64 = 0
    package var rejected: UInt64 = 0
    package var refused: UInt64 = 0
    /// Payments without an outcome: at the end of the load, and after their ids were queried.
    package var unknownFirst: UInt64 = 0
    package var unknown: UInt64 = 0
    /// What was wrong in the end, if a shard took no payments, or a node did not come back. `nil` = all went on.
    package var lastingOutage: String?
    package var audit: Audit?
    package var generatorLimited = false
    package var interrupted = false

    package init(
        name: String, about: String, seed: UInt64?, command: String, started: UInt64, machine: String, nodes: [Node],
        shards: Int, rate: Int, mix: String, steady: Double, lateLimitMs: Double, mayStop: Bool
    ) {
        self.name = name
        self.about = about
        self.seed = seed
        self.command = command
        self.started = started
        self.machine = machine
        self.nodes = nodes
        self.shards = shards
        self.rate = rate
        self.mix = mix
        self.steady = steady
        self.lateLimitMs = lateLimitMs
        self.mayStop = mayStop
    }
}
