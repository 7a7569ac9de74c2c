import Foundation
import SuanpanClearingModel
import SuanpanWire
import Testing

/// Holds the examples and tables of docs/reference/protocol.md against the code.
@Suite("docs/reference/protocol.md")
struct ProtocolDocumentTests {
    let text: String

    init() throws {
        let root = URL(fileURLWithPath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
            .deletingLastPathComponent()
        text = try String(contentsOf: root.appendingPathComponent("docs/reference/protocol.md"), encoding: .utf8)
    }

    /// The bytes of the block that begins with "```hex NAME". A final ".." stands for zeros up to the frame's length.
    func example(_ name: String) throws -> [UInt8] {
        let start = try #require(text.range(of: "```hex \(name)\n"))
        let end = try #require(text.range(of: "```", range: start.upperBound..<text.endIndex))
        let words = text[start.upperBound..<end.lowerBound].split(whereSeparator: \.isWhitespace)
        let bytes = words.compactMap { UInt8($0, radix: 16) }
        guard words.last == ".." else { return bytes }
        let length = bytes.prefix(4).reversed().reduce(0) { $0 << 8 | Int($1) }
        return bytes + repeatElement(0, count: max(0, length - bytes.count))
    }

    /// The cells of each row of the table whose header begins with this text.
    func table(_ header: String) throws -> [[String]] {
        let start = try #require(text.range(of: header))
        let lines = text[start.lowerBound...].split(separator: "\n", omittingEmptySubsequences: false)
        let rows = lines.dropFirst(2).prefix { $0.hasPrefix("|") }
        return rows.map { row in row.split(separator: "|").map { $0.trimmingCharacters(in: .whitespaces) } }
    }

    func frame(_ build: (inout WireWriter) -> Void) -> [UInt8] {
        var writer = WireWriter()
        build(&writer)
        return writer.bytes
    }

    @Test("example frames are what the code writes")
    func examples() throws {
        let cluster = try #require(ClusterID("00112233445566778899aabbccddeeff"))
        let hello = Hello(cluster: cluster, side: .client, name: "example")
        #expect(try example("hello") == frame { hello.encode(request: 0, into: &$0) })
        var payment = Instruction(
            id: try #require(TransactionID("104-7-20261123-42")), kind: .agreementDebit, amount: 2_500, currency: 156,
            creditor: ParticipantID(7))
        payment.reference = 9
        payment.agreement = 77
        #expect(try example("submit") == frame { Submit.encode(request: 5, shard: ShardID(3), payment, into: &$0) })
        var request = payment
        request.authorisedBy = .debtor
        request.timeoutOrReason = 30
        let response = frame { Submit.encode(request: 5, shard: ShardID(3), request.accepting, into: &$0) }
        #expect(try example("approval") == response)
        let decision = Decision(
            outcome: .accepted, status: .decided, slot: 0, window: WindowID(1),
            index: LogIndex(1_234), shard: ShardID(3), ledgerTime: WallTime(rawValue: 1_795_420_800_123_456))
        let reply = frame { writer in
            [decision].withUnsafeBufferPointer {
                Decisions.encode(.submitReply, request: 5, shard: ShardID(3), $0, into: &writer)
            }
        }
        #expect(try example("submitReply") == reply)
        let refusal = Refusal(.notLeader, shard: ShardID(3), leader: NodeID(2), leaderAddress: "127.77.1.2:7402")
        #expect(try example("refusal") == frame { refusal.encode(request: 5, into: &$0) })
        #expect(
            try example("query") == frame { Query(shard: ShardID(3), ids: [payment.id]).encode(request: 6, into: &$0) })
        let subscribe = Subscribe(
            shard: ShardID(3), participant: ParticipantID(104), cluster: cluster, next: Ordinal(1_000))
        #expect(try example("subscribe") == frame { subscribe.encode(request: 7, into: &$0) })
        let feed = frame { FeedFrame.encode(request: 7, shard: ShardID(3), next: Ordinal(1_002), lines: [], into: &$0) }
        #expect(try example("feed") == feed)
        let settled = WindowRequest(.settled(WindowID(5), digest: 0x0123_4567_89AB_CDEF))
        #expect(try example("window") == frame { settled.encode(request: 8, into: &$0) })
        let report = ReportRequest(shard: ShardID(3), window: WindowID(5))
        #expect(try example("report") == frame { report.encode(request: 9, into: &$0) })
        let deposit = Instruction(
            id: try #require(TransactionID("104-900-20261123-31")), kind: .deposit, amount: 500_000, currency: 156,
            creditor: .none)
        #expect(deposit.error == nil)
        let refund = Instruction.refund(1_000, of: payment, id: try #require(TransactionID("7-7-20261124-1")))
        #expect(refund.error == nil)
        #expect(try example("refund") == frame { Submit.encode(request: 11, shard: ShardID(3), refund, into: &$0) })
        let signing = Instruction.sign(
            try #require(TransactionID("104-7-20261123-44")), paying: 0, currency: 156, to: ParticipantID(7),
            maximumAmount: 50_000, validUntil: .none, timeout: .tenths(30))
        let approval = signing.accepting(agreement: 78)
        #expect(signing.error == nil && approval.error == nil)
        #expect(try example("sign") == frame { Submit.encode(request: 13, shard: ShardID(3), approval, into: &$0) })
        let successor = try #require(TransactionID("105-7-20261123-43"))
        let note = Instruction.note(payment.id, resumedBy: successor)
        #expect(note.error == nil)
        #expect(try example("note") == frame { Submit.encode(request: 12, shard: ShardID(3), note, into: &$0) })
        #expect(try example("deposit") == frame { Submit.encode(request: 10, shard: ShardID(3), deposit, into: &$0) })
    }

    @Test("the example of a conditional change, and of its conflict, is what the code writes")
    func conditionalChange() throws {
        let held = DirectoryChange.calendar(CalendarOverrides(heldFrom: BusinessDay(20_780)))
        let request = ConditionalChangeRequest(changes: [ConditionalChange(from: .calendar(.blank), to: held)])
        #expect(try example("conditionalChange") == frame { request.encode(request: 15, into: &$0) })
        let opened = DirectoryChange.calendar(CalendarOverrides(openedThrough: BusinessDay(20_781)))
        let reply = DirectoryChangeReply(
            version: DirectoryVersion(9), failures: [.init(change: 0, error: .conflict, present: opened)])
        #expect(try example("conflict") == frame { reply.encode(request: 15, into: &$0) })
        #expect(try ConditionalChangeRequest.decode(Array(example("conditionalChange").dropFirst(16))) == request)
        #expect(try DirectoryChangeReply.decode(Array(example("conflict").dropFirst(16))) == reply)
    }

    @Test("the slots of the routing example are the router's")
    func slots() throws {
        let rows = try table("| debtor | slot |")
        #expect(rows.count == 8)
        for cells in rows {
            let debtor = ParticipantID(try #require(UInt32(cells[0])))
            #expect(SlotMap.slot(of: debtor.direct) == Int(cells[1]), "\(debtor)")
        }
    }

    @Test func listsExactlyTheOutcomes() throws {
        let expected = Outcome.allCases.map { outcome -> [String] in
            let row = outcome.row
            let reason: String = row.isoReason ?? ""
            let repairer: String = outcome.repairedBy?.rawValue ?? ""
            return [
                "\(outcome.rawValue)", "`\(row.name)`", reason, row.disposition.rawValue, row.guidance.rawValue,
                repairer,
            ]
        }
        #expect(try table("| code | outcome |") == expected)
    }

    @Test func namesTheDeclineReasons() {
        let reasons = Outcome.declineReasons
        let range = "\(reasons.lowerBound.rawValue) to \(reasons.upperBound.rawValue)"
        let isNamed = text.contains("The decline reasons are the outcomes \(range).")
        #expect(isNamed, "the page must say \(range)")
    }

    @Test func listsExactlyTheStatuses() throws {
        let listed = try table("| code | status |").map { "\($0[0]) \($0[1])" }
        let expected = SubmitStatus.allCases.filter { $0 != .needsDuplicateCheck }.map { "\($0.rawValue) \($0)" }
        #expect(listed == expected)
    }

    @Test func listsExactlyTheRefusals() throws {
        let listed = try table("| code | refusal |").map { "\($0[0]) \($0[1]) \($0[2])" }
        let expected = RefusalCode.allCases.map { "\($0.rawValue) `\($0.name)` \($0.isTransient ? "yes" : "no")" }
        #expect(listed == expected)
    }

    @Test func listsExactlyTheKinds() throws {
        let listed = try table("| kind | name |").map { "\($0[0]) \($0[1])" }
        let expected = InstructionKind.allCases.map { "\($0.rawValue) `\($0)`" }
        #expect(listed == expected)
    }

    /// A row may have two types: a request and its reply.
    @Test func listsExactlyTheFrameTypesOfClients() throws {
        let rows = try table("| type | name | purpose |")
        let numbers: [String] = rows.flatMap { $0[0].components(separatedBy: ", ") }
        let names: [String] = rows.flatMap { $0[1].components(separatedBy: ", ") }
        let types = FrameType.allCases.filter { $0.rawValue < FrameType.raft.rawValue }
        #expect(numbers == types.map { "\($0.rawValue)" })
        #expect(names == types.map { "\($0)" })
    }
}
