import SuanpanClearingModel
import SuanpanTestKit
import SuanpanWire
import Testing

/// The CRC-32C of an entry and of the states in checkpoints. A later build must be able to read them. A round trip does
/// not notice when two fields change places; these tests do.
@Suite("Bytes that never change")
struct GoldenBytesTests {
    /// After a wanted change of a format, the message says the new number.
    private func expect(_ bytes: Slab, _ wanted: UInt32, sourceLocation: SourceLocation = #_sourceLocation) {
        let found = String(bytes.checksum, radix: 16, uppercase: true)
        #expect(bytes.checksum == wanted, "the bytes have the checksum 0x\(found)", sourceLocation: sourceLocation)
    }

    @Test("an entry with every section of a clearing shard")
    func entry() { expect(EntryFormatTests.full(), 0x1F4A_A7AB) }

    @Test("the state of a clearing shard")
    func shard() {
        var world = RandomWorld(seed: 11)
        for _ in 0..<400 { world.step() }
        expect(world.driver.ledger.encodeState(), 0xF5C3_9289)
    }

    @Test("the state of the directory, and a page of it")
    func directory() throws {
        let driver = DirectoryDriver()
        driver.log(testSecret)
        let permission = Permission(
            instructing: ParticipantID(1), debtors: .one(ParticipantID(2)), kinds: .plain, maximumAmount: 5,
            dailyCap: 6)
        let overrides = CalendarOverrides(openedThrough: BusinessDay(1))
        let replies = driver.apply([
            [.participant(bank(1)), .participant(bank(2))], [.permission(permission), .calendar(overrides)],
            [.block(block(1, 7)), .block(block(2, 8, .receiving)), .block(block(1, 7, .lifted))],
        ])
        #expect(replies.allSatisfy { $0.failures.isEmpty })
        let reply = driver.apply(.schedule(seconds: 7_200))
        #expect(reply?.result == .done)
        expect(driver.ledger.encodeState(), 0xC0DC_B5FD)
        let page = try #require(driver.ledger.update(after: .zero, maxBytes: 1_000))
        var writer = WireWriter()
        page.encode(into: &writer)
        expect(Slab(writer.bytes), 0xEC7C_5C8D)
    }
}
