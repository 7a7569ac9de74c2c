import SuanpanClearingModel

/// A message between a client and a node that is small or rare. Such a message is encoded and decoded as a whole.
///
/// Payments are different: `Submit` and `Decisions` write and read their records without copying them first.
public protocol ClientMessage: WireStruct {
    static var frameType: FrameType { get }
}

extension ClientMessage {
    /// Appends the whole frame.
    public func encode(request: UInt64, into writer: inout WireWriter) {
        writer.frame(Self.frameType, request: request) { encode(into: &$0) }
    }

    /// Appends the whole frame to the bytes that wait to be sent on a connection.
    public func encode(request: UInt64, into queue: inout OutputQueue) {
        queue.write { encode(request: request, into: &$0) }
    }
}

/// The first frame from each side of a connection. Other frames are accepted only after this frame. It is sent before
/// the version is agreed, so it has the layout of the sender's lowest version. Up to the name, that never changes.
public struct Hello: ClientMessage, Hashable {
    public static let frameType = FrameType.hello

    /// What the sender is. This only says which messages it will use. The certificate decides what it may do.
    public enum Side: UInt8, Sendable, CaseIterable {
        /// A participant, operator or regulator.
        case client = 0
        case peer = 1
        /// A node that serves a client.
        case node = 2
        /// A node that lacks an incarnation or a map. It serves only `BootstrapRequest`.
        case newcomer = 3
    }

    /// The cluster versions that the sender supports. Both sides use the highest one that both support.
    public var minimumVersion = UInt16(ClusterVersion.lowestSpoken.rawValue)
    public var maximumVersion = UInt16(ClusterVersion.highest.rawValue)
    public var cluster: ClusterID
    public var side: Side
    /// The replica identity of the sending node; `nil` for a client, and for a newcomer on an empty disk.
    public var replica: ReplicaID?
    /// Name and version of the program, for logs. Any text is allowed.
    public var name: String
    /// The number of the sender's map; 0 = it has none, or is a client.
    public var mapNumber: UInt64
    /// The epoch of the sender's map.
    public var lineage = Lineage()
    /// A random number of the sender's process. Only peers get it.
    public var process: UInt64 = 0
    /// The version that the sender's map requires. Only peers get it.
    public var requiredVersion = ClusterVersion.first
    /// The digest of what is fixed in the sender's map. A node must send it to a peer. A client that has a topology
    /// file should send it.
    public var digest: TopologyDigest?

    public init(
        cluster: ClusterID, side: Side, replica: ReplicaID? = nil, name: String, mapNumber: UInt64 = 0,
        digest: TopologyDigest? = nil
    ) {
        self.mapNumber = mapNumber
        self.digest = digest
        self.cluster = cluster
        self.side = side
        self.replica = replica
        self.name = name
    }

    /// The version of all later frames, unless there is a `versionError`.
    public var commonVersion: ClusterVersion { min(ClusterVersion(field: maximumVersion), .highest) }

    /// Why this program cannot talk to the sender; `nil` if they have a version in common.
    public var versionError: String? {
        let lowest = max(ClusterVersion(field: minimumVersion), .lowestSpoken)
        return commonVersion >= lowest ? nil : Self.difference(maximumVersion)
    }

    /// A text that both sides can read.
    static func difference(_ version: UInt16) -> String {
        "one side speaks cluster version \(ClusterVersion.highest), and the other one version \(version): "
            + "upgrade the older program"
    }

    public static let blank = Hello(cluster: .blank, side: .client, name: "")

    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&minimumVersion)
        try coder.field(&maximumVersion)
        try coder.check(minimumVersion <= maximumVersion, "hello versions", minimumVersion)
        try coder.field(&cluster)
        try coder.field(&side, "hello side")
        var node = replica?.node
        var incarnation = replica?.incarnation
        try coder.field(&node)
        try coder.field(&incarnation)
        if let node, let incarnation { replica = ReplicaID(node: node, incarnation: incarnation) }
        if side == .client {
            try coder.check(node == nil && incarnation == nil, "hello node of a client", node?.rawValue ?? 0)
        } else if side != .newcomer {
            try coder.check(replica != nil, "hello incarnation", incarnation?.rawValue ?? 0)
        }
        try coder.field(&name)
        // Another version may have other fields from here on, and must still learn why it is refused.
        guard !coder.isReading || versionError == nil else { return }
        try coder.field(&mapNumber)
        if ClusterMap.epoch(of: mapNumber) > .zero { try coder.field(&lineage) }
        if side == .peer {
            try coder.field(&process)
            try coder.field(&requiredVersion)
        }
        if var digest { try coder.field(&digest) }
    }

    public init(decoding reader: inout WireReader) throws(WireError) {
        self = .blank
        try fields(&reader)
        if versionError != nil {
            _ = try reader.raw(reader.left)
        } else if reader.left > 0 {
            digest = try TopologyDigest(decoding: &reader)
        }
    }
}
