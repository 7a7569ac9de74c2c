import SuanpanClearingModel
import SuanpanDigests
import SuanpanDirectory
import SuanpanWorkspace
import Testing

struct BlockFileTests {
    private let key = AccountKey()

    private func read(_ text: String) throws -> [AccountBlock] {
        try BlockFile.read(Array(text.utf8), file: "blocks.csv") { key }.map(\.block)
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

    @Test func anOrderMayBeginWithAHash() throws {
        let blocks = try read("order,participant,accountNumber,scope\n#114,2,'1.0,Paying\n# a remark\n115,2,7,\n")
        #expect(blocks.map(\.account) == ["10", "7"].map { key.token(of: $0, at: ParticipantID(2)) })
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
        ("participant,accountNumber\n1,345678.0", "line 2"), ("participant,accountNumber\n1,#N/A", "missing value"),
        ("participant,accountNumber\n#1,345678", "line 2"),
        ("participant,accountNumber,scope,Scope\n1,5,both,lifted", "twice"),
        ("participant,accountToken,scope\n1,5,all", "not one of"),
        ("participant,accountToken,scop\n1,5,lifted", "did you mean 'scope'"),
        ("participant,accountNumber,scope\n1,345678,both\n1,345-678,lifted", "already in line 2"),
    ])
    func noErrorRepeatsAnAccount(text: String, reason: String) throws {
        let error = try #require(throws: DirectoryFile.ImportError.self) { try read(text) }
        #expect(error.description.contains(reason) && !error.description.contains("345678"), "\(error)")
    }

    /// Each case has the rows of a file, the blocks before it, its changes, and the spellings that stay blocked.
    @Test(
        arguments: [
            ("0532013000,paying", [], ["0532013000 paying", "532013000 paying"], []),
            ("05-32 0,both", [], ["05320 both", "5320 both"], []),
            ("53,both 0X1,both 000,both", [], ["53 both", "0X1 both", "000 both", "0 both"], []),
            ("053,paying 0053,receiving", [], ["053 paying", "0053 receiving", "53 both"], []),
            ("053,paying", ["53 receiving"], ["053 paying", "53 both"], []),
            ("053,paying", ["53 both"], ["053 paying"], []),
            ("053,both 53,lifted", ["53 both"], ["53 lifted", "053 both"], ["053"]),
            ("053,lifted", ["053 both", "53 both"], ["053 lifted"], ["53"]),
            ("53,lifted 053,lifted", ["053 both", "53 both"], ["53 lifted", "053 lifted"], []),
        ] as [(String, [String], [String], [String])])
    func aBlockCoversTheNumberWithoutItsZeros(rows: String, before: [String], changes: [String], staying: [String])
        throws
    {
        func block(_ text: String) -> AccountBlock {
            let (participant, words) = (ParticipantID(17), text.split(separator: " "))
            let scope = AccountBlock.Scope.allCases.first { "\($0)" == words[1] }!
            return AccountBlock(
                participant: participant, account: key.token(of: "\(words[0])", at: participant), scope: scope)
        }
        let lines = rows.matches(of: /\S[^,]*,\w+/).map { "17,\($0.0)\n" }
        let file = Array(("participant,accountNumber,scope\n" + lines.joined()).utf8)
        let plan = try BlockPlan(BlockFile.read(file, file: "blocks.csv") { key }, present: before.map(block)) { key }
        #expect(plan.changes == changes.map(block))
        #expect(plan.remarks.compactMap { $0.firstMatch(of: /^(\d+) stays/).map { "\($0.1)" } } == staying)
    }
}
