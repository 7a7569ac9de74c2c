import SuanpanClearingModel
import SuanpanRaft
import SuanpanWire

/// The encoded Raft messages for one peer. They wait for the end of the loop iteration, so that no node heartbeat
/// queues behind their entries.
struct Outbox {
    /// Messages with entries. Each has its own frame.
    private var large: OutputQueue = OutputQueue()
    /// Small messages, such as heartbeats and acknowledgements. One frame carries them for all shards.
    private var small: WireWriter = WireWriter()

    init(version: ClusterVersion = .lowestSpoken) { large.version = version }

    /// Returns the bytes of the message's frame.
    mutating func addLarge(_ message: RaftMessage) -> Int {
        let bytes: Int = message.encodedSize
        Self.beginFrame(of: bytes, in: &large)
        message.encode(into: &large)
        return FrameHeader.size + bytes
    }

    /// Returns the bytes of the message.
    mutating func addSmall(_ message: RaftMessage) -> Int {
        let before: Int = small.count
        message.encodeFields(into: &small)
        return small.count - before
    }

    /// Messages with entries go first, because the small messages may refer to these entries.
    mutating func move(to output: inout OutputQueue) {
        output.move(&large)
        guard small.count > 0 else { return }
        Self.beginFrame(of: small.count, in: &output)
        output.write(small)
        small.truncate(to: 0)
    }

    private static func beginFrame(of bytes: Int, in output: inout OutputQueue) {
        let length: Int = FrameHeader.size + bytes
        precondition(length <= Limits.maximumFrameBytes, "a Raft frame over the limit")
        output.write { $0.frameHeader(length: length, type: .raft, request: 0) }
    }
}
