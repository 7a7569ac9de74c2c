import SuanpanAudit
import SuanpanClearingModel
import SuanpanFaults
import SuanpanScenarios
import SuanpanWorkload

/// Everything that an experiment has measured. Verdict, figures and reports follow from it alone, so a run can be
/// evaluated again without its cluster.
///
/// All times are in seconds from the end of the warm-up.
package struct RunRecord: Codable, Sendable {
    package struct Node: Codable, Hashable, Sendable {
        package var id: NodeID
        package var city: String
        /// When a step began to add it, and when it had left. `nil` = it was there at the beginning, or at the end.
        package var joined: Double?
        package var left: Double?
        package init(id: NodeID, city: String) {
            self.id = id
            self.city = city
        }
    }

    package struct Fault: Codable, Hashable, Sendable {
        /// The number of the step in the scenario.
        package var number: Int
        package var kind: SuanpanFaults.Fault.Kind
        /// The fault for people, with its target resolved to nodes: `kill of node 3, which led 4 shards`.
        package var text: String
        /// How the fault was injected: `signal`, `link gate`, `disk gate` …
        package var mechanism: String
        package var nodes: [NodeID]
        package var begin: Double
        /// When the fault was healed, or when its moves had ended; `nil` = never.
        package var end: Double?
        /// When the nodes had caught up after that; `nil` = never.
        package var caughtUp: Double?
        /// Why the fault was not injected; `nil` = it was.
        package var failure: String?
        /// What shows that the fault was there: `node 3: process gone`, `1204 bytes delayed` …
        package var evidence: [String] = []
        /// For a fault inside the gateways: the ledger's ids of the payments whose responses or events it has hit.
        package var payments: [String]?
        /// For a kill on other machines: how long each node was down.
        package var downtimes: [Downtime]?
        /// For the user's commands: how the one has failed or hung, and how the other has, with their last output.
        package var runFailure: String?
        package var undoFailure: String?

        package init(
            number: Int, kind: SuanpanFaults.Fault.Kind, text: String, mechanism: String, nodes: [NodeID], begin: Double
        ) {
            self.number = number
            self.kind = kind
            self.text = text
            self.mechanism = mechanism
            self.nodes = nodes
            self.begin = begin
        }

        /// Each of them continues `fault 5 …`.
        package var commandFailures: [String] {
            [runFailure.map { "had a failed command: \($0)" }, undoFailure.map { "was not undone: \($0)" }]
                .compactMap { $0 }
        }

        /// Whether an outage overlaps the fault or its healing, which lasts until the nodes have caught up.
        package func overlaps(_ outage: Outage) -> Bool {
            failure == nil && outage.overlaps(begin...max(begin, caughtUp ?? .infinity))
        }
    }

    /// The limits on times that a run does without. Those that its user has written always hold.
    package enum Unlimited: String, Codable, Sendable {
        /// The default limits on outages and on the p99.
        case defaults
        /// Also the limits on times of a built-in scenario.
        case builtIn
    }

    /// The parts of a run with a p99 of their own, in `LoadResult.sectionP99Ms`.
    package enum Section: String, Sendable {
        case baseline
        /// While a step adds, decommissions or rebalances nodes.
        case moves
    }

    /// A sample of the stored payments, sent again after the last fault.
    package struct Repeats: Codable, Hashable, Sendable {
        package var sent: Int
        /// How many of the repeated payments got their original decision again.
        package var same: Int
        package init(sent: Int, same: Int) {
            self.sent = sent
            self.same = same
        }
    }

    /// The maximum throughput of the same cluster, before steps changed its nodes.
    package struct Before: Codable, Hashable, Sendable {
        package var nodes: Int
        package var acceptedPerSecond: Double
        /// How long the steps took.
        package var seconds: Double
        package init(nodes: Int, acceptedPerSecond: Double, seconds: Double) {
            self.nodes = nodes
            self.acceptedPerSecond = acceptedPerSecond
            self.seconds = seconds
        }
    }

    /// A time in which something was the same: the state of a node, or the leader of a shard.
    package struct Span<ID: Identifier>: Codable, Hashable, Sendable {
        /// The id of the node, or of the shard.
        package var of: ID
        /// For a node `up`, `paused`, `down` or `catching up`. For a shard the number of its leader, or `none`.
        package var value: String
        package var begin: Double
        package var end: Double
        package init(of: ID, value: String, begin: Double, end: Double) {
            self.of = of
            self.value = value
            self.begin = begin
            self.end = end
        }
    }

    package struct LogLine: Codable, Hashable, Sendable {
        package var time: Double
        package var node: NodeID
        package var text: String
        package init(time: Double, node: NodeID, text: String) {
            self.time = time
            self.node = node
            self.text = text
        }
    }

    /// The memory of all nodes together, when so many payments were accepted.
    package struct Memory: Codable, Hashable, Sendable {
        package var accepted: UInt64
        package var residentBytes: UInt64
        package init(accepted: UInt64, residentBytes: UInt64) {
            self.accepted = accepted
            self.residentBytes = residentBytes
        }
    }

    /// The settlement windows at the end of the load.
    package struct Windows: Codable, Hashable, Sendable {
        /// Since the schedule began, so with the warm-up.
        package var seconds: Double
        package var settled: WindowID
        package var open: WindowID
        package init(seconds: Double, settled: WindowID, open: WindowID) {
            self.seconds = seconds
            self.settled = settled
            self.open = open
        }
    }

    // MARK: - What ran, and where

    /// The scenario with the nodes that were hit, instead of targets such as `leader:busiest`.
    package var scenario: Scenario
    /// The command that repeats the run.
    package var command = ""
    /// Milliseconds since 1970, when the measurement began.
    package var started: UInt64 = 0
    /// What the scenario does not say: `machine`, `file system`, `commit`.
    package var conditions: [String: String] = [:]
    /// All nodes, including any that joined or left during the run.
    package var nodes: [Node]
    package var shards: Int
    /// At the beginning. `nil` in a record of release 0.1.0.
    package var layout: ClusterLayout?
    /// `nil` = the run was not given `--unlimited`.
    package var unlimited: Unlimited?
    /// What was left out of the scenario for a cluster elsewhere, as a sentence.
    package var remark: String?

    // MARK: - Over time

    /// The end of the baseline before the first fault.
    package var steady: Double
    /// A payment that takes longer is late: 20 ms, or twice the p99 of the baseline.
    package var lateLimitMs = 20.0
    /// Each tenth of a second of the measurement.
    package var tenths: [LoadInterval] = []
    package var faults: [Fault] = []
    /// `nil` = nobody else has disturbed the cluster.
    package var foreignFaults: [ForeignFault]?
    package var nodeSpans: [Span<NodeID>] = []
    package var leaderSpans: [Span<ShardID>] = []
    /// `nil` = not measured.
    package var leaderships: [Leadership]?
    /// The outages of all shards and of HTTPS, in the order of time, without the short waits that the baseline has too.
    package var outages: [Outage] = []
    /// An outage of fewer seconds may have been left out.
    package var outageResolution = doubtfulWaits.lowerBound
    /// When faults had left a shard no quorum that was alive, connected, and reachable by clients.
    package var withoutQuorum: [Span<ShardID>] = []
    /// See `PayeeWaits.all`. `nil` = not measured.
    package var payeeWaits: [Span<ShardID>]?
    /// One for each second.
    package var memory: [Memory] = []
    /// One for each second. `nil` in a record of release 0.1.0.
    package var machines: [MachineSample]?
    /// What the nodes logged within a second of the beginning or end of a fault, and during the longest outages.
    package var logs: [LogLine] = []

    // MARK: - In all

    /// What the load generator has seen.
    package var load = LoadResult()
    /// Payments that were accepted before the measurement.
    package var warmUpAccepted: UInt64 = 0
    /// Payments that each shard accepted in the measurement, by its number.
    package var acceptedByShard: [UInt64] = []
    /// How the payments ended, after those in doubt were queried.
    package var accepted: UInt64 = 0
    package var rejected: UInt64 = 0
    package var refused: UInt64 = 0
    package var unknown: UInt64 = 0
    /// What each process, and the whole machine, has used during the measurement.
    /// The names are `load`, `node-1` and so on, and those that begin with `bank`.
    package var processes: [String: ProcessUse] = [:]
    package var host = HostTime()
    /// How long nodes had used up their share of the CPU.
    package var throttledSeconds = 0.0
    package var feeds: FeedFigures?
    package var windows: Windows?
    package var gateways: GatewayCheck?
    /// `nil` = no HTTPS load was measured.
    var https: GatewayService?
    package var program: ProgramRecord?
    package var books: BookCheck?
    package var repeats: Repeats?
    package var before: Before?
    /// The time from a start of all nodes after the run until every shard had a leader.
    package var restartSeconds: Double?
    /// What was wrong in the end, if a shard took no payments, or a node did not come back. `nil` = no problem.
    package var lastingOutage: String?
    /// What else has gone wrong. Each of them fails the run.
    package var failures: [String] = []
    /// The same for limits of the service that only a case of the benchmark has.
    package var serviceFailures: [String] = []
    package var audit: AuditReport?
    /// Only if the nodes run on other machines. `audit` is then that of a backup.
    package var confirmation: Confirmation?
    /// Why such a run has no backup to audit.
    package var whyNoBackup: String?
    /// What was left out, mostly because of an interruption or a full disk.
    package var unchecked: [Check]?
    /// What a lack of disk space did to the run, as a sentence.
    package var lowDisk: String?
    package var interrupted = false

    package init(_ scenario: Scenario, nodes: [Node], shards: Int) {
        self.scenario = scenario
        self.nodes = nodes
        self.shards = shards
        steady = scenario.load.steady
    }

    package var name: String { scenario.name }
    package var seed: UInt64? { scenario.seed }
    /// Whether the run ended early, because the user's command could not undo a fault. The cluster had no chance then.
    package var hasFailedUndo: Bool { faults.contains { $0.undoFailure != nil } }
    var hasFailedCommand: Bool { faults.contains { !$0.commandFailures.isEmpty } }
    /// What a repetition needs at the end of its command line.
    package var commandSuffix: String {
        (scenario.executed.isEmpty ? "" : " --allow-commands") + (program?.commandSuffix ?? "")
    }
    /// The offered load. A load without a rate offers what the cluster takes.
    package var rate: RateCurve { scenario.load.rate ?? RateCurve(Int(load.offeredRate)) }
}

extension LoadInterval {
    /// The payments that took longer than `RunRecord.lateLimitMs`. Those that were not served count too.
    package var overdue: UInt64 { max(slow, blamed) + refused + unknown + notSent }
}

extension RunRecord {
    /// No shorter wait is an outage, and every longer one is. In seconds.
    package static let doubtfulWaits = 0.01...0.5

    /// A wait of so many seconds is an outage, whatever the baseline has.
    var certainOutage: Double { scenario.limits.values.compactMap(\.outage).reduce(Self.doubtfulWaits.upperBound, min) }

    /// Sets `outages`, without the waits that a shard has even without a fault, because banks and disks take their
    /// time. An outage is twice as long as the shard's longest wait in a typical second of the baseline, or misses a
    /// limit.
    package mutating func findOutages(among waits: [Outage]) {
        let shortest = Dictionary(grouping: waits, by: \.shard).mapValues { waits in
            var longest = [Double](repeating: 0, count: max(Int(steady.rounded()), 1))
            for wait in waits where wait.end < min(steady, Double(longest.count)) {
                longest[Int(wait.end)] = max(longest[Int(wait.end)], wait.seconds)
            }
            return max(min(2 * (longest.median ?? 0), certainOutage), Self.doubtfulWaits.lowerBound)
        }
        outages = waits.filter { $0.seconds >= shortest[$0.shard]! }.sorted {
            ($0.begin, $0.shard) < ($1.begin, $1.shard)
        }
        outageResolution = shortest.values.max() ?? Self.doubtfulWaits.lowerBound
    }
}
