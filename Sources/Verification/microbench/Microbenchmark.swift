import NIOCore
import SuanpanClearingModel
import SuanpanLedger
import SuanpanWire

/// One benchmark. It prepares its data and returns the work to measure.
struct Microbenchmark: Sendable {
    var name: String
    var payments = count
    /// Returns the work to measure, which is for so many `payments`.
    var prepare: @Sendable () -> () -> Void

    static let all = [
        Microbenchmark(name: "apply", prepare: apply),
        Microbenchmark(name: "index-insert") { index(isLookUp: false) },
        Microbenchmark(name: "index-find") { index(isLookUp: true) },
        Microbenchmark(name: "crc", prepare: crc),
        Microbenchmark(name: "frame-single") { frames(records: 1) },
        Microbenchmark(name: "frame-batch") { frames(records: 1_000) },
        Microbenchmark(name: "reply-single") { replies(records: 1) },
        Microbenchmark(name: "reply-batch") { replies(records: 1_000) },
        Microbenchmark(name: "log-append", prepare: logAppend),
        Microbenchmark(name: "tls-seal") { tls(isOpen: false) },
        Microbenchmark(name: "tls-open") { tls(isOpen: true) },
        Microbenchmark(name: "whole-path") { wholePath(payments: count, round: 2_000) },
        Microbenchmark(name: "round-of-ten", payments: 2_500) { wholePath(payments: 2_500, round: 10) },
    ]

    static let count = 32_000
    static let day = BusinessDay(rawValue: 20_780)
    static let cluster = ClusterID(high: 1, low: 2)

    /// Payments that are spread over participants as in a generated population.
    static func payments(_ population: Population, count: Int = count) -> [Instruction] {
        var random = SeededRandom(seed: 7)
        let banks = population.banks
        return (1...UInt64(count)).map { sequence in
            // Half of the payments come from the nine largest banks, the other half from all banks.
            let debtor = banks[Int(random.below(random.below(2) == 0 ? 9 : UInt64(banks.count)))].participant
            let creditor = population.instructing[Int(random.below(3))].participant
            return Instruction(
                id: TransactionID(debtor: debtor, instructing: creditor, day: day, sequence: sequence),
                kind: .agreementDebit, amount: 1 + random.below(100_000), currency: Population.currency,
                creditor: creditor)
        }
    }

    private static func apply() -> () -> Void {
        let population = Population.generate()
        let ledger = ShardLedger(
            shard: ShardID(1), cluster: cluster, slots: SlotMap(shardCount: 1), shardCount: 1,
            calendar: ClearingCalendar())
        var sequence = ledger.sequence
        var index = LogIndex.zero
        var decisions: [Decision] = []
        func next(_ builder: consuming EntryBuilder) {
            index = index.next
            let wall = WallTime(day.start(offsetMinutes: 480).rawValue + 12 * 3_600_000_000)
            ledger.apply(
                sequence.seal(&builder, wall: wall, flush: false), index: index, term: Term(1), decisions: &decisions)
        }
        var version: UInt64 = 0
        func versioned<R>(_ record: R) -> Versioned<R> {
            version += 1
            return Versioned(version: DirectoryVersion(version), record: record)
        }
        let newest = DirectoryVersion(UInt64(population.participants.count + population.permissions.count))
        // Each entry has as many participants as its sections can hold.
        for start in stride(from: 0, to: population.participants.count, by: 1_000) {
            let page = population.participants[start..<min(start + 1_000, population.participants.count)]
            let isLast = start + 1_000 >= population.participants.count
            var builder = EntryBuilder()
            let after = DirectoryVersion(version)
            let people = page.map { versioned($0) }
            let papers = isLast ? population.permissions.map { versioned($0) } : []
            let added = builder.add(
                DirectoryUpdate(
                    after: after, through: DirectoryVersion(version), newest: newest, calendar: ClearingCalendar(),
                    secret: ClusterSecret(high: 3, low: 4), participants: people, permissions: papers))
            precondition(added, "a page fits an entry")
            next(builder)
        }
        var opening = EntryBuilder()
        let opened = opening.add(Marker.openDay(day))
        precondition(opened, "a marker fits an entry")
        next(opening)
        let payments = payments(population)
        let entries = stride(from: 0, to: count, by: 8_000).map { start -> Slab in
            var builder = EntryBuilder()
            for payment in payments[start..<start + 8_000] { builder.append(payment) }
            return sequence.seal(&builder, wall: .zero, flush: true)
        }
        return {
            for entry in entries {
                index = index.next
                ledger.apply(entry, index: index, term: Term(1), decisions: &decisions)
            }
            precondition(decisions.allSatisfy { $0.outcome == .accepted }, "every payment is accepted")
        }
    }

    private static func index(isLookUp: Bool) -> () -> Void {
        let partition = IndexPartition()
        var random = SeededRandom(seed: 3)
        func slots(_ count: Int, from first: UInt64) -> [IndexSlot] {
            (0..<UInt64(count)).map {
                let key = IndexKey(fingerprint: random.next(), tag: 0)
                return IndexSlot(key, ordinal: Ordinal(first + $0), outcome: .accepted)
            }
        }
        for slot in slots(200_000, from: 0) { partition.store(slot) }
        let more = slots(count, from: 200_000)
        if isLookUp { for slot in more { partition.store(slot) } }
        return {
            for slot in more {
                if isLookUp {
                    precondition(partition.find(slot.key) == slot, "what was inserted is found")
                } else {
                    partition.store(slot)
                }
            }
        }
    }

    private static func crc() -> () -> Void {
        let bytes = [UInt8](repeating: 0x5A, count: 8_000 * Instruction.size)
        return {
            var sum: UInt32 = 0
            for _ in 0..<count / 8_000 { bytes.withUnsafeBytes { sum ^= crc32c($0, from: sum) } }
            precondition(sum != 1, "keeps the work")
        }
    }

    private static func frames(records: Int) -> () -> Void {
        let payments = payments(Population.generate())
        var writer = WireWriter()
        for (number, start) in stride(from: 0, to: count, by: records).enumerated() {
            Submit.encode(
                request: UInt64(number), shard: ShardID(1), Array(payments[start..<start + records]), into: &writer)
        }
        let stream = writer.bytes
        return {
            var decoder = FrameDecoder()
            var slab = SlabBuilder(capacity: count * Instruction.size)
            let error = stream.withUnsafeBytes { bytes in
                decoder.feed(bytes) { header, body in
                    guard header.type == .submit, let submit = try? Submit.decode(body) else { return }
                    slab.append(submit.records)
                }
            }
            precondition(error == nil && slab.count == count * Instruction.size, "every record was read")
        }
    }

    private static func replies(records: Int) -> () -> Void {
        let decisions = (0..<count).map { slot in
            Decision(
                outcome: .accepted, status: .decided, slot: UInt16(slot % 8_192), window: WindowID(1),
                index: LogIndex(9), shard: ShardID(1), ledgerTime: .zero)
        }
        return {
            var writer = WireWriter(reserving: count * (Decision.size + 24))
            decisions.withUnsafeBufferPointer { decisions in
                for start in stride(from: 0, to: count, by: records) {
                    Decisions.encode(
                        .submitReply, request: UInt64(start), shard: ShardID(1),
                        UnsafeBufferPointer(rebasing: decisions[start..<start + records]), into: &writer)
                }
            }
            precondition(writer.count >= count * Decision.size, "every decision was written")
        }
    }

    private static func tls(isOpen: Bool) -> () -> Void {
        let pair = SessionPair()
        let bytes = [UInt8](repeating: 1, count: 1_000 * (Instruction.size + 24))
        var sealed: [ByteBuffer] = []
        if isOpen { sealed = (0..<count / 1_000).map { _ in pair.seal(bytes) } }
        return {
            if isOpen {
                for buffer in sealed { pair.open(buffer) }
            } else {
                for _ in 0..<count / 1_000 { _ = pair.seal(bytes) }
            }
        }
    }
}
