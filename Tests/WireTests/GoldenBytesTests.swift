import SuanpanClearingModel
import SuanpanWire
import Testing

/// The CRC-32C of each message in `Samples.all`. Clients and nodes of different builds must write and read the same
/// bytes. A round trip does not notice when two fields change places; these tests do.
@Suite("Bytes that never change")
struct GoldenBytesTests {
    static let checksums: [UInt32] = [
        0xFF58_8149, 0xE626_D2B7, 0xCC8D_4C9F, 0xB2C2_02A5, 0x4386_50F8, 0xC2A0_634D, 0x0F5A_4829, 0x0000_0000,
        0x62E8_6D17, 0x5D9C_CD03, 0x022F_4A9C, 0xC42D_9C7C, 0xA350_4C90, 0x7B53_5BF7, 0x0DEF_FE79, 0x527D_5351,
        0x2497_0E18, 0xEF86_D072, 0xEC67_B8F8, 0xC9EB_E074, 0x604D_1BC9, 0xE0E6_8A1D, 0x3AC4_27C7, 0xE781_8D7F,
        0x3029_4693, 0x6FD9_1EF2, 0xD2CD_D622, 0x0EEF_A52A, 0xD44A_F59C, 0x95A9_DCB2, 0x2887_716F, 0xFA15_55B4,
        0x98C0_833D, 0x892C_CFDA, 0x9619_ED24, 0xA016_D052, 0x16F4_07D8, 0x78E3_9AAB, 0xB69F_E956, 0xAAA0_AF6D,
        0x2DF7_AA04, 0x208B_6B25, 0x6FA3_7109, 0x50DB_BE8C, 0x438B_4D78, 0xDC84_E489, 0x9151_0088, 0x5674_B2C2,
        0x5BDB_7145, 0x2C0E_1E7E, 0xC804_A496, 0xA6E6_292C, 0x605E_33B1, 0x3158_0706, 0x189D_907D, 0x21DC_48E6,
    ]

    /// Some messages say which version their sender's program knows.
    private func fromFirstRelease(_ message: any ClientMessage) -> any ClientMessage {
        switch message {
        case var hello as Hello:
            hello.maximumVersion = 1
            return hello
        case var reply as RecoveryReply:
            reply.highestVersion = .first
            return reply
        case var reply as BootstrapReply:
            reply.highestVersion = .first
            return reply
        default: return message
        }
    }

    @Test("each message has the bytes of cluster version 1")
    func messages() {
        let messages = Samples.all.map(fromFirstRelease)
        #expect(messages.count == Self.checksums.count)
        for (message, checksum) in zip(messages, Self.checksums) {
            #expect(Slab(ClientMessageTests.body(message)).checksum == checksum, "\(message)")
        }
    }

    @Test("a block has tag 7 and 13 bytes")
    func block() throws {
        let change = DirectoryChange.block(
            AccountBlock(participant: ParticipantID(104), account: 258, scope: .receiving))
        var writer = WireWriter()
        change.encode(into: &writer)
        #expect(writer.bytes == [7, 104, 0, 0, 0, 2, 1, 0, 0, 0, 0, 0, 0, 2])
        #expect(try DirectoryChange.decode(writer.bytes) == change)
        #expect(throws: WireError.self) { try DirectoryChange.decode(Array(writer.bytes.dropLast()) + [4]) }
    }
}
