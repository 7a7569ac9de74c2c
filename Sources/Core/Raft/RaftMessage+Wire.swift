import SuanpanClearingModel
import SuanpanWire

// Layout, little endian. Several messages stand behind each other in one frame.
//
//     0   4  length of the whole message, payloads included
//     4   2  group
//     6   1  kind
//     7   1  flags (bit 0: granted, transfer, probe, recovering or quarantined, by kind; of a heartbeat also
//            bit 1: recovery grant)
//     8  16  from, to: node and incarnation of each
//     24  8  term
//     32  .. fields of the kind; of an append: sequence, previous index and term, commit (8 each), number of entries
//            (4), per entry term (8), kind (1), zero (3), length (4) and CRC-32C (4) of its payload, then the payloads;
//            of a recovering replica's reply, last: the nonce (8); of a recovery grant: nonce and index (8 each);
//            of the two bootstrap messages: the nonce (8), and of the first the sum (8)
extension RaftMessage {
    static let headerSize = 32
    static let entryHeaderSize = 20
    /// Terms, indexes and sequences beyond this are no number that a cluster reaches; arithmetic on them stays safe.
    static let maximumNumber: UInt64 = 1 << 56

    private enum Kind: UInt8 {
        case preVote = 1
        case preVoteReply = 2
        case vote = 3
        case voteReply = 4
        case append = 5
        case appendReply = 6
        case appendReject = 7
        case heartbeat = 8
        case heartbeatReply = 9
        case timeoutNow = 10
        case newDisk = 11
        case allDisksNew = 12
    }

    /// Kind and flag bit 0.
    private var tag: (Kind, Bool) {
        switch body {
        case .preVote(let candidacy): (.preVote, candidacy.transfer)
        case .preVoteReply(let granted): (.preVoteReply, granted)
        case .vote(let candidacy): (.vote, candidacy.transfer)
        case .voteReply(let granted): (.voteReply, granted)
        case .append(let append): (.append, append.probe)
        case .appendReply(_, let report): (.appendReply, report.nonce != nil)
        case .appendReject(_, let report): (.appendReject, report.nonce != nil)
        case .heartbeat(let heartbeat): (.heartbeat, heartbeat.quarantined)
        case .heartbeatReply(_, _, let report): (.heartbeatReply, report.nonce != nil)
        case .timeoutNow: (.timeoutNow, false)
        case .newDisk: (.newDisk, false)
        case .allDisksNew: (.allDisksNew, false)
        }
    }

    package var encodedSize: Int {
        let fields =
            switch body {
            case .preVote, .vote: 16
            case .preVoteReply, .voteReply, .timeoutNow: 0
            case .newDisk: 16
            case .allDisksNew: 8
            case .append(let append): append.entries.reduce(36) { $0 + Self.entryHeaderSize + $1.payload.count }
            case .appendReply(_, let report): 8 + Self.encodedSize(report)
            case .appendReject(_, let report): 24 + Self.encodedSize(report)
            case .heartbeat(let heartbeat): heartbeat.grant == nil ? 24 : 40
            case .heartbeatReply(_, _, let report): 16 + Self.encodedSize(report)
            }
        return Self.headerSize + fields
    }

    /// Appends the wire form: fields are copied, entry payloads go by reference.
    package func encode(into queue: inout OutputQueue) {
        queue.write { encodeFields(into: &$0) }
        guard case .append(let append) = body else { return }
        for entry in append.entries where entry.payload.count > 0 { queue.write(entry.payload) }
    }

    /// Appends everything but the payloads of entries: the whole message where it has none.
    package func encodeFields(into writer: inout WireWriter) {
        let (kind, flag) = tag
        var flags: UInt8 = flag ? 1 : 0
        if case .heartbeat(let heartbeat) = body, heartbeat.grant != nil { flags |= 2 }
        // A tuple is written in one step. Its fields are aligned, so it has no padding.
        writer.value(
            (
                UInt32(encodedSize), group.rawValue, kind.rawValue, flags, from.node.rawValue,
                from.incarnation.rawValue, to.node.rawValue, to.incarnation.rawValue, term.rawValue
            ))
        switch body {
        case .preVote(let candidacy), .vote(let candidacy):
            writer.id(candidacy.lastIndex)
            writer.id(candidacy.lastTerm)
        case .preVoteReply, .voteReply, .timeoutNow: break
        case .newDisk(let nonce, let all):
            writer.u64(nonce.rawValue)
            writer.u64(all)
        case .allDisksNew(let nonce): writer.u64(nonce.rawValue)
        case .append(let append):
            let previous: (index: UInt64, term: UInt64) = (append.previousIndex.rawValue, append.previousTerm.rawValue)
            writer.value((append.sequence, previous, append.commit.rawValue, UInt32(append.entries.count)))
            for entry in append.entries {
                let payload: (length: UInt32, crc: UInt32) = (UInt32(entry.payload.count), entry.payload.checksum)
                writer.value((entry.term.rawValue, UInt32(entry.kind.rawValue), payload))
            }
        case .appendReply(let match, let report):
            writer.id(match)
            Self.encode(report, into: &writer)
        case .appendReject(let reject, let report):
            writer.id(reject.previousIndex)
            writer.id(reject.hintIndex)
            writer.id(reject.hintTerm)
            Self.encode(report, into: &writer)
        case .heartbeat(let heartbeat):
            writer.u64(heartbeat.sequence)
            writer.id(heartbeat.commit)
            writer.id(heartbeat.match)
            guard let grant = heartbeat.grant else { break }
            writer.u64(grant.nonce.rawValue)
            writer.id(grant.index)
        case .heartbeatReply(let match, let wall, let report):
            writer.id(match)
            writer.id(wall)
            Self.encode(report, into: &writer)
        }
    }

    private static func encode(_ report: FollowerReport, into writer: inout WireWriter) {
        writer.value((report.sequence, report.matched.rawValue, report.lastIndex.rawValue))
        if let nonce = report.nonce { writer.u64(nonce.rawValue) }
    }

    private static func encodedSize(_ report: FollowerReport) -> Int { report.nonce == nil ? 24 : 32 }

    // MARK: - Decoding

    /// Reads the next of several messages. Copies the payloads and checks them against the CRC that came with them.
    package static func decode(_ reader: inout WireReader) throws(WireError) -> RaftMessage {
        let length = Int(try reader.u32())
        guard length >= headerSize, length <= Limits.maximumFrameBytes else {
            throw .invalid(field: "raft message length", value: UInt64(length))
        }
        var body = WireReader(try reader.raw(length - 4))
        let message = try decodeFields(&body)
        try body.expectEnd()
        return message
    }

    private static func decodeFields(_ reader: inout WireReader) throws(WireError) -> RaftMessage {
        let group = try reader.id(ShardID.self)
        let kindValue = try reader.u8()
        guard let kind = Kind(rawValue: kindValue) else {
            throw .invalid(field: "raft message kind", value: UInt64(kindValue))
        }
        let flags = try reader.u8()
        guard flags <= (kind == .heartbeat ? 3 : 1) else {
            throw .invalid(field: "raft message flags", value: UInt64(flags))
        }
        let from = try reader.replica()
        let to = try reader.replica()
        let term = Term(try number(&reader, "raft term"))
        let body = try decodeBody(kind, flags: flags, term: term, &reader)
        return RaftMessage(group: group, from: from, to: to, term: term, body: body)
    }

    private static func decodeBody(
        _ kind: Kind, flags: UInt8, term: Term, _ reader: inout WireReader
    ) throws(WireError) -> Body {
        let flag = flags & 1 == 1
        switch kind {
        case .preVote: return .preVote(try candidacy(&reader, flag))
        case .preVoteReply: return .preVoteReply(granted: flag)
        case .vote: return .vote(try candidacy(&reader, flag))
        case .voteReply: return .voteReply(granted: flag)
        case .append: return .append(try append(&reader, probe: flag, term: term))
        case .appendReply: return .appendReply(match: try index(&reader), try report(&reader, flag))
        case .appendReject:
            let reject = AppendReject(
                previousIndex: try index(&reader), hintIndex: try index(&reader),
                hintTerm: Term(try number(&reader, "raft hint term")))
            return .appendReject(reject, try report(&reader, flag))
        case .heartbeat:
            let sequence = try number(&reader, "raft sequence")
            let commit = try index(&reader)
            let match = try index(&reader)
            let grant =
                flags & 2 == 2
                ? RecoveryGrant(nonce: RecoveryNonce(rawValue: try reader.u64()), index: try index(&reader)) : nil
            return .heartbeat(
                Heartbeat(sequence: sequence, commit: commit, match: match, quarantined: flag, grant: grant))
        case .heartbeatReply:
            let match = try index(&reader)
            let wall = WallTime(try number(&reader, "raft wall clock"))
            return .heartbeatReply(match: match, wall: wall, try report(&reader, flag))
        case .timeoutNow: return .timeoutNow
        case .newDisk: return .newDisk(RecoveryNonce(rawValue: try reader.u64()), all: try reader.u64())
        case .allDisksNew: return .allDisksNew(RecoveryNonce(rawValue: try reader.u64()))
        }
    }

    @inline(__always)
    private static func number(_ reader: inout WireReader, _ field: StaticString) throws(WireError) -> UInt64 {
        let value = try reader.u64()
        guard value <= maximumNumber else { throw .invalid(field: field, value: value) }
        return value
    }

    private static func index(_ reader: inout WireReader) throws(WireError) -> LogIndex {
        LogIndex(try number(&reader, "raft log index"))
    }

    private static func candidacy(_ reader: inout WireReader, _ transfer: Bool) throws(WireError) -> Candidacy {
        let lastIndex = try index(&reader)
        return Candidacy(lastIndex: lastIndex, lastTerm: Term(try number(&reader, "raft term")), transfer: transfer)
    }

    private static func report(_ reader: inout WireReader, _ isRecovering: Bool) throws(WireError) -> FollowerReport {
        let sequence = try number(&reader, "raft sequence")
        return FollowerReport(
            sequence: sequence, matched: try index(&reader), lastIndex: try index(&reader),
            nonce: isRecovering ? RecoveryNonce(rawValue: try reader.u64()) : nil)
    }

    private static func append(_ reader: inout WireReader, probe: Bool, term: Term) throws(WireError) -> Append {
        var append = Append(
            sequence: try number(&reader, "raft sequence"), previousIndex: try index(&reader),
            previousTerm: Term(try number(&reader, "raft term")), commit: try index(&reader), probe: probe, entries: [])
        let count = try reader.count("raft entries", atMost: Limits.maximumAppendEntries)
        var headers = WireReader(try reader.raw(count * entryHeaderSize))
        append.entries.reserveCapacity(count)
        var index = append.previousIndex
        var lowest = append.previousTerm
        for _ in 0..<count {
            let header = try entryHeader(&headers)
            // Terms in a log never fall, and a leader has nothing from a later term than its own.
            guard header.term >= lowest, header.term <= term else {
                throw .invalid(field: "raft entry term", value: header.term.rawValue)
            }
            lowest = header.term
            index = index.next
            let payload = Slab(copying: try reader.raw(header.length))
            guard payload.checksum == header.checksum else {
                throw .invalid(field: "raft entry checksum", value: UInt64(header.checksum))
            }
            if header.kind == .configuration { _ = try Membership(decoding: payload) }
            append.entries.append(RaftEntry(index: index, term: header.term, kind: header.kind, payload: payload))
        }
        return append
    }

    private static func entryHeader(
        _ reader: inout WireReader
    ) throws(WireError) -> (term: Term, kind: EntryKind, length: Int, checksum: UInt32) {
        let term = Term(try number(&reader, "raft entry term"))
        let kindValue = try reader.u8()
        guard let kind = EntryKind(rawValue: kindValue) else {
            throw .invalid(field: "raft entry kind", value: UInt64(kindValue))
        }
        let padding = (try reader.u8(), try reader.u16())
        guard padding == (0, 0) else { throw .invalid(field: "raft entry padding", value: UInt64(padding.1)) }
        let length = try reader.count("raft entry length", atMost: Limits.maximumEntryBytes)
        return (term, kind, length, try reader.u32())
    }
}
