import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanConfiguration
import SuanpanDirectory
import SuanpanText
import SuanpanWire
import SuanpanWorkspace
import Testing

/// Names, BICs and member ids: in files, in options and in tables.
struct ProfileTests {
    private static let header = "id,kind,currency,netDebitCapDecimal,name,bic,clearingSystem,memberId\n"
    private static let chinese = String(repeating: "中国工商银行北京分行", count: 4)
    private static let text =
        header + """
            1,bank,CNY,0.00,\(chinese),ICBKCNBJ,CNAPS,102100099996
            2,bank,USD,0.00,"Smith, ""Jones"" & Co",,USABA,021000021

            """
    private let participants = [
        Participant(id: ParticipantID(1), kind: .bank, currency: 156, netDebitCap: 0),
        Participant(id: ParticipantID(2), kind: .bank, currency: 840, netDebitCap: 0),
    ]
    private let profiles = [
        ParticipantProfile(
            participant: ParticipantID(1), name: chinese, bic: "ICBKCNBJ", clearingSystem: "CNAPS",
            memberID: "102100099996"),
        ParticipantProfile(
            participant: ParticipantID(2), name: #"Smith, "Jones" & Co"#, clearingSystem: "USABA", memberID: "021000021"
        ),
    ]
    private var records: [DirectoryChange] { zip(participants, profiles).flatMap { [.participant($0), .profile($1)] } }

    @Test func readAndWrittenAgain() throws {
        #expect(try DirectoryFile(text: Self.text, file: "p.csv").changes == records)
        let written = DirectoryList(participants, profiles: profiles).csv
        #expect(try DirectoryFile(text: written, file: "p.csv").changes == records)
        // A combining mark forms one Character with the quote before it.
        let odd = ParticipantProfile(
            participant: ParticipantID(1), name: "\u{301} \"\u{301}", codePrefix: "33",
            repairURL: "https://a.example/?b,c")
        let file = try DirectoryFile(text: DirectoryList([participants[0]], profiles: [odd]).csv, file: "p.csv")
        #expect(file.changes.last == .profile(odd))
    }

    @Test(arguments: [
        ("021000021", "21000021", "(memberId): '21000021' is not an ABA routing number of 9 digits"),
        ("021000021", "021000022", "(memberId): ABA routing number '021000022' has a wrong check digit"),
        ("102100099996", "1.021E+11", "(memberId): a spreadsheet may have lost digits"),
        ("ICBKCNBJ", "ICBKCNB", "(bic): a BIC has 8 or 11"), ("CNAPS", "", "(clearingSystem): a member id needs"),
        ("102100099996", "", "(memberId): a clearing system needs"), ("Smith", "Smith\u{7}", "(name): a name has"),
    ])
    func brokenFields(old: String, new: String, expected: String) {
        let error = #expect(throws: DirectoryFile.ImportError.self) {
            try DirectoryFile(text: Self.text.replacing(old, with: new), file: "p.csv")
        }
        #expect(error?.errors.count == 1 && error?.description.contains(expected) == true)
    }

    @Test func anImportShowsWhatItChangesAndKeepsTheRest() throws {
        var file = try DirectoryFile(text: Self.text, file: "p.csv")
        #expect(
            file.differences(file.edits(of: Array(records.prefix(1)))) == [
                "participant 1: name (none) → \(Self.chinese)", "participant 1: bic (none) → ICBKCNBJ",
                "participant 1: clearingSystem (none) → CNAPS", "participant 1: memberId (none) → 102100099996",
                #"participant 2: new, name Smith, "Jones" & Co, clearingSystem USABA, memberId 021000021"#,
                "2 rows: 1 new, 1 changed, 0 unchanged",
            ])
        file = try DirectoryFile(
            text: Self.header + "1,bank,CNY,0.00,Short,,,\n2,bank,USD,0.00,,,,\n", file: "p.csv")
        var renamed = profiles[0]
        renamed.name = "Short"
        #expect(file.edits(of: records).map(\.new) == [records[0], .profile(renamed), records[2]])
    }

    @Test(arguments: [
        ("3,bank,CNY,0.00,Other,ICBKCNBJXXX,,", ["ICBKCNBJXXX in CNY belongs to participant 1"]),
        ("3,bank,USD,0.00,Other,ICBKCNBJ,USABA,021000021", ["USABA:021000021 in USD belongs to participant 2"]),
        ("3,bank,CNY,0.00,A,AAAACNB0,,\n4,bank,CNY,0.00,B,AAAACNB0,,", ["AAAACNB0XXX in CNY belongs to participant 3"]),
        ("3,bank,CNY,0.00,,AAAACNB0,,", ["a participant with a BIC or another field of a profile needs a name"]),
        ("1,bank,CNY,0.00,Renamed,ICBKCNBJ,,", []),
    ])
    func identifiersHaveOneOwnerInACurrency(rows: String, reasons: [String]) throws {
        let topology = try TopologyPlan(nodes: 3, shards: 2, replicas: 3)
            .complete(cluster: ClusterID(high: 1, low: 2), base: 7400)
        let errors = try DirectoryFile(text: Self.header + rows, file: "p.csv")
            .errors(existing: participants, permissions: [], profiles: profiles, in: topology)
        #expect(errors.map(\.reason) == reasons)
    }

    @Test(arguments: [
        (#"smith, "JONES" & co"#, 2), ("usaba:021000021", 2), ("ICBKCNBJ", 1), ("icbkcnbjxxx", 1), (chinese, 1),
    ])
    func aParticipantIsFound(text: String, id: Int) throws {
        #expect(try ParticipantNames(profiles).participant(text, flag: "--creditor") == ParticipantID(UInt32(id)))
    }

    @Test(arguments: [
        ("ICBKCNBJ", "is ambiguous: give the id of 1 (\(chinese)) or 3 (Twin)"),
        ("twin", "is ambiguous: give the id of 3 (Twin) or 4 (TWIN)"), ("Smith", "did you mean 2 (Smith, "),
        ("Twim", "did you mean 3 (Twin)?"), ("CNAPS:021000021", "'suanpan participants list --profiles' shows all"),
    ])
    func nothingIsGuessed(text: String, expected: String) {
        let twins = [
            ParticipantProfile(participant: ParticipantID(3), name: "Twin", bic: "ICBKCNBJ"),
            ParticipantProfile(participant: ParticipantID(4), name: "TWIN"),
        ]
        let error = #expect(throws: Failure.self) {
            try ParticipantNames(profiles + twins).participant(text, flag: "--creditor")
        }
        #expect(error?.description.contains(expected) == true)
    }

    @Test(arguments: ["EXAMCNB0", "EXAMCNB0XXX", "CNAPS:999100000017"])
    func aNameCatchesNoIdentifier(text: String) {
        let names = ParticipantNames([ParticipantProfile(participant: ParticipantID(3), name: text)])
        expectFailure(.usage) { try names.participant(text, flag: "--creditor") }
        expectFailure(.usage) { try names.participant(text.lowercased(), flag: "--creditor") }
    }

    @Test(arguments: [
        (" ", "invisible"), ("Acme ", "invisible"), ("Ac\u{200B}me", "invisible"),
        ("Caf\u{FFFD}", "lost a character"), ("37", "read as an id"),
    ])
    func misleadingNamesAreRefused(name: String, reason: String) {
        #expect(ParticipantProfile(participant: ParticipantID(3), name: name).inputError?.contains(reason) == true)
    }

    @Test func aPlainNumberIsAnID() throws {
        #expect(try ParticipantNames.id(in: "17", flag: "--debtor") == ParticipantID(17))
        #expect(try ParticipantNames.id(in: "17 Bank", flag: "--debtor") == nil)
        for text in ["021000021", "102100099996", ""] {
            expectFailure(.usage) { try ParticipantNames.id(in: text, flag: "--debtor") }
        }
    }

    @Test(arguments: [Population.Caps.ample, .realistic])
    func tablesFit(caps: Population.Caps) {
        let population = Population.generate(caps: caps)
        let tables = DirectoryTables(names: ParticipantNames(population.profiles + [profiles[0]]))
        for table in [
            tables.participants(population.participants), tables.merchants(Population.merchants),
            tables.permissions(population.permissions, among: population.participants),
            tables.profiles(Array(population.participants.dropFirst())),
        ] {
            #expect(table.text.split(separator: "\n").map { String($0).displayWidth }.max()! <= 80)
        }
    }
}
