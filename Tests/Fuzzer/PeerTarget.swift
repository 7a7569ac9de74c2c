import SuanpanClearingModel
import SuanpanEngineTestKit
import SuanpanFileFormats
import SuanpanLedger
import SuanpanLogStore
import SuanpanLogTestKit
import SuanpanRaft
import SuanpanWire
import Testing

@testable import SuanpanEngine

/// Decodes a frame between nodes: its type, and then its body. The result is a value or a `WireError`.
///
/// No engine gets the value. Peers are trusted, so a node rightly stops if one of them contradicts Raft.
func peer(_ input: [UInt8]) throws {
    guard let type = input.first.flatMap(FrameType.init) else { return }
    var body = Array(input.dropFirst())
    if type == .raft { repairAppend(&body) }
    if type == .repairReply { repairRepairReply(&body) }
    try body.withUnsafeBytes { body in
        var reader = WireReader(body)
        switch type {
        case .raft: while reader.left > 0 { _ = try RaftMessage.decode(&reader) }
        case .creditBatch: _ = try CreditBatch(decoding: body, key: anyKey)
        case .snapshotChunk: _ = try SnapshotChunk.decode(&reader)
        case .directoryUpdate: _ = try DirectoryUpdate.decode(UnsafeRawBufferPointer(rebasing: body.dropFirst(2)))
        case .runListReply, .runRequest:
            if type == .runRequest { _ = try reader.u64() }
            while reader.left > 0 { _ = FileName.run(try SortedRunName(decoding: &reader)).description }
        case .recordReply:
            _ = try reader.u64()
            while reader.left > 0 { _ = try StoredRecord(decoding: &reader) }
        default: _ = try values[type]?.decode(body)
        }
    }
}

/// The frames whose body is one value. Those that are neither here nor above have only integers and raw bytes.
private let values: [FrameType: any WireValue.Type] = [
    .hello: Hello.self, .refusal: Refusal.self, .nodeHeartbeat: NodeHeartbeat.self, .clusterMap: ClusterMap.self,
    .creditConfirmation: CreditConfirmation.self, .snapshotReply: SnapshotReply.self, .admission: Admission.self,
    .repairRequest: RepairRequest.self, .repairReply: RepairReply.self, .nodeReport: NodeReport.self,
    .removal: Removal.self, .resyncRequest: ResyncRequest.self, .resyncReply: ResyncPage.self,
    .revocationsReply: RevocationLists.self,
]

/// Puts the checksums of the entries right, if the first message is an append. Their headers precede all payloads.
private func repairAppend(_ body: inout [UInt8]) {
    let (headers, size) = (68, 20)
    guard body.count >= headers, case let count = Int(body.load(at: headers - 4) as UInt32) else { return }
    var payload = headers + count * size
    guard payload <= body.count else { return }
    for header in stride(from: headers, to: payload, by: size) {
        let end = payload + Int(body.load(at: header + 12) as UInt32)
        body.putChecksum(of: payload..<end, at: header + 16)
        payload = end
    }
}

/// Puts the checksums of the entries right. Each payload follows its header.
private func repairRepairReply(_ body: inout [UInt8]) {
    let size = 25
    var header = 30
    while header + size <= body.count {
        let payload = header + size
        header = payload + Int(body.load(at: payload - 8) as UInt32)
        body.putChecksum(of: payload..<header, at: payload - 4)
    }
}

/// What three nodes send each other while they clear payments, and while one of them returns with an empty disk.
func peerSeeds() throws -> [[UInt8]] {
    let fuzzed = try FuzzedCluster(nodes: 3)
    var frames: [FrameType: [Int: [UInt8]]] = [:]
    fuzzed.cluster.overhear = { bytes in
        var decoder = FrameDecoder()
        _ = bytes.withUnsafeBytes {
            // One frame of each length is variety enough.
            decoder.feed($0) { frames[$0.type, default: [:]][$1.count] = [$0.type.rawValue] + $1 }
        }
    }
    for seed in try participantSeeds() { fuzzed.send(seed) }
    fuzzed.cluster.kill(NodeID(3))
    fuzzed.cluster.wipe(NodeID(3))
    fuzzed.cluster.start(NodeID(3))
    try fuzzed.scenario.awaitVotes(of: fuzzed.cluster.machine(NodeID(3)))
    // The rarest frames begin as zeros.
    let blanks = FrameType.allCases.filter { frames[$0] == nil }.map { [$0.rawValue] + repeatElement(0, count: 64) }
    return frames.values.flatMap(\.values) + blanks
}

let anyKey = SipHash(key0: 1, key1: 2)

extension [UInt8] {
    /// Writes the CRC-32C of some bytes, if they are all there.
    mutating func putChecksum(of range: Range<Int>, at offset: Int) {
        guard range.lowerBound >= 0, range.upperBound <= count, offset + 4 <= count else { return }
        store(self[range].withUnsafeBytes { crc32c($0) }, at: offset)
    }
}
