import SuanpanClearingModel

/// The type of a frame. The raw values are part of the protocol and never change.
public enum FrameType: UInt8, Sendable, CaseIterable {
    // On every connection
    /// The first frame from each side, with its versions and cluster, and a node's replica identity.
    case hello = 1
    /// The sender closes the connection gracefully.
    case goodbye = 2
    // Between nodes and participants, operators or regulators
    case submit = 16
    case submitReply = 17
    case query = 18
    case queryReply = 19
    case refusal = 20
    case position = 21
    case positionReply = 22
    case cluster = 23
    case clusterReply = 24
    case directoryChange = 25
    case directoryChangeReply = 26
    case directoryList = 27
    case directoryListReply = 28
    case operate = 29
    case operateReply = 30
    case subscribe = 31
    case feed = 32
    case window = 33
    case windowReply = 34
    case report = 35
    case reportReply = 36
    case fetch = 37
    case fetchReply = 38
    case bootstrap = 39
    case bootstrapReply = 40
    case mapEdit = 41
    case mapEditReply = 42
    case census = 43
    case censusReply = 44
    case node = 45
    case nodeReply = 46
    case recovery = 47
    case recoveryReply = 48
    case backup = 49
    case backupReply = 50
    case restore = 51
    case restoreReply = 52
    /// The node tells its clients that another node has fallen silent. The body is the id of that node.
    case suspicion = 53
    /// Its reply is a `directoryChangeReply`.
    case conditionalChange = 54
    /// From cluster version 2 on.
    case revocations = 55
    /// Nodes also send it to each other, unasked.
    case revocationsReply = 56
    /// Ends the subscription with the same request id. It has no body and no reply. From cluster version 2 on.
    case unsubscribe = 57
    // Between nodes
    case raft = 64
    case creditBatch = 65
    case creditConfirmation = 66
    case nodeHeartbeat = 67
    case directoryPull = 68
    case directoryUpdate = 69
    case snapshotChunk = 71
    case snapshotReply = 72
    case recordRequest = 73
    case recordReply = 74
    case repairRequest = 75
    case repairReply = 76
    case runListRequest = 77
    case runListReply = 78
    case runRequest = 79
    case runReply = 80
    case clusterMap = 81
    case admission = 82
    case nodeReport = 83
    case removal = 84
    case resyncRequest = 85
    case resyncReply = 86
    case trialLoad = 87
}

/// The first 16 bytes of every frame: length of the whole frame (32), type (8), cluster version (8), zero (16),
/// request id (64). A reply has the request id of its request.
public struct FrameHeader: Hashable, Sendable {
    public static let size = 16

    public var length: Int
    public var type: FrameType
    public var request: UInt64
    public var version: ClusterVersion

    public init(length: Int, type: FrameType, request: UInt64, version: ClusterVersion = .lowestSpoken) {
        self.length = length
        self.type = type
        self.request = request
        self.version = version
    }
}

/// Why a connection's bytes cannot be read. The receiver sends a `refusal` with the reason and closes the connection.
public enum FrameError: Error, Hashable, Sendable, CustomStringConvertible {
    case tooLong(Int)
    case tooShort(Int)
    case unknownType(UInt8)
    case unsupportedVersion(UInt8)
    case reservedNotZero(UInt16)

    public var description: String {
        switch self {
        case .tooLong(let length): "frame of \(length) bytes; the limit is \(Limits.maximumFrameBytes)"
        case .tooShort(let length): "frame of \(length) bytes; a header alone has \(FrameHeader.size)"
        case .unknownType(let type): "unknown frame type \(type)"
        case .unsupportedVersion(let version): Hello.difference(UInt16(version))
        case .reservedNotZero(let value): "reserved header bytes hold \(value)"
        }
    }

    public var refusal: RefusalCode {
        switch self {
        case .tooLong: .frameTooLarge
        case .unsupportedVersion: .unsupportedVersion
        default: .malformed
        }
    }
}

extension FrameHeader {
    /// Reads a header and checks every field. `bytes` must have at least 16 bytes.
    @inlinable
    public static func parse(_ bytes: UnsafeRawBufferPointer) -> Result<FrameHeader, FrameError> {
        precondition(bytes.count >= size)
        let length = Int(UInt32(littleEndian: bytes.loadUnaligned(fromByteOffset: 0, as: UInt32.self)))
        let type = bytes[4]
        let version = ClusterVersion(bytes[5])
        let reserved = UInt16(littleEndian: bytes.loadUnaligned(fromByteOffset: 6, as: UInt16.self))
        let request = UInt64(littleEndian: bytes.loadUnaligned(fromByteOffset: 8, as: UInt64.self))
        // Hello and refusal have the same layout in every version. So two sides can always say why they disconnect.
        guard version.isKnown || type == FrameType.hello.rawValue || type == FrameType.refusal.rawValue else {
            return .failure(.unsupportedVersion(version.rawValue))
        }
        guard length >= size else { return .failure(.tooShort(length)) }
        guard length <= Limits.maximumFrameBytes else { return .failure(.tooLong(length)) }
        guard reserved == 0 else { return .failure(.reservedNotZero(reserved)) }
        guard let type = FrameType(rawValue: type) else { return .failure(.unknownType(type)) }
        return .success(FrameHeader(length: length, type: type, request: request, version: version))
    }
}

extension WireWriter {
    /// Appends a whole frame: the header, and then what `body` appends. The length is filled in at the end.
    @inlinable
    public mutating func frame(_ type: FrameType, request: UInt64, _ body: (inout WireWriter) -> Void) {
        let start = count
        frameHeader(length: 0, type: type, request: request)
        body(&self)
        patch(u32: UInt32(count - start), at: start)
    }

    /// Appends only a header. The rest of the frame is a slab, which is sent after the header without copying.
    @inlinable
    public mutating func frameHeader(length: Int, type: FrameType, request: UInt64) {
        value((UInt32(length), type.rawValue, version.rawValue, UInt16(0), request))
    }
}
