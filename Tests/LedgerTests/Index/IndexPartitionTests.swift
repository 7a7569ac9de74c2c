import SuanpanClearingModel
import SuanpanLedger
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("The transaction index in memory")
struct IndexPartitionTests {
    func slot(_ fingerprint: UInt64, _ n: Int, tag: UInt64 = 0, _ outcome: Outcome = .accepted) -> IndexSlot {
        IndexSlot(IndexKey(fingerprint: fingerprint, tag: tag << 56), ordinal: Ordinal(UInt64(n)), outcome: outcome)
    }

    /// Masks keep few bits: pages that cannot be told apart by the low ones, lines that all begin at one slot, one
    /// region.
    @Test(
        "agrees with a dictionary",
        arguments: [UInt64.max, 0xFFFF, 0xFFFF_0000_0FFF, 0xFFF0_0000_0000_00FF, 0x3_FFF0] as [UInt64])
    func model(mask: UInt64) {
        var random = SeededRandom(seed: mask)
        let index = IndexPartition()
        var model: [IndexKey: IndexSlot] = [:]
        func wanted(_ key: IndexKey) -> IndexSlot? {
            model[key].flatMap { $0.ordinal >= index.floor || $0.outcome == .reserved ? $0 : nil }
        }
        for n in 0..<60_000 {
            if n > 30_000, n % 5_000 == 0 { index.floor = Ordinal(UInt64(n - 10_000)) }
            let new = slot(random.next() & mask, n, tag: random.below(2), n % 50 == 0 ? .reserved : .voided)
            #expect(index.find(new.key) == wanted(new.key))
            index.store(new)
            model[new.key] = new
        }
        for key in model.keys { #expect(index.find(key) == wanted(key)) }
    }

    @Test("memory stops growing while the floor rises, and no reserved slot is dropped")
    func floor() {
        var random = SeededRandom(seed: 9)
        let index = IndexPartition()
        let (kept, step) = (20_000, 5_000)
        var needed: [IndexSlot] = []
        var early = 0
        for n in 0..<600_000 {
            if n >= kept, n % step == 0 { index.floor = Ordinal(UInt64(n - kept)) }
            if n == 200_000 { early = index.byteCount }
            let new = slot(random.next(), n, n % 1_000 == 0 ? .reserved : .accepted)
            index.store(new)
            if new.outcome == .reserved || n >= 600_000 - kept { needed.append(new) }
        }
        #expect(needed.allSatisfy { index.find($0.key) == $0 })
        // The memory grows in steps of 1 MiB. Without a floor it would be 16 MB.
        #expect(index.byteCount <= early + 1 << 20 + 4_096 && index.byteCount < 128 * (kept + step))
    }

    @Test("memory stays within 28 bytes a record while it grows")
    func memory() {
        var random = SeededRandom(seed: 7)
        let index = IndexPartition()
        var worst = 0.0
        for n in 1...3_000_000 {
            index.store(slot(random.next(), n))
            if n >= 700_000, n % 20_000 == 0 { worst = max(worst, Double(index.byteCount) / Double(n)) }
        }
        #expect(worst <= 28, "\(worst) bytes a record at worst")
        #expect(Double(index.byteCount) / 3e6 <= 27)
    }

    @Test("fingerprints depend on every part of the id and on the secret")
    func fingerprints() {
        let here = Fingerprint(secret: testSecret)
        let id = payment(1, 2, 5, sequence: 1).id
        var ids = [id]
        for bit in 0..<32 {
            ids.append(
                TransactionID(
                    debtor: ParticipantID(1 ^ 1 << UInt32(bit)), instructing: id.instructing,
                    dayAndSequence: id.dayAndSequence))
            ids.append(
                TransactionID(
                    debtor: id.debtor, instructing: ParticipantID(1 ^ 1 << UInt32(bit)),
                    dayAndSequence: id.dayAndSequence))
        }
        for bit in 0..<64 {
            ids.append(
                TransactionID(
                    debtor: id.debtor, instructing: id.instructing, dayAndSequence: id.dayAndSequence ^ 1 << UInt64(bit)
                ))
        }
        #expect(Set(ids.map { here($0) }).count == ids.count)
        #expect(here(id) != Fingerprint(secret: ClusterSecret(high: 0, low: 1))(id))
    }

    /// The key was once made from the cluster's id. So everybody could compute ids that fall into one page.
    @Test("ids that were chosen by what clients know are spread like any others")
    func chosenIDs() {
        let known = SipHash(
            key0: testCluster.high ^ 0x7866_7072_696E_7431, key1: testCluster.low ^ 0x7866_7072_696E_7432)
        let fingerprint = Fingerprint(secret: testSecret)
        let pageBits: UInt64 = 0x3FF
        var chosen = 0
        var pages: Set<UInt64> = []
        for sequence in UInt64(1)... {
            let id = TransactionID(
                debtor: ParticipantID(1), instructing: ParticipantID(1), day: testDay, sequence: sequence)
            guard withUnsafeBytes(of: id, { known.hash($0) }) & pageBits == 0 else { continue }
            pages.insert(fingerprint(id) & pageBits)
            chosen += 1
            if chosen == 400 { break }
        }
        // 400 random numbers below 1,024 have about 331 different values.
        #expect(pages.count > 280)
    }

    /// The reference implementation's vectors are of SipHash-2-4; these of 1-3 are those of Rust's standard library
    /// and of CPython, which use it: key 00…0f, messages 00, 00 01, ….
    @Test("SipHash-1-3 keeps its published values")
    func sipHash() {
        let key = SipHash(key0: 0x0706_0504_0302_0100, key1: 0x0F0E_0D0C_0B0A_0908)
        let bytes = (0..<16).map { UInt8($0) }
        let wanted: [UInt64] = [
            0xABAC_0158_050F_C4DC, 0xC9F4_9BF3_7D57_CA93, 0x82CB_9B02_4DC7_D44D, 0x8BF8_0AB8_E7DD_F7FB,
        ]
        for (length, value) in wanted.enumerated() {
            #expect(bytes[0..<length].withUnsafeBytes { key.hash($0) } == value, "length \(length)")
        }
    }
}
