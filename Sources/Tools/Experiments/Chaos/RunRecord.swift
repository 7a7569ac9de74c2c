import Faults

/// Everything that a run has measured. The runner writes it as `run.json`. Verdict, table and report are made from it
/// alone, so `suanpan chaos check` can evaluate a run again.
///
/// All times are in seconds from the beginning of the load.
public struct RunRecord: Codable, Sendable {
    public static let currentVersion = 2

    public struct Node: Codable, Hashable, Sendable {
        public var id: UInt32
        public var city: String
        public var dataCentre: String
        public init(id: UInt32, city: String, dataCentre: String) {
            self.id = id
            self.city = city
            self.dataCentre = dataCentre
        }
    }

    /// A tenth of a second of the load. Latencies count from the moment when a payment was due.
    public struct Tenth: Codable, Hashable, Sendable {
        public var end: Double
        public var due: UInt64 = 0
        public var accepted: UInt64 = 0
        public var rejected: UInt64 = 0
        public var refused: UInt64 = 0
        public var unknown: UInt64 = 0
        /// Payments that ended in this time, and took longer than `RunRecord.lateLimitMs`.
        public var late: UInt64 = 0
        /// 0 = no payment ended.
        public var p50Ms = 0.0
        public var p99Ms = 0.0
        public init(end: Double) { self.end = end }
    }

    public struct Fault: Codable, Hashable, Sendable {
        /// The number of the step in the scenario.
        public var number: Int
        public var kind: Faults.Fault.Kind
        /// For people, with the nodes that were meant at the moment: `kill of node 3, which led 4`.
        public var text: String
        /// How it was injected: `signal`, `link gate`, `disk gate` …
        public var mechanism: String
        public var nodes: [UInt32]
        public var begin: Double
        /// When it was healed; `nil` = never.
        public var end: Double?
        /// When the nodes had caught up after that; `nil` = never.
        public var caughtUp: Double?
        /// Why it was not injected; `nil` = it was.
        public var failure: String?
        /// What shows that the fault was there: `node 3: process gone`, `1204 bytes delayed` …
        public var evidence: [String] = []
        /// The shards that it could affect. Empty = it affected no payments.
        public var shards: [Outage] = []

        public init(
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
    public struct Outage: Codable, Hashable, Sendable {
        public var shard: UInt16
        /// Whether payments to this shard were in flight when the fault began.
        public var hadPayments: Bool
        /// From the fault until the load observed the first payment that was accepted afterwards. For faults that do
        /// not stop leaders at once: the longest gap between acceptances during the fault, without the usual gap.
        /// `nil` = none was accepted.
        public var milliseconds: Double?
        public init(shard: UInt16, hadPayments: Bool, milliseconds: Double?) {
            self.shard = shard
            self.hadPayments = hadPayments
            self.milliseconds = milliseconds
        }
    }

    /// A time in which something was the same: the state of a node, or the leader of a shard.
    public struct Span: Codable, Hashable, Sendable {
        /// The id of the node, or of the shard.
        public var of: UInt32
        /// For a node `up`, `paused`, `down` or `catching up`. For a shard the number of its leader, or `none`.
        public var value: String
        public var begin: Double
        public var end: Double
        public init(of: UInt32, value: String, begin: Double, end: Double) {
            self.of = of
            self.value = value
            self.begin = begin
            self.end = end
        }
    }

    /// How many payments of a shard the load saw accepted, in each hundredth of a second.
    public struct Series: Codable, Hashable, Sendable {
        public var shard: UInt16
        public var counts: [UInt32]
        public init(shard: UInt16, counts: [UInt32]) {
            self.shard = shard
            self.counts = counts
        }
    }

    public struct LogLine: Codable, Hashable, Sendable {
        public var time: Double
        public var node: UInt32
        public var text: String
        public init(time: Double, node: UInt32, text: String) {
            self.time = time
            self.node = node
            self.text = text
        }
    }

    public struct Audit: Codable, Hashable, Sendable {
        /// `valid`, `invalid` or `unknown`.
        public var verdict: String
        /// Decisions that were acknowledged to the load. All of them were looked up in the logs.
        public var acknowledged: UInt64
        public var lost: UInt64
        public var duplicated: UInt64
        public var balances: Bool
        public var problems: [String]
        public init(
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

    public var version = currentVersion
    public var name: String
    public var about: String
    public var seed: UInt64?
    /// The command that repeats the run.
    public var command: String
    /// Milliseconds since 1970, when the load began.
    public var started: UInt64
    /// CPU and cores of the machine.
    public var machine: String
    public var nodes: [Node]
    public var shards: Int
    public var rate: Int
    public var mix: String
    /// The end of the baseline before the first fault.
    public var steady: Double
    /// A payment that takes longer is late: 20 ms, or twice the p99 of the baseline.
    public var lateLimitMs: Double
    public var limits: [String: Scenario.Limit] = [:]
    public var mayStop: Bool

    public var tenths: [Tenth] = []
    public var faults: [Fault] = []
    public var nodeSpans: [Span] = []
    public var leaderSpans: [Span] = []
    public var series: [Series] = []
    /// What the nodes logged within a second of the beginning or end of a fault.
    public var logs: [LogLine] = []

    public var sent: UInt64 = 0
    public var accepted: UInt64 = 0
    public var rejected: UInt64 = 0
    public var refused: UInt64 = 0
    /// Payments without an outcome: at the end of the load, and after their ids were queried.
    public var unknownFirst: UInt64 = 0
    public var unknown: UInt64 = 0
    /// What was wrong in the end, if a shard took no payments, or a node did not come back. `nil` = all went on.
    public var lastingOutage: String?
    public var audit: Audit?
    public var generatorLimited = false
    public var interrupted = false

    public init(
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
