import SuanpanAudit
import SuanpanClearingModel
import SuanpanEngine
import SuanpanLedger
import SuanpanRaft

/// What the checker knows about one node with one particular disk, including its replicas of all groups.
final class NodeTrack {
    let replica: ReplicaID
    let files: DiskFiles
    let log: LogFollower
    /// `nil` while no process runs.
    var engine: (any EngineView)?
    /// The shards of the node's groups, and their stamps after the last iteration. Groups come and go.
    private(set) var places: [ShardID] = []
    var stamps: [UInt64] = []
    /// For each shard, the replica as it was when this process last removed it.
    private(set) var asleep: [RaftInspection?]
    /// For each shard, whether any process on this disk has removed it.
    private(set) var wasRemoved: [Bool]
    /// For each shard and index, whether an entry was ever written to this disk.
    private var given: [[Bool]]
    /// The number of the map that the node has used last.
    var mapNumber: UInt64 = 0
    /// When bytes of each peer last reached this process.
    var heardAt: [ReplicaID: MonotonicTime] = [:]
    /// For each shard, the group after the last iteration of this process; `nil` before its first iteration.
    var last: [GroupInspection?]
    /// For each shard, the membership in force after the last iteration of this process, and its index.
    var memberships: [(index: LogIndex, membership: Membership)?]
    /// For each shard, the term and vote that are durable on the disk.
    var durableVotes: [DurableVote]
    /// For each shard, the term and vote that this process has shown, or that it found on its disk.
    var votes: [DurableVote]
    /// For each shard, the newest checkpoint whose name is durable.
    var checkpoints: [LogIndex]
    /// Checkpoints that were renamed, while the directory is not synced yet.
    var namedCheckpoints: [(shard: ShardID, index: LogIndex)] = []
    /// For each shard and each other shard, the state of their streams after the last iteration.
    var streams: [[StreamInspection]]
    /// For each shard, the last settlement window that this process was seen to close.
    var closedWindows: [WindowID]
    /// The disk was damaged and is not known to be repaired.
    var isDamaged = false
    /// For each shard, the last entry that the disk may have contained when it was damaged.
    var heldWhenHarmed: [LogIndex]
    /// The last committed entry of each shard that the disk had before it lost a file, until the replica starts again.
    var committedBeforeLoss: [ShardID: (index: LogIndex, term: Term)] = [:]
    /// The disk was damaged at some time, or has entries that its shard has lost. The effects may appear late.
    var wasDamaged = false
    /// Whether a peer has ever sent this replica a snapshot.
    var hasSnapshots = false
    /// For each shard, whether the replica has ever been a voter since its disk was empty.
    private var hasBegun: [Bool]

    init(_ replica: ReplicaID, disk: any DiskView, topology: ClusterTopology) {
        self.replica = replica
        files = DiskFiles(disk)
        log = LogFollower(replica: replica, cluster: topology.cluster, shardCount: topology.shardCount)
        let count = topology.placements.count
        asleep = Array(repeating: nil, count: count)
        wasRemoved = Array(repeating: false, count: count)
        given = Array(repeating: [], count: count)
        last = Array(repeating: nil, count: count)
        memberships = Array(repeating: nil, count: count)
        durableVotes = Array(repeating: DurableVote(), count: count)
        votes = durableVotes
        checkpoints = Array(repeating: .zero, count: count)
        hasBegun = Array(repeating: false, count: count)
        heldWhenHarmed = checkpoints
        closedWindows = Array(repeating: .zero, count: count)
        streams = Array(repeating: Array(repeating: StreamInspection(), count: count), count: count)
    }

    /// This disk is an old image of the other one.
    func inherit(from other: NodeTrack) {
        given = other.given
        heldWhenHarmed = other.heldWhenHarmed
        wasRemoved = other.wasRemoved
    }

    /// A process starts with this disk.
    func begin(_ engine: any EngineView) {
        self.engine = engine
        votes = durableVotes
        places = []
        stamps = []
        heardAt = [:]
        for shard in last.indices {
            asleep[shard] = nil
            forgetGroup(shard)
        }
        log.forgetScan()
    }

    /// The process has other groups than after its last iteration.
    func regroup(_ engine: any EngineView) {
        let shards = (0..<engine.inspectedGroups).map { engine.inspectGroup($0).shard }
        for shard in places where !shards.contains(shard) { sleep(shard) }
        places = shards
        stamps = Array(repeating: 0, count: shards.count)
    }

    /// A replica was removed, and has no state any more.
    func sleep(_ shard: ShardID) {
        if let group = last[shard.position] { asleep[shard.position] = group.raft }
        wasRemoved[shard.position] = true
        forgetGroup(shard.position)
    }

    func forgetGroup(_ shard: Int) {
        last[shard] = nil
        memberships[shard] = nil
        closedWindows[shard] = .zero
        for other in streams[shard].indices { streams[shard][other] = StreamInspection() }
    }

    func give(_ index: LogIndex, of shard: ShardID) {
        while given[shard.position].count <= index.rawValue { given[shard.position].append(false) }
        given[shard.position][Int(index.rawValue)] = true
    }

    func wasGiven(_ index: LogIndex, of shard: ShardID) -> Bool {
        index.rawValue < given[shard.position].count && given[shard.position][Int(index.rawValue)]
    }

    /// Whether a replica has been recovering since it started on its empty disk. A process that ends before its disk
    /// has recorded that the replica may vote starts recovering again.
    func isNew(_ iteration: GroupIteration) -> Bool {
        let shard = iteration.shard.position
        let raft = iteration.raft
        if iteration.before == nil, raft.term == .zero, raft.lastIndex == .zero { hasBegun[shard] = false }
        if !raft.fence.contains(.noVote), !durableVotes[shard].isRecovering { hasBegun[shard] = true }
        return !hasBegun[shard]
    }

    /// Whether the replica would be recovering after a power cut: its hard state says so, or it has no term yet.
    func isRecovering(in shard: ShardID) -> Bool {
        let durable = log.vote(of: shard)
        return durable.isRecovering || durable.term == .zero
    }

    /// Remembers the last entries of the log, because the disk is about to be damaged. Those that wait for their sync
    /// count too: damage right before them hides them from the next scan.
    func noteHeld() {
        for shard in heldWhenHarmed.indices {
            let written = LogIndex(UInt64(given[shard].indices.last ?? 0))
            heldWhenHarmed[shard] = max(heldWhenHarmed[shard], log.last(of: ShardID(UInt16(shard))), written)
        }
    }

    /// A damaged disk has forgotten a vote, and the replica knows that. From now on the checker expects only what is
    /// left.
    func forgetVote(of group: GroupInspection) {
        let shard = group.shard.position
        durableVotes[shard].term = group.raft.term
        durableVotes[shard].vote = group.raft.vote
        votes[shard] = durableVotes[shard]
    }

    /// Reads the votes that are durable on the disk, if there are new ones.
    func rememberVotes() {
        guard log.takeVotesChanged() else { return }
        for shard in durableVotes.indices {
            let found = log.vote(of: ShardID(UInt16(shard)))
            if found.term >= durableVotes[shard].term { durableVotes[shard] = found }
        }
    }
}

extension ShardID {
    /// The position in a list with one element for each shard.
    var position: Int { Int(rawValue) }
}
