import SuanpanClearingModel
import SuanpanWire

/// What all parts of an engine share: the time, the configuration, the cluster map, and where metrics and effects go.
/// It refers to no other part, so nobody can reach another part through it.
final class NodeContext {
    enum Phase { case starting, running, stopping, failed }

    let configuration: EngineConfiguration
    let me: ReplicaID
    /// The cluster map that this node uses. Only `Placement` changes the two maps.
    var map: ClusterMap
    /// `map`, or a newer map that waits for the disk.
    var newestMap: ClusterMap
    var revocations = RevocationLists.blank
    var phase = Phase.starting
    var metrics = EngineMetrics()
    var distributions: EngineDistributions = EngineDistributions()
    var effects = EngineEffects()
    var random: SeededRandom

    private(set) var now: MonotonicTime
    /// The time according to `clock`, which may differ from the node's wall clock.
    private(set) var wall: WallTime
    /// When `wall` was read. During a loop iteration, `now` moves on.
    private(set) var wallReadAt: MonotonicTime
    private(set) var clock: SteadyClock
    /// How far the clock may have been ahead of a log at the start, in microseconds.
    var longestSilence = Limits.longestSilence
    /// Whether this process has heard of a leader that writes entries. Then a part of the cluster has kept running, or
    /// was confirmed.
    var isClusterLive = false
    var stall = OwnStall()
    /// The number of this loop iteration.
    var iteration: UInt64 = 1
    private var nextToken: UInt64 = 1

    init(configuration: EngineConfiguration, now: MonotonicTime, wall: WallTime) {
        self.configuration = configuration
        me = configuration.replica
        map = configuration.map
        newestMap = configuration.map
        random = SeededRandom(seed: configuration.seed)
        self.now = now
        self.wall = wall
        wallReadAt = now
        clock = SteadyClock(now: now, wall: wall)
    }

    /// Whether the replicas work: the log is replayed, and the engine has not failed.
    var isServing: Bool { phase == .running || phase == .stopping }

    /// Returns a number that no other request of this process has.
    func token() -> UInt64 {
        defer { nextToken += 1 }
        return nextToken
    }

    /// Ends the process after this loop iteration.
    func fail(configuration: Bool = false, _ text: String) {
        phase = .failed
        if effects.fatal == nil { effects.fatal = EngineFailure(isConfiguration: configuration, text: text) }
    }

    /// Reports an event to the node's log, the metrics and the simulator's count of rare events.
    ///
    /// - Parameter severity: replaces the usual severity of this kind.
    func emit(
        _ kind: EngineEvent.Kind, of shard: ShardID? = nil, _ details: KeyValuePairs<String, String> = [:],
        severity: EngineEvent.Severity? = nil
    ) {
        if let counter = kind.counter {
            // A key path into `metrics` itself would make Swift check every access to it at run time.
            var counted: EngineMetrics = metrics
            counted[keyPath: counter] += 1
            metrics = counted
        }
        kind.rareEvent?.happened()
        effects.events.append(
            EngineEvent(kind: kind, severity: severity ?? kind.definition.severity, shard: shard, details: details))
    }

    // MARK: Time

    func advance(to now: MonotonicTime) { self.now = max(self.now, now) }

    /// Whether the node has had time to read what others sent, so that it may take them for silent or late.
    var maySuspect: Bool { now >= stall.suspectAfter }

    /// - Parameter newestEntry: returns the latest ledger time in the logs of this node.
    func observe(_ now: MonotonicTime, _ wall: WallTime, newestEntry: () -> WallTime) {
        advance(to: now)
        let leaptBefore = clock.jumpMicros != 0
        var read: SteadyClock = clock
        self.wall = read.read(now: self.now, wall: wall, newestEntry: newestEntry)
        clock = read
        wallReadAt = self.now
        guard leaptBefore != (clock.jumpMicros != 0) else { return }
        if leaptBefore { return emit(.clockRestored) }
        emit(
            .clockJump,
            [
                "seconds": "\(clock.jumpMicros / 1_000_000)",
                "action": "set the clock right; if it is right now, restart the nodes one after the other",
            ])
    }

    /// The date by this node's clock.
    var today: BusinessDay { configuration.topology.calendar.day(at: wall) }

    /// Whether an idle log needs an entry, so that it does not look silent after a restart.
    func isStale(_ ledgerTime: WallTime) -> Bool {
        ledgerTime > .zero && wall > ledgerTime
            && (wall.rawValue - ledgerTime.rawValue >= Limits.idleEntryInterval || awaitsComparison(ledgerTime))
    }

    /// Whether a log that ends at this time may be an old image, or show that the clock is wrong.
    func isSilent(_ ledgerTime: WallTime) -> Bool {
        if isClusterLive { return clock.isAhead(of: ledgerTime, by: Limits.longestOutage) }
        return clock.isAhead(of: ledgerTime, by: longestSilence) || awaitsComparison(ledgerTime)
            || endsInFuture(ledgerTime)
    }

    /// Such a log hides its age, so it may be an old image too. A supervisor compares every log that is ahead by more
    /// than the clocks differ.
    private func endsInFuture(_ ledgerTime: WallTime) -> Bool {
        let tolerance = configuration.comparedAfter == .zero ? Limits.longestSilence : Limits.clockTolerance
        return ledgerTime.rawValue > wall.rawValue + tolerance
    }

    /// With a clock before `comparedAfter`, no entry could end the wait.
    private func awaitsComparison(_ ledgerTime: WallTime) -> Bool {
        ledgerTime > .zero && ledgerTime < configuration.comparedAfter && configuration.comparedAfter <= wall
    }
}

/// A part of the engine. It uses the most frequent members of the context as its own.
protocol NodePart: AnyObject {
    var context: NodeContext { get }
}

extension NodePart {
    var me: ReplicaID { context.me }
    var now: MonotonicTime { context.now }
    var wall: WallTime { context.wall }
    var phase: NodeContext.Phase { context.phase }
}
