import SuanpanClearingModel
import SuanpanConfiguration
import SuanpanDirectory
import SuanpanText
import SuanpanWire
import SuanpanWorkspace
import Testing

/// CSV of participants and permissions: read, written, and every error with its line, column and reason.
struct DirectoryFileTests {
    private static let good = """
        id,kind,status,currency,netDebitCapMinorUnits,responseTimeoutMs
        1001,bank,active,CNY,5000000,1000
        7,paymentInstitution,,CNY,0,
        1049577,indirect,suspended,CNY,10,2000

        """

    private func errors(_ text: String) -> [String] {
        do {
            _ = try DirectoryFile(text: text, file: "p.csv")
            return []
        } catch {
            return error.errors.map(\.description)
        }
    }

    @Test func participants() throws {
        let file = try DirectoryFile(text: Self.good, file: "p.csv")
        #expect(file.lines == [2, 3, 4])
        let expected = [
            Participant(id: ParticipantID(1_001), kind: .bank, currency: 156, netDebitCap: 5_000_000),
            Participant(id: ParticipantID(7), kind: .paymentInstitution, currency: 156, netDebitCap: 0),
            Participant(
                id: ParticipantID(1 << 20 | 1_001), kind: .indirect, status: .suspended, currency: 156, netDebitCap: 10,
                responseTimeout: 20),
        ]
        #expect(file.changes == expected.map { .participant($0) })
        #expect(try DirectoryFile(text: DirectoryList(expected).csv, file: "p.csv").changes == file.changes)
        let slow = try DirectoryFile(
            text: "id,kind,currency,netDebitCapMinorUnits,responseTimeoutMs\n7,bank,CNY,5,2500\n", file: "p.csv")
        let bank = Participant(id: ParticipantID(7), kind: .bank, currency: 156, netDebitCap: 5, responseTimeout: 25)
        #expect(slow.changes == [.participant(bank)])
        #expect(try DirectoryFile(text: DirectoryList([bank]).csv, file: "p.csv").changes == slow.changes)
        // Columns may stand in another order, with CRLF, quotes and notes.
        let other = "kind,id,netDebitCapMinorUnits,currency\r\n# a note\r\n\"bank\",1001,5,CNY\r\n"
        #expect(try DirectoryFile(text: other, file: "p.csv").changes.count == 1)
    }

    @Test func anImportSaysWhatItChangesAndKeepsStatusesThatItDoesNotName() throws {
        var suspended = Participant(
            id: ParticipantID(1), kind: .bank, status: .suspended, currency: 156, netDebitCap: 5)
        suspended.isInDefault = true
        suspended.responseTimeout = 100
        let other = Participant(id: ParticipantID(2), kind: .bank, status: .suspended, currency: 156, netDebitCap: 5)
        let present = [DirectoryChange.participant(suspended), .participant(other)]
        let text = "id,kind,status,currency,netDebitCapMinorUnits\n1,bank,,CNY,5\n2,bank,active,CNY,6\n3,bank,,CNY,0\n"
        var file = try DirectoryFile(text: text, file: "p.csv")
        #expect(
            file.differences(file.edits(of: present)) == [
                "participant 1: stays in default", "participant 2: status suspended → active",
                "participant 2: netDebitCap CNY 0.05 → CNY 0.06", "participant 3: new",
                "3 rows: 1 new, 1 changed, 1 unchanged",
            ])
        let strict = DirectoryChange.permission(
            Permission(
                instructing: ParticipantID(2), debtors: .every(.bank), maximumAmount: 9, floorLimit: 0, dailyCap: 5,
                reservedCap: 1, status: .blocked))
        file = try DirectoryFile(
            text: "instructing,debtors,kinds,maximumAmountMinorUnits\n2,every bank,payments,9\n", file: "m")
        #expect(file.edits(of: [strict]) == [ConditionalChange(from: strict, to: strict)])
    }

    @Test func theJSONOfAListHasTheFilledColumns() {
        let bank = Participant(id: ParticipantID(9), kind: .bank, currency: 156, netDebitCap: 5)
        let profile = ParticipantProfile(participant: bank.id, name: "=\"7\"", clearingSystem: "X", memberID: "007")
        #expect(
            JSON.text(DirectoryList([bank], profiles: [profile]))
                == #"[{"clearingSystem":"X","currency":"CNY","id":9,"inDefault":false,"kind":"bank","memberId":"007","#
                + #""name":"=\"7\"","netDebitCapMinorUnits":5,"responseTimeoutMs":1000,"status":"active"}]"#)
    }

    @Test func permissions() throws {
        let permissions = [
            Permission(instructing: ParticipantID(7), debtors: .every(.bank), maximumAmount: 1_000_000),
            Permission(
                instructing: ParticipantID(7), debtors: .one(ParticipantID(1_001)),
                kinds: [InstructionKinds(.payout), InstructionKinds(.gatewayPayment)], maximumAmount: 5, floorLimit: 0,
                dailyCap: 50, reservedCap: 0, status: .blocked),
        ]
        let file = try DirectoryFile(text: DirectoryList(permissions).csv, file: "m.csv")
        #expect(file.changes == permissions.map { .permission($0) })
        // Without the optional columns every payment needs the bank's authorisation.
        let short = "instructing,debtors,kinds,maximumAmountMinorUnits\n7,every bank,payments,1000000\n"
        var strict = permissions[0]
        strict.floorLimit = 0
        #expect(try DirectoryFile(text: short, file: "m.csv").changes == [.permission(strict)])
    }

    @Test(arguments: [
        ("1001,bank", "x1,bank", "line 2, column 1 (id): 'x1' is not a whole number"),
        ("1001,bank", "0,bank", "line 2, column 1 (id): 0 is not within 1 to 4294967295"),
        (
            "7,paymentInstitution", "7,wallet",
            "line 3, column 3 (kind): 'wallet' is not one of bank, paymentInstitution"
        ),
        ("active,CNY", "active,XYZ", "line 2, column 18 (currency): 'XYZ' is not a currency"),
        ("active,CNY", "active,1", "line 2, column 18 (currency): '1' is not a currency: write its ISO 4217"),
        ("5000000", "50.00", "line 2, column 22 (netDebitCapMinorUnits): '50.00' is not a whole number: give minor"),
        ("MinorUnits", "", "line 1, column 25: column 'netDebitCap' has no unit: name it netDebitCapMinorUnits for"),
        ("1049577,indirect", "9001,indirect", "line 4, column 1 (id): ids go from 1 to 1048575; an indirect"),
        ("1049577,indirect", "1049577,bank", "line 4, column 1 (id): ids go from 1 to 1048575; an indirect"),
        ("5000000,1000", "5000000", "line 2, column 22: 5 fields where the header has 6"),
        ("active,CNY", "\"active,CNY", "line 2, column 11: this quote is never closed"),
        (
            "7,paymentInstitution", "1001,paymentInstitution",
            "line 3, column 1 (id): participant 1001 is already in line 2"
        ),
        ("currency", "curency", "line 1, column 16: unknown column 'curency'"),
        ("status", "state", "line 1, column 9: unknown column 'state'"),
        ("responseTimeoutMs", "netDebitCapDecimal", "line 1, column 47: column 'netDebitCap' appears twice"),
    ])
    func brokenLines(old: String, new: String, expected: String) {
        let found = errors(Self.good.replacing(old, with: new))
        #expect(found.first?.hasPrefix(expected) == true, "\(found)")
    }

    @Test func everyErrorIsReportedAtOnce() {
        let found = errors(Self.good.replacing("bank", with: "bnk").replacing("indirect", with: "direct"))
        #expect(found.count == 2)
        #expect(errors("").first == "line 1, column 1: column id is missing: the first line names the columns")
        #expect(
            errors("id,kind,currency,netDebitCapMinorUnits\n").first == "line 1, column 1: no line follows the header")
    }

    @Test func everyErrorOfALineIsReported() {
        let participant = errors("id,kind,currency,netDebitCapMinorUnits\n5,bank,CNY,1\n5,bnk,0,5.00\n")
        #expect(participant.count == 4 && participant.allSatisfy { $0.hasPrefix("line 3, ") }, "\(participant)")
        let time = errors("id,kind,currency,netDebitCapMinorUnits,responseTimeoutMs\n5,bank,CNY,1,50\n")
        #expect(time == ["line 2, column 14 (responseTimeoutMs): 50 is not a multiple of 100"])
        let permission = errors("instructing,debtors,kinds,maximumAmountMinorUnits,status\n0,all,cash+card,0,no\n")
        #expect(permission.count == 6, "\(permission)")
    }

    @Test("a decimal amount has the decimals of its currency")
    func decimalAmounts() throws {
        let text = "id,kind,currency,netDebitCapDecimal\n1,bank,CNY,52.00\n2,bank,JPY,52\n3,bank,KWD,52.000\n"
        let participants = try DirectoryFile(text: text, file: "p.csv").changes.compactMap {
            if case .participant(let one) = $0 { one } else { nil }
        }
        #expect(participants.map(\.netDebitCap) == [5_200, 52, 52_000])

        let header = "instructing,debtors,kinds,maximumAmountDecimal"
        #expect(errors("\(header)\n1,1,payments,52.00\n").first?.contains("column currency is missing") == true)
        func permission(over debtors: String) throws -> DirectoryFile {
            try DirectoryFile(text: "\(header),currency\n1,\(debtors),payments,52.00,CNY\n", file: "p.csv")
        }
        let expected = Permission(
            instructing: ParticipantID(1), debtors: .one(ParticipantID(1)), maximumAmount: 5_200, floorLimit: 0)
        #expect(try permission(over: "1").changes == [.permission(expected)])
        // 52.00 yuan must not become 5,200 yen.
        for (debtors, fields) in [("1", []), ("2", ["currency"]), ("every bank", ["currency"])] {
            let found = try permission(over: debtors).errors(existing: participants, permissions: [], in: topology())
            #expect(found.compactMap(\.field) == fields)
        }
    }

    @Test func filesOfExcel() throws {
        let text = "\u{FEFF}id;kind;currency;netDebitCapMinorUnits\r\n1001;bank;CNY;5\r\n;;;\r\n"
        let participant = Participant(id: ParticipantID(1_001), kind: .bank, currency: 156, netDebitCap: 5)
        let file = try DirectoryFile(utf8: TextEncoding.utf8(Array(text.utf8)), file: "p.csv") { .init() }
        #expect(file.changes == [.participant(participant)])
    }

    @Test(arguments: [
        "sep=;\rID; Kind ;CURRENCY;Net Debit Cap Decimal\r1001;bank;156;1234,56\r",
        "Unnamed: 0\tid\tkind\tcurrency\tnet_debit_cap_minor_units\n0\t1001\tbank\tcny\t123456\n",
    ])
    func filesOfOtherPrograms(text: String) throws {
        let participant = Participant(id: ParticipantID(1_001), kind: .bank, currency: 156, netDebitCap: 123_456)
        #expect(try DirectoryFile(text: text, file: "p.csv").changes == [.participant(participant)])
    }

    @Test(arguments: [
        "id,kind,currency,netDebitCapDecimal\n1001,Bank,cny,1234.5",
        "id,kind,currency,netDebitCapDecimal,status\n1001,BANK,CNY,1234.50,Active",
        "Participants 2027,,,\n,,,\nid,kind,currency,netDebitCapDecimal\n1001,bank,CNY,1234.5",
        "名单\nid;kind;currency;netDebitCapDecimal\n# a remark;;;\n1001;bank;CNY;1234,5",
    ])
    func aResavedFileIsTheCleanOne(text: String) throws {
        let participant = Participant(id: ParticipantID(1_001), kind: .bank, currency: 156, netDebitCap: 123_450)
        #expect(try DirectoryFile(text: text, file: "p.csv").changes == [.participant(participant)])
    }

    private func topology(shards: Int = 2) throws -> ClusterTopology {
        try TopologyPlan(nodes: 3, shards: shards, replicas: 3)
            .complete(cluster: ClusterID(high: 1, low: 2), base: 7400)
    }

    @Test func checkedAgainstTheDirectory() throws {
        let topology = try topology()
        let file = try DirectoryFile(text: Self.good, file: "p.csv")
        #expect(file.errors(existing: [], permissions: [], in: topology).isEmpty)
        let old = Participant(id: ParticipantID(7), kind: .bank, currency: 156, netDebitCap: 0)
        #expect(file.errors(existing: [old], permissions: [], in: topology).map(\.line) == [3])
        let orphan = try DirectoryFile(
            text: "id,kind,currency,netDebitCapMinorUnits\n1048582,indirect,CNY,1\n", file: "p.csv")
        #expect(orphan.errors(existing: [old], permissions: [], in: topology).map(\.field) == ["id"])
        let permission = try DirectoryFile(
            text: "instructing,debtors,kinds,maximumAmountMinorUnits\n7,8,payments,1\n", file: "m.csv")
        #expect(permission.errors(existing: [old], permissions: [], in: topology).map(\.field) == ["debtors"])
    }

    @Test("256 shards on a node have room for 25,000 participants")
    func roomOfTheNodes() throws {
        let topology = try topology(shards: 256)
        let existing = (1...UInt32(25_000)).map {
            Participant(id: ParticipantID($0), kind: .bank, currency: 156, netDebitCap: 0)
        }
        func errors(adding id: Int) throws -> [String] {
            try DirectoryFile(text: "id,kind,currency,netDebitCapMinorUnits\n\(id),bank,CNY,5\n", file: "p.csv")
                .errors(existing: existing, permissions: [], in: topology).map(\.reason)
        }
        #expect(try errors(adding: 25_000).isEmpty)
        let reason = try #require(try errors(adding: 25_001).first)
        #expect(reason.contains("room for 25000 participants, not for 25001"), "\(reason)")
    }

    @Test("a full directory takes changes of its permissions, and refuses new ones")
    func fullOfPermissions() throws {
        let institution = Participant(id: ParticipantID(7), kind: .paymentInstitution, currency: 156, netDebitCap: 0)
        let bank = Participant(id: ParticipantID(8), kind: .bank, currency: 156, netDebitCap: 0)
        let full = (1...UInt32(Limits.maximumPermissions)).map {
            Permission(instructing: ParticipantID($0), debtors: .one(bank.id), maximumAmount: 1)
        }
        let topology = try topology()
        func errors(_ instructing: Int, _ debtors: String) throws -> [String] {
            let text = "instructing,debtors,kinds,maximumAmountMinorUnits\n\(instructing),\(debtors),payments,2\n"
            return try DirectoryFile(text: text, file: "p.csv")
                .errors(existing: [institution, bank], permissions: full, in: topology).map(\.reason)
        }
        #expect(try errors(7, "8").isEmpty)
        #expect(try errors(8, "7") == [DirectoryError.tooManyPermissions.message])
    }
}
