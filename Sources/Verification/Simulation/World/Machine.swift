import SuanpanClearingModel
import SuanpanEngine
import SuanpanLogStore
import SuanpanRaft
import SuanpanWire

/// One simulated node: a process that starts and ends, a disk that stays, and two clocks.
final class Machine {
    /// The kind of effect at which a planned crash happens.
    enum CrashPoint: CaseIterable {
        case diskOperation, write, sync, checkpoint, snapshot, output, iteration
        /// Any operation of the thread that writes and merges sorted runs.
        case run
        /// The sync of a segment after a write of several pages.
        case largeWrite
    }

    let position: Int
    let site: TopologyNode
    /// A spare machine does not run until an operator adds it.
    var isInstalled: Bool
    /// `nil` until an engine has started on this disk.
    var replica: ReplicaID?
    var disk = SimulatedDisk()
    /// The node's own disk, while an empty directory stands in its place.
    var unmounted: (disk: SimulatedDisk, replica: ReplicaID?)?
    /// A process is first a newcomer, and then an engine.
    var newcomer: Newcomer?
    var engine: Engine?
    /// Number of the process on this node. Events for an earlier process are dropped.
    var life = 0
    var isIterationScheduled = false
    /// When the next tick is due. Events for a tick that was brought forward are dropped.
    var nextTick = UInt64.max
    /// The wires of the present process with their connections, and which side the node is. There are only a few.
    var wires: [(connection: ConnectionID, wire: Int, side: Int)] = []

    /// The monotonic clock starts at any value and may run fast or slow.
    private var anchor: (simulated: UInt64, value: UInt64)
    /// By how many thousandths the monotonic clock runs fast; negative if it is slow.
    private var drift: Int64 = 0
    var wallOffset: Int64 = 0
    /// By how many microseconds an NTP server has moved the wall clock of the present process.
    var leap: Int64 = 0
    /// Whether the present process may have started with a clock that is far ahead of its log. It then takes any jump
    /// back for the repair.
    var mayDistrustClock = false

    /// Until this time the process is stopped (SIGSTOP).
    var pausedUntil: UInt64 = 0
    /// The microseconds that the process needs for each record that it applies.
    var recordTime: UInt64 = 0
    /// The records that the process had applied after its last loop iteration, and when it will be done with them.
    var work = (records: UInt64(0), endsAt: UInt64(0))
    /// Until this time the process reads no socket, and no timer fires.
    var resumesAt: UInt64 { max(pausedUntil, work.endsAt) }
    /// Factor by which the process is slower than usual.
    var slowness: UInt64 = 1
    /// Factor by which the disk is slower than usual.
    var diskSlowness: UInt64 = 1
    /// By how many microseconds each sync takes longer than usual.
    var syncDelay: UInt64 = 0
    /// The same for the log alone. Sorted runs are so small here that a disk with slow syncs could not keep up.
    var logSyncDelay: UInt64 = 0
    /// By how many microseconds each operation of the read thread takes longer.
    var readDelay: UInt64 = 0
    var diskStalledUntil: UInt64 = 0
    /// Set while the process is shutting down in order.
    var drain: (deadline: UInt64, downFor: UInt64)?
    var crash: (point: CrashPoint, after: Int, power: Bool, downFor: UInt64)?

    var lanes = DiskLane.all

    /// The node stays dead until the end of the liveness phase.
    var isDeadForEver = false
    /// The disk is lost, and the node has not started since.
    var isGone = false
    /// The disk comes from another world. The checker does not follow it, and no client connects to it.
    var hasRehearsalDisk = false
    /// A removed replica on this disk has entries that its shard has lost.
    var isBarred = false
    /// Until this time the process may stop by itself, because of a fault.
    var excusedUntil: UInt64 = 0
    /// The disk was damaged by an injected fault and may not be repaired yet.
    var isDamaged = false
    /// The disk was emptied, the node has kept its name, and it may not have all its data again.
    var isEmptied = false

    init(position: Int, site: TopologyNode, isInstalled: Bool, monotonicBase: UInt64) {
        self.position = position
        self.site = site
        self.isInstalled = isInstalled
        anchor = (0, monotonicBase)
    }

    var node: NodeID { site.id }

    /// The node's monotonic time at this simulated microsecond.
    func monotonic(_ now: UInt64) -> MonotonicTime {
        let passed = Int64(now - anchor.simulated)
        return MonotonicTime(rawValue: anchor.value + UInt64(passed * (1_000 + drift)))
    }

    /// Changes the speed of the monotonic clock from now on. The clock never jumps.
    func setDrift(_ drift: Int64, at now: UInt64) {
        anchor = (now, monotonic(now).rawValue)
        self.drift = drift
    }

    /// The machine sleeps, while all its clocks continue.
    func sleep(microseconds: UInt64) { anchor.value += microseconds * 1_000 }

    var isUp: Bool { engine != nil || newcomer != nil }

    /// The node's replica of a shard; `nil` if it has none, or no engine runs.
    func raft(of shard: ShardID) -> RaftInspection? {
        engine.flatMap { (0..<$0.inspectedGroups).lazy.map($0.inspectGroup).first { $0.shard == shard } }?.raft
    }

    // MARK: The process, whatever it is at the moment

    /// Somebody has connected to this node. `nil` if no process runs.
    func accept(_ authority: Authority, at now: UInt64) -> ConnectionID? {
        engine?.opened(authority: authority, dialled: nil, now: monotonic(now))
            ?? newcomer?.opened(authority: authority)
    }

    func received(_ bytes: UnsafeRawBufferPointer, on id: ConnectionID, at now: UInt64) {
        engine?.received(bytes, on: id, now: monotonic(now))
        newcomer?.received(bytes, on: id)
    }

    func closed(_ id: ConnectionID, at now: UInt64) {
        engine?.closed(id, now: monotonic(now))
        newcomer?.closed(id)
    }

    func completed(_ completion: DiskCompletion, at now: UInt64) {
        engine?.completed(completion, now: monotonic(now))
        newcomer?.completed(completion)
    }

    func takeOutput(_ id: ConnectionID) -> [OutputQueue.Part] {
        engine?.takeOutput(id) ?? newcomer?.takeOutput(id) ?? []
    }
}
