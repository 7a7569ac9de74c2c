import SuanpanClearingModel
import SuanpanDigests
import SuanpanWorkspace
import Testing

struct BlockFileTests {
    private let key = AccountKey()

    private func read(_ text: String) throws -> [AccountBlock] {
        try BlockFile.read(Array(text.utf8), file: "blocks.csv") { key }
    }

    @Test func tokensInEveryFormAndTheListReadAgain() throws {
        let blocks = try read(
            """
            participant,accountToken,scope,reason
            1,-2,paying,order 17
            2,18446744073709551614,,
            3,0xfffffffffffffffe,lifted,
            """)
        #expect(blocks.allSatisfy { $0.account == UInt64.max - 1 })
        #expect(blocks.map(\.scope) == [.paying, .both, .lifted])
        #expect(try read(BlockFile.csv(blocks)) == blocks)
    }

    @Test func aNumberBecomesTheGatewaysToken() throws {
        let blocks = try read("participant,accountNumber\n17,0012 3456-78\n")
        #expect(blocks.map(\.account) == [key.token(of: "0012345678", at: ParticipantID(17))])
    }

    @Test(arguments: [
        ("participant,account\n1,345678", "either accountToken or accountNumber"),
        ("participant,accountToken,accountNumber\n1,5,345678", "either accountToken or accountNumber"),
        ("participant,accountToken\n1,00345678", "line 2"), ("participant,accountToken\n1,0", "other than 0"),
        ("participant,accountNumber\n1,6.345678E+18", "spreadsheet"),
        ("participant,accountToken,scope\n1,5,all", "not one of"),
        ("participant,accountToken,scop\n1,5,lifted", "did you mean 'scope'"),
        ("participant,accountNumber,scope\n1,345678,both\n1,345-678,lifted", "already in line 2"),
    ])
    func noErrorRepeatsAnAccount(text: String, reason: String) throws {
        let error = try #require(throws: DirectoryFile.ImportError.self) { try read(text) }
        #expect(error.description.contains(reason) && !error.description.contains("345678"), "\(error)")
    }
}
