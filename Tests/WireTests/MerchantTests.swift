import SuanpanClearingModel
import SuanpanWire
import Testing

@Suite("Merchants on the wire")
struct MerchantTests {
    @Test("have 23 bytes, a name and a city")
    func bytes() throws {
        let merchant = Merchant(
            id: MerchantID(5_001), acquirer: ParticipantID(2), account: 9, category: 5_462, status: .suspended,
            name: "Kaffee Süd", city: "杭州")
        let message = DirectoryChangeRequest(changes: [.merchant(merchant)])
        let head: [UInt8] = [
            1, 0, 0, 0, 4, 0x89, 0x13, 0, 0, 0, 0, 0, 0, 2, 0, 0, 0, 9, 0, 0, 0, 0, 0, 0, 0, 0x56, 0x15, 2,
        ]
        let name = [11, 0] + Array("Kaffee Süd".utf8)
        let city = [6, 0] + Array("杭州".utf8)
        let bytes = head + name + city
        #expect(ClientMessageTests.body(message) == bytes)
        #expect(try ClientMessageTests.decode(DirectoryChangeRequest.self, bytes) == message)
        for length in bytes.indices {
            #expect(throws: WireError.self) {
                try ClientMessageTests.decode(DirectoryChangeRequest.self, Array(bytes[..<length]))
            }
        }
    }

    @Test("with a country or a Latin name have three more texts, in only one way")
    func moreTexts() throws {
        let merchant = Merchant(
            id: MerchantID(1), acquirer: ParticipantID(2), account: 9, category: 0, name: "a", city: "b", country: "CN")
        let message = DirectoryChangeRequest(changes: [.merchant(merchant)])
        let bytes = ClientMessageTests.body(message)
        #expect(bytes.suffix(15) == [129, 1, 0, 97, 1, 0, 98, 2, 0, 67, 78, 0, 0, 0, 0])
        #expect(try ClientMessageTests.decode(DirectoryChangeRequest.self, bytes) == message)
        let empty = Array(bytes.dropLast(8)) + [UInt8](repeating: 0, count: 6)
        #expect(throws: WireError.self) { try ClientMessageTests.decode(DirectoryChangeRequest.self, empty) }
    }

    @Test("are looked up as docs/reference/protocol.md says")
    func example() throws {
        var writer = WireWriter()
        DirectoryListRequest(.merchants, cursor: 5_000, maximumItems: 1).encode(request: 14, into: &writer)
        #expect(try ProtocolDocumentTests().example("directoryList") == writer.bytes)
    }
}
