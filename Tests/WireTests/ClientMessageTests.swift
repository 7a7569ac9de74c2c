import SuanpanClearingModel
import SuanpanWire
import Testing

@Suite("Messages of the client protocol")
struct ClientMessageTests {
    static func body(_ message: some ClientMessage) -> [UInt8] {
        var writer = WireWriter()
        message.encode(into: &writer)
        return writer.bytes
    }

    static func decode<M: ClientMessage>(_: M.Type, _ bytes: [UInt8]) throws -> M {
        try bytes.withUnsafeBytes { bytes throws(WireError) in try M.decode(bytes) }
    }

    /// Decodes and encodes again; the bytes must be the same.
    static func again<M: ClientMessage>(_ message: M) throws -> [UInt8] { body(try decode(M.self, body(message))) }

    @Test("each message comes back byte by byte")
    func roundTrip() throws {
        for message in Samples.all { #expect(try Self.again(message) == Self.body(message), "\(type(of: message))") }
    }

    @Test("fields come back as they were")
    func fields() throws {
        #expect(try Self.decode(Hello.self, Self.body(Samples.hello)) == Samples.hello)
        #expect(try Self.decode(Refusal.self, Self.body(Samples.refusal)) == Samples.refusal)
        #expect(try Self.decode(PositionReply.self, Self.body(Samples.position)) == Samples.position)
        #expect(try Self.decode(ClusterReply.self, Self.body(Samples.clusterReply)) == Samples.clusterReply)
        #expect(try Self.decode(WindowReply.self, Self.body(Samples.windowReply)) == Samples.windowReply)
        #expect(try Self.decode(ReportRequest.self, Self.body(Samples.reportRequest)) == Samples.reportRequest)
        #expect(try Self.decode(ReportReply.self, Self.body(Samples.reportReply)) == Samples.reportReply)
        #expect(try Self.decode(Census.self, Self.body(Samples.census)) == Samples.census)
        #expect(try Self.decode(BootstrapRequest.self, Self.body(Samples.prepare)) == Samples.prepare)
        #expect(try Self.decode(NodeReply.self, Self.body(NodeReply("ünï"))).text == "ünï")
        for edit in Samples.edits {
            #expect(try Self.decode(MapEditRequest.self, Self.body(MapEditRequest(edit, after: 4))).edit == edit)
        }
        for operation in Samples.windowOperations {
            #expect(try Self.decode(WindowRequest.self, Self.body(WindowRequest(operation))).operation == operation)
        }
        for operation in Samples.operations {
            #expect(try Self.decode(OperateRequest.self, Self.body(OperateRequest(operation))).operation == operation)
        }
    }

    @Test("a block, a default and a stand-in take no condition")
    func plainWrites() {
        let id = ParticipantID(1)
        for change in [DirectoryChange.block(.blank), .defaulted(id, true), .standIn(id, true)] {
            let request = ConditionalChangeRequest(changes: [ConditionalChange(from: nil, to: change)])
            #expect(throws: WireError.self) { try Self.again(request) }
        }
    }

    @Test("the conflicts of the longest profiles fit into one frame")
    func longestConflicts() {
        let profile = ParticipantProfile(
            participant: ParticipantID(1), name: String(repeating: "𠀀", count: Limits.profileName), bic: "ICBKCNBJXXX",
            clearingSystem: "CNAPS", memberID: String(repeating: "1", count: 35), codePrefix: "33",
            repairURL: String(repeating: "a", count: Limits.repairURL))
        let failures = (0..<ConditionalChangeRequest.maximumChanges).map {
            DirectoryChangeReply.Failure(change: $0, error: .conflict, present: .profile(profile))
        }
        let bytes = Self.body(DirectoryChangeReply(version: .zero, failures: failures)).count
        #expect(FrameHeader.size + bytes <= Limits.maximumFrameBytes)
    }

    @Test("the hello of another version is read far enough to refuse it")
    func olderHello() throws {
        var bytes = Array(Self.body(Samples.hello).dropLast(8))
        (bytes[0], bytes[2]) = (4, 4)
        #expect(try Self.decode(Hello.self, bytes).versionError != nil)
    }

    @Test("a digest follows the first placements, and tells bootstraps apart")
    func digest() {
        var first = ClusterMap(Samples.topology, bootstrapID: Samples.map.bootstrapID)
        first.topology.retainedDays = Samples.map.topology.retainedDays
        #expect(TopologyDigest(first) == TopologyDigest(Samples.map))
        first.bootstrapID += 1
        #expect(TopologyDigest(first).difference(from: TopologyDigest(Samples.map)) == "'bootstrapID'")
        let file = TopologyDigest(Samples.map.topology)
        #expect(file.difference(from: TopologyDigest(first), in: TopologyDigest.Key.routing) == nil)
    }

    @Test("a message that ends early, or goes on, is an error")
    func truncated() {
        func check<M: ClientMessage>(_ message: M) {
            let whole = Self.body(message)
            for length in 0..<whole.count {
                #expect(throws: WireError.self, "\(M.self) cut at \(length)") {
                    try Self.decode(M.self, Array(whole[..<length]))
                }
            }
            #expect(throws: WireError.self) { try Self.decode(M.self, whole + [0]) }
        }
        // A map cut at each of its 16 thousand bytes would take long and show nothing new. A node's texts fill their
        // frames.
        for message in Samples.all
        where Self.body(message).count < 1_000 && !(message is NodeReply || message is NodeRequest) { check(message) }
    }

    @Test("garbage is refused or read, never a trap", arguments: UInt64(1)...40)
    func garbage(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        func check<M: ClientMessage>(_ message: M, _ random: inout SeededRandom) {
            var bytes = Self.body(message)
            for _ in 0..<(1 + random.below(3)) where !bytes.isEmpty {
                bytes[Int(random.below(UInt64(min(bytes.count, 400))))] = UInt8(truncatingIfNeeded: random.next())
            }
            _ = try? Self.decode(M.self, bytes)
            let noise = (0..<random.below(200)).map { _ in UInt8(truncatingIfNeeded: random.next()) }
            _ = try? Self.decode(M.self, noise)
        }
        for message in Samples.all { check(message, &random) }
        let noise = (0..<random.below(300)).map { _ in UInt8(truncatingIfNeeded: random.next()) }
        noise.withUnsafeBytes {
            _ = try? Submit.decode($0)
            _ = try? Decisions.decode($0)
            _ = try? FeedFrame.decode($0)
        }
    }

    @Test("values that the format does not have are named")
    func invalidValues() {
        func error<M: ClientMessage>(_ message: M, _ change: (inout [UInt8]) -> Void) -> WireError? {
            var bytes = Self.body(message)
            change(&bytes)
            do {
                _ = try Self.decode(M.self, bytes)
                return nil
            } catch { return error as? WireError }
        }
        #expect(error(Samples.hello) { $0[0] = 99 } == .invalid(field: "hello versions", value: 99))
        #expect(error(Samples.hello) { $0[20] = 7 } == .invalid(field: "hello side", value: 7))
        #expect(error(Samples.refusal) { $0[0] = 99 } == .invalid(field: "refusal code", value: 99))
        #expect(error(Samples.subscribe) { $0[2] = 64 } == .invalid(field: "subscription filter", value: 64))
        #expect(
            error(Samples.subscribe) { $0[31] = 1 }
                == .invalid(field: "subscription cursor", value: 1 << 56 | 1_000_000))
        #expect(error(Samples.position) { $0[6] = 99 } == .invalid(field: "participant status", value: 99))
        #expect(error(OperateRequest(Samples.operations[0])) { $0[0] = 50 } == .invalid(field: "operation", value: 50))
        #expect(error(Samples.census) { $0[0] = 0 } == .invalid(field: "map number", value: 0))
        #expect(error(Samples.census) { $0[26] = 0 } == .invalid(field: "dead after", value: 0))
        #expect(error(Samples.prepare) { $0[5] = 2 } == .invalid(field: "number of the first map", value: 2))
        #expect(error(MapEditRequest.blank) { $0[8] = 99 } == .invalid(field: "map edit", value: 99))
        let cutOff = WindowRequest(Samples.windowOperations[0])
        #expect(error(cutOff) { $0[0] = 2 } == .invalid(field: "window operation", value: 2))
        #expect(error(cutOff) { $0[1] = 5 } == .invalid(field: "window operation", value: 5))
        #expect(error(cutOff) { $0[5] = 0 } == .invalid(field: "window operation", value: 1))
        #expect(
            error(WindowRequest(.schedule(seconds: 86_401))) { _ in } == .invalid(field: "window operation", value: 3))
        #expect(
            error(DirectoryListRequest(.participants)) {
                $0[9] = 0
                $0[10] = 0
            } == .invalid(field: "page size", value: 0))
    }
}

@Suite("Records on the wire")
struct RecordMessageTests {
    static func frame(_ build: (inout WireWriter) -> Void) throws -> (FrameHeader, [UInt8]) {
        var writer = WireWriter()
        build(&writer)
        let header = try writer.bytes.withUnsafeBytes { try FrameHeader.parse($0).get() }
        #expect(header.length == writer.count)
        return (header, Array(writer.bytes[FrameHeader.size...]))
    }

    @Test("a submit carries its records unchanged", arguments: [1, 2, 100, Limits.maximumRecords])
    func submit(count: Int) throws {
        let records = (0..<UInt64(count)).map(Samples.instruction)
        let (header, body) = try Self.frame { Submit.encode(request: 0xABCD, shard: ShardID(3), records, into: &$0) }
        #expect(header.type == .submit && header.request == 0xABCD)
        try body.withUnsafeBytes { body in
            let submit = try Submit.decode(body)
            #expect(submit.shard == ShardID(3) && submit.count == count)
            #expect(submit.records.count == count * 128)
            #expect(submit[count - 1] == records[count - 1])
        }
    }

    @Test("one record by value is the same frame")
    func single() throws {
        let record = Samples.instruction(5)
        let (_, one) = try Self.frame { Submit.encode(request: 1, shard: ShardID(3), record, into: &$0) }
        let (_, many) = try Self.frame { Submit.encode(request: 1, shard: ShardID(3), [record], into: &$0) }
        #expect(one == many)
        #expect(one.count == 8 + 128)
    }

    @Test("counts that do not fit the bytes are errors")
    func badCounts() throws {
        let (_, body) = try Self.frame {
            Submit.encode(request: 1, shard: ShardID(3), Samples.instruction(1), into: &$0)
        }
        func error(_ change: (inout [UInt8]) -> Void) -> WireError? {
            var bytes = body
            change(&bytes)
            return bytes.withUnsafeBytes { bytes in
                do throws(WireError) {
                    _ = try Submit.decode(bytes)
                    return nil
                } catch { return error }
            }
        }
        #expect(error { $0[4] = 2 } == .truncated(wanted: 256, left: 128))
        #expect(error { $0[4] = 0 } == .invalid(field: "record count", value: 0))
        #expect(error { $0[7] = 1 } == .invalid(field: "record count", value: 0x0100_0001))
        #expect(error { $0[2] = 1 } == .invalid(field: "request flags", value: 1))
        #expect(error { $0.append(0) } == .trailingBytes(1))
        #expect(error { _ in } == nil)
    }

    @Test("decisions are cut from an entry's result")
    func decisions() throws {
        let all = (0..<10).map(Samples.decision)
        let (header, body) = try Self.frame { writer in
            all[4..<7].withUnsafeBufferPointer {
                Decisions.encode(.submitReply, request: 7, shard: ShardID(3), $0, into: &writer)
            }
        }
        #expect(header.type == .submitReply && body.count == 8 + 3 * 32)
        try body.withUnsafeBytes { body in
            let decisions = try Decisions.decode(body)
            #expect((0..<decisions.count).map { decisions[$0] } == Array(all[4..<7]))
        }
    }

    @Test("a feed frame carries decisions with their payments", arguments: [0, 1, FeedFrame.maximumLines])
    func feed(count: Int) throws {
        let lines = (0..<count).map { PaymentNotification(Samples.decision($0), Samples.instruction(UInt64($0))) }
        let bytes = lines.withUnsafeBytes { Array($0) }
        #expect(bytes.count == count * (32 + 128))
        let (header, body) = try Self.frame {
            FeedFrame.encode(
                request: 7, shard: ShardID(3), isExpired: count == 1, next: Ordinal(99), lines: bytes, into: &$0)
        }
        #expect(header.type == .feed && header.request == 7)
        try body.withUnsafeBytes { body in
            let frame = try FeedFrame.decode(body)
            #expect(frame.shard == ShardID(3) && frame.next == Ordinal(99) && frame.isExpired == (count == 1))
            #expect(frame.lines == lines)
        }
        #expect(throws: WireError.self) { try (body + [0]).withUnsafeBytes { _ = try FeedFrame.decode($0) } }
    }

    @Test("a fetch is an id, and its reply a decision, a count and the record")
    func fetch() {
        let (record, decision) = (Samples.instruction(0), FetchReply.blank.decision)
        let head = withUnsafeBytes(of: decision) { Array($0) }
        let id = record.withBytes { Array($0.prefix(16)) }
        #expect(ClientMessageTests.body(FetchRequest(record.id, secret: 7)) == id + [7, 0, 0, 0, 0, 0, 0, 0])
        #expect(ClientMessageTests.body(FetchReply(decision)) == head + [0, 0, 0, 0])
        let whole = head + [1, 0, 0, 0] + record.withBytes { Array($0) }
        #expect(ClientMessageTests.body(FetchReply(decision, record)) == whole)
    }

    @Test("a query carries ids")
    func query() throws {
        let ids = (0..<3).map { Samples.instruction($0).id }
        let (header, body) = try Self.frame { Query(shard: ShardID(3), ids: ids).encode(request: 7, into: &$0) }
        #expect(header.type == .query)
        #expect(try Query.decode(body).ids == ids)
    }
}
