import SuanpanClearingModel

/// The map's number is encoded first. The topology's encoding leaves out what clients do not need, so those fields
/// follow it.
extension ClusterMap: WireStruct {
    public static let blank = ClusterMap(.blank, bootstrapID: 0)

    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&number)
        try coder.check(number > 0 && number >> 53 == 0, "map number", number)
        try coder.field(&bootstrapID)
        try coder.field(&requiredVersion)
        try coder.field(&activeVersion)
        try coder.check(.first <= activeVersion && activeVersion <= requiredVersion, "version", activeVersion.rawValue)
        try coder.field(&edits)
        try coder.field(&deadAfterSeconds)
        try coder.check(Self.deadAfterRange.contains(deadAfterSeconds), "dead after", deadAfterSeconds)
        try coder.field(&wantsRebalance, "wish for a rebalance")
        try coder.field(&topology)
        try coder.count(
            &topology.retainedDays, as: UInt8.self, "retained days", atMost: Limits.retainedDays.upperBound)
        try coder.list(&topology.distances, countAs: UInt16.self, "distances", atMost: Int(UInt16.max))
        try coder.values(&firstPlacements, count: topology.placements.count)
        for position in firstPlacements.indices { firstPlacements[position].shard = ShardID(UInt16(position)) }
        try coder.list(&incarnations, countAs: UInt16.self, "incarnations", atMost: Limits.maximumNodeIDs)
        try coder.ids(&leaving, countAs: UInt16.self, "leaving nodes", atMost: Limits.maximumNodes)
        try coder.list(&forks, countAs: UInt16.self, "forks", atMost: Int(UInt16.max))
        try coder.field(&backup)
        guard epoch > .zero else { return }
        try coder.field(&lineage)
        try coder.field(&restoredIn)
        try coder.list(&survivors, countAs: UInt16.self, "survivors", atMost: Limits.maximumNodes)
        try coder.list(&losses, countAs: UInt16.self, "losses", atMost: Int(UInt16.max))
        try coder.ids(&transfersLostIn, countAs: UInt16.self, "lost transfers", atMost: Limits.maximumShards + 1)
    }
}

extension EpochID: WireStruct {
    public static let blank = EpochID.initial

    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&number)
        if number > .zero { try coder.field(&random) }
    }
}

extension Lineage: WireStruct {
    public static let blank = Lineage()

    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.list(&epochs, countAs: UInt16.self, "epochs", atMost: Int(Epoch.last.rawValue))
    }
}

extension ClusterMap.Survivor: WireStruct {
    public static let blank = Self(.blank, since: .zero)

    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&replica)
        try coder.field(&since)
    }
}

extension ClusterMap.Loss: WireStruct {
    public static let blank = Self(.directory, in: .zero, kept: .zero)

    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&shard)
        try coder.field(&epoch)
        try coder.field(&kept)
        try coder.field(&certain)
        try coder.field(&certainAt)
        try coder.field(&isDown, "shard that is down")
        try coder.field(&givesUpPast, "given-up past")
    }
}

extension ClusterMap.Fork: WireStruct {
    public static let blank = Self(.directory, of: .blank, at: .zero)

    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&shard)
        try coder.field(&replica)
        try coder.field(&index)
        try coder.field(&certain)
        try coder.field(&certainAt)
    }
}

extension CityDistance: WireStruct {
    public static let blank = CityDistance(from: "", to: "", milliseconds: 0)

    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&from)
        try coder.field(&to)
        try coder.field(&milliseconds)
    }
}

/// One step of `cluster init` on one node. Also a node on an empty disk serves it.
public struct BootstrapRequest: Request, Hashable {
    public typealias Reply = BootstrapReply
    public static let frameType = FrameType.bootstrap

    public enum Step: UInt8, Sendable, CaseIterable {
        /// Changes nothing.
        case inspect
        /// An empty node stores `map`.
        case prepare
        /// A node that has stored `map` takes incarnation 1, and may vote from then on.
        case start
    }

    public var step: Step
    /// The first map; `nil` for `inspect`.
    public var map: ClusterMap?
    /// The node that gets the request. Another node refuses it.
    public var node: NodeID

    public init(_ step: Step, _ map: ClusterMap? = nil, to node: NodeID) {
        precondition((step == .inspect) == (map == nil), "only a change needs the map")
        self.step = step
        self.map = map
        self.node = node
    }

    public var senders: Senders { .operators }
    public func target(_ slots: SlotMap) -> RequestTarget { .node(node) }

    public static let blank = BootstrapRequest(.inspect, to: .zero)

    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&step, "bootstrap step")
        try coder.field(&node)
        guard step != .inspect else { return }
        var first = map ?? .blank
        try coder.field(&first)
        try coder.check(first.number == 1, "number of the first map", first.number)
        map = first
    }
}

/// The state of the node after the step. What it says is durable.
public struct BootstrapReply: ClientMessage, Hashable {
    public static let frameType = FrameType.bootstrapReply

    public enum State: UInt8, Sendable, CaseIterable {
        case empty
        /// The node has stored a first map, and has never voted.
        case prepared
        /// The node has an incarnation.
        case started
    }

    public var node: NodeID
    public var state: State
    /// The bootstrap id of the node's map; 0 = it has none.
    public var bootstrapID: UInt64
    /// The newest version that the node's program knows.
    public var highestVersion = ClusterVersion.highest

    public init(node: NodeID, state: State, bootstrapID: UInt64) {
        self.node = node
        self.state = state
        self.bootstrapID = bootstrapID
    }

    public static let blank = BootstrapReply(node: .zero, state: .empty, bootstrapID: 0)

    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&node)
        try coder.field(&state, "bootstrap state")
        try coder.field(&highestVersion)
        try coder.field(&bootstrapID)
    }
}

/// What an operator can change in the map. The directory's leader does the rest.
public enum MapEdit: Hashable, Sendable {
    /// Adds nodes without replicas. With `rebalance`, replicas move to them.
    case add([TopologyNode], rebalance: Bool)
    /// Moves all replicas off these nodes, and then drops them.
    case decommission([NodeID])
    /// Cancels the decommission of these nodes. Replicas that have moved stay where they are.
    case keep([NodeID])
    /// Starts a rebalance, or cancels it.
    case rebalance(Bool)
    case deadAfter(seconds: UInt32)
    /// Gives nodes other addresses or ports, all at once, so that two may swap theirs. Sites and machines stay.
    case readdress([TopologyNode])
    /// Raises the required version permanently, if all nodes know it.
    case upgrade(ClusterVersion)
}

/// A tag, then the values of the case.
extension MapEdit: WireValue {
    public func encode(into writer: inout WireWriter) {
        switch self {
        case .add(let nodes, let rebalance):
            writer.u8(rebalance ? 2 : 1)
            writer.u16(UInt16(nodes.count))
            for node in nodes { node.encode(into: &writer) }
        case .decommission(let nodes), .keep(let nodes):
            writer.u8(self == .keep(nodes) ? 4 : 3)
            writer.u16(UInt16(nodes.count))
            for node in nodes { writer.id(node) }
        case .rebalance(let isWanted): writer.u8(isWanted ? 5 : 6)
        case .deadAfter(let seconds):
            writer.u8(7)
            writer.u32(seconds)
        case .upgrade(let version):
            writer.u8(9)
            writer.id(version)
        case .readdress(let nodes):
            writer.u8(8)
            writer.u16(UInt16(nodes.count))
            for node in nodes { node.encode(into: &writer) }
        }
    }

    public init(decoding reader: inout WireReader) throws(WireError) {
        let tag = try reader.u8()
        switch tag {
        case 1, 2, 8:
            var nodes: [TopologyNode] = []
            try reader.list(&nodes, countAs: UInt16.self, "nodes", atMost: Limits.maximumNodes)
            self = tag == 8 ? .readdress(nodes) : .add(nodes, rebalance: tag == 2)
        case 3, 4:
            var nodes: [NodeID] = []
            try reader.ids(&nodes, countAs: UInt16.self, "nodes", atMost: Limits.maximumNodes)
            self = tag == 3 ? .decommission(nodes) : .keep(nodes)
        case 5, 6: self = .rebalance(tag == 5)
        case 7: self = .deadAfter(seconds: try reader.u32())
        case 9: self = .upgrade(try reader.id())
        default: throw .invalid(field: "map edit", value: UInt64(tag))
        }
    }
}

/// Changes the map. A repeated request that had succeeded gets `conflict`, so it changes nothing twice.
public struct MapEditRequest: Request, Hashable {
    public typealias Reply = MapEditReply
    public static let frameType = FrameType.mapEdit

    public var edit: MapEdit
    /// `ClusterMap.edits` of the map that the operator has seen.
    public var edits: UInt64

    public init(_ edit: MapEdit, after edits: UInt64) {
        self.edit = edit
        self.edits = edits
    }

    public var senders: Senders { .operators }
    public func target(_ slots: SlotMap) -> RequestTarget { .leader(.directory) }

    public static let blank = MapEditRequest(.rebalance(false), after: 0)

    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&edits)
        try coder.field(&edit)
    }
}

public struct MapEditReply: ClientMessage, Hashable {
    public static let frameType = FrameType.mapEditReply

    public enum Result: UInt8, Sendable, CaseIterable {
        /// The new map is committed.
        case done
        /// Another edit came first.
        case conflict
        /// The edit is wrong, or could not finish. `message` says why.
        case refused
    }

    public var result: Result
    /// The number of the newest map.
    public var number: UInt64
    public var message: String

    public init(_ result: Result, number: UInt64, message: String = "") {
        self.result = result
        self.number = number
        self.message = message
    }

    public static let blank = MapEditReply(.done, number: 0)

    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&result, "map edit result")
        try coder.field(&number)
        try coder.field(&message)
    }
}

/// Requests the map, and what a node has heard from all nodes.
public struct CensusRequest: Request, Hashable {
    public typealias Reply = Census
    public static let hasLargeReply = true
    public static let frameType = FrameType.census

    /// The node whose census is wanted. The directory's leader plans with its own. The encoding says only whether the
    /// receiver must be that leader.
    public var receiver: RequestTarget

    public init(to receiver: RequestTarget = .leader(.directory)) { self.receiver = receiver }

    public var senders: Senders { .overseers }
    public func target(_ slots: SlotMap) -> RequestTarget { receiver }

    public static let blank = CensusRequest()

    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        var needsLeader = receiver == .leader(.directory)
        try coder.field(&needsLeader, "census of the leader")
        if !needsLeader { receiver = .anyNode }
    }
}

/// The map, and the latest reports of the nodes. The planner needs nothing else.
public struct Census: ClientMessage, Hashable {
    public static let frameType = FrameType.censusReply

    public var map: ClusterMap
    /// The reports of the replying node and of those that it is connected to, in ascending order.
    public var reports: [NodeReport]
    /// The nodes that nobody has heard for `ClusterMap.deadAfter`. Only the directory's leader names any.
    public var dead: [NodeID]

    public init(map: ClusterMap, reports: [NodeReport], dead: [NodeID] = []) {
        self.map = map
        self.reports = reports
        self.dead = dead
    }

    public static let blank = Census(map: .blank, reports: [])

    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&map)
        try coder.list(&reports, countAs: UInt16.self, "node reports", atMost: Limits.maximumNodes)
        try coder.ids(&dead, countAs: UInt16.self, "dead nodes", atMost: Limits.maximumNodes)
    }
}

/// What a node sends to its peers every `Limits.reportInterval`: its replicas, and its room for more.
public struct NodeReport: WireStruct, Hashable {
    public var replica: ReplicaID
    /// The number of the map that the node uses.
    public var mapNumber: UInt64
    /// The newest version that the node's program knows.
    public var highestVersion = ClusterVersion.highest
    /// The free space on the node's disk; `.max` = not known.
    public var freeDiskBytes = UInt64.max
    public var freeMemoryBytes = UInt64.max
    /// In ascending order of shards.
    public var replicas: [ReplicaReport]

    public init(replica: ReplicaID, mapNumber: UInt64, replicas: [ReplicaReport] = []) {
        self.replica = replica
        self.mapNumber = mapNumber
        self.replicas = replicas
    }

    public subscript(shard: ShardID) -> ReplicaReport? { replicas.first { $0.shard == shard } }

    public static let blank = NodeReport(replica: .blank, mapNumber: 0)

    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&replica)
        try coder.field(&mapNumber)
        try coder.field(&highestVersion)
        try coder.field(&freeDiskBytes)
        try coder.field(&freeMemoryBytes)
        try coder.list(&replicas, countAs: UInt16.self, "replica reports", atMost: Limits.maximumShards + 1)
    }
}

/// One replica in a `NodeReport`.
public struct ReplicaReport: WireStruct, Hashable {
    /// How much of its shard a replica has.
    public enum Progress: UInt8, Sendable, CaseIterable, Comparable {
        /// The node's map does not want the replica, or it waits for a snapshot or for repairs.
        case unfit
        /// The replica applies the log, and still fetches old entries or sorted runs.
        case copying
        /// The replica lacks nothing that a peer has.
        case complete

        public static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }
    }

    public var shard: ShardID
    public var progress = Progress.complete
    public var applied = LogIndex.zero
    /// The entries of kept days that it lacks.
    public var missingEntries: UInt64 = 0
    /// The ordinals whose sorted runs it lacks, or has found damaged.
    public var missingRunRecords: UInt64 = 0
    /// Estimates of what the replica needs.
    public var diskBytes: UInt64 = 0
    public var memoryBytes: UInt64 = 0
    /// The records that it has applied in a second, averaged over about ten seconds.
    public var recordsPerSecond: UInt32 = 0
    /// The term in which it leads, after it has committed in it; `nil` = it does not lead.
    public var leadsIn: Term?
    /// Only a leader reports these: the replicas that vote in both the committed and the newest membership, and the
    /// other members of both.
    public var voters: [ReplicaID] = []
    public var others: [ReplicaID] = []

    public init(shard: ShardID) { self.shard = shard }

    public static let blank = ReplicaReport(shard: .directory)

    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&shard)
        try coder.field(&progress, "replica progress")
        try coder.field(&applied)
        try coder.field(&missingEntries)
        try coder.field(&missingRunRecords)
        try coder.field(&diskBytes)
        try coder.field(&memoryBytes)
        try coder.field(&recordsPerSecond)
        try coder.field(&leadsIn)
        try coder.list(&voters, countAs: UInt8.self, "voters", atMost: Limits.maximumMembers)
        try coder.list(&others, countAs: UInt8.self, "other members", atMost: Limits.maximumMembers)
    }
}
