import SuanpanClearingModel
import SuanpanConfiguration
import SuanpanDigests
import SuanpanDirectory
import SuanpanWire
import SuanpanWorkspace
import Testing

/// CSV of merchants: written, read, and every error with its line and column.
struct MerchantFileTests {
    private static let short = """
        merchant,acquirer,account,category,name,city
        5001,2,9001,5462,Corner Bakery,Hangzhou

        """
    private static let key = AccountKey()
    private let merchants = [
        Merchant(
            id: MerchantID(5_001), acquirer: ParticipantID(2), account: key.token(of: "9001", at: ParticipantID(2)),
            category: 5_462, name: "Corner Bakery",
            city: "Hangzhou"),
        Merchant(
            id: MerchantID(.max), acquirer: ParticipantID(3), account: 0, category: 0, status: .suspended,
            name: #"Li "Nan", Tea"#, city: "杭州", country: "CN", latinName: "Li Nan", latinCity: "Hangzhou"),
    ]

    private func errors(_ text: String) -> [String] {
        do {
            _ = try DirectoryFile(text: text, file: "m.csv", key: Self.key)
            return []
        } catch {
            return error.errors.map(\.description)
        }
    }

    @Test func aFormulaIsEscapedAndComesBack() throws {
        var merchant = merchants[0]
        merchant.name = "=1+1"
        let text = DirectoryList([merchant]).csv
        #expect(text.contains(",'=1+1,"))
        #expect(try DirectoryFile(text: text, file: "m.csv").changes == [.merchant(merchant)])
    }

    @Test func aNameMayBeANumberButNotDamaged() {
        #expect(errors(Self.short.replacing("Corner Bakery", with: "711")).isEmpty)
        #expect(errors(Self.short.replacing("Corner", with: "Caf\u{FFFD}")).first?.contains("lost a character") == true)
    }

    @Test(arguments: ["0012345678", "12345678", "DE89 3704 0044 0532 0130 00", "62220202001122334455"])
    func anAccountIsText(account: String) throws {
        let file = try DirectoryFile(text: Self.short.replacing("9001", with: account), file: "m.csv", key: Self.key)
        var merchant = merchants[0]
        merchant.account = Self.key.token(of: account, at: merchant.acquirer)
        #expect(file.changes == [.merchant(merchant)])
    }

    @Test func writtenAndReadAgain() throws {
        let file = try DirectoryFile(text: DirectoryList(merchants).csv, file: "m.csv")
        #expect(file.hasMerchants && file.changes == merchants.map { .merchant($0) })
        #expect(try DirectoryFile(text: Self.short, file: "m.csv", key: Self.key).changes == [.merchant(merchants[0])])
    }

    @Test(arguments: [
        ("5001,", "0,", "line 2, column 1 (merchant): 0 is not within 1 to"),
        ("5462", "bakery", "line 2, column 13 (category): 'bakery' is not a whole number"),
        ("5462", "12345", "line 2, column 13 (category): 12345 is not within 0 to 9999"),
        ("Corner Bakery", "", "line 2, column 18 (name): the field is empty"),
        ("Hangzhou", "杭杭杭杭杭杭杭杭杭杭杭", "line 2, column 32 (city): '杭杭杭杭杭杭杭杭杭杭杭' has control characters, or"),
        ("Hangzhou\n", "Hangzhou\n5001,2,1,1,a,b\n", "line 3, column 1 (merchant): merchant 5001 is already in line 2"),
        ("9001", "6.2E+18", "line 2, column 8 (account): a spreadsheet may have lost digits"),
        ("9001", "6222020200112230000", "line 2, column 8 (account): a spreadsheet may have lost digits"),
        ("9001", "--", "line 2, column 8 (account): an account has up to 64"),
        ("9001", "", "line 2, column 8 (account): give the merchant's account"),
        ("account", "accountToken", "line 2, column 8 (accountToken): a token has 0x"),
        (
            "city\n5001,2,9001,5462,Corner Bakery,", "country,city\n5001,2,9001,5462,a,EU,",
            "line 2, column 20 (country): 'EU' is no country"
        ),
        (
            "city\n5001,2,9001,5462,Corner Bakery,", "latinName,city\n5001,2,9001,5462,a,Zoë,",
            "line 2, column 20 (latinName): give up to 25"
        ),
        (",city", ",town", "line 1, column 1: column city is missing"),
    ])
    func brokenLines(old: String, new: String, expected: String) {
        let found = errors(Self.short.replacing(old, with: new))
        #expect(found.contains { $0.hasPrefix(expected) }, "\(found)")
    }

    @Test func checkedAgainstTheDirectory() throws {
        let topology = try TopologyPlan(nodes: 3, shards: 2, replicas: 3)
            .complete(cluster: ClusterID(high: 1, low: 2), base: 7400)
        let file = try DirectoryFile(text: Self.short, file: "m.csv", key: Self.key)
        let acquirer = Participant(id: ParticipantID(2), kind: .acquirer, currency: 156, netDebitCap: 0)
        func reasons(_ existing: [Participant], _ merchants: Set<MerchantID> = []) -> [String] {
            file.errors(existing: existing, permissions: [], merchants: merchants, in: topology).map(\.reason)
        }
        #expect(reasons([acquirer]).isEmpty)
        #expect(reasons([]) == [DirectoryError.unknownAcquirer.message])
        let others = Set((1...UInt64(Limits.maximumMerchants)).map { MerchantID($0 + 10_000) })
        #expect(reasons([acquirer], others) == [DirectoryError.tooManyMerchants.message])
    }
}
