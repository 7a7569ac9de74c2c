import SuanpanClearingModel
import SuanpanLedger
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("Profiles in the directory")
struct ProfileTests {
    private let driver = DirectoryDriver()

    /// Banks 1 to 3 have yuan, and bank 4 has euros.
    init() {
        var euro = bank(4)
        euro.currency = 978
        driver.apply([[bank(1), bank(2), bank(3), euro].map { .participant($0) }])
    }

    private static func profile(
        _ id: UInt32, name: String = "Bank", bic: String = "", _ system: String = "", _ member: String = ""
    ) -> ParticipantProfile {
        ParticipantProfile(
            participant: ParticipantID(id), name: name, bic: bic, clearingSystem: system, memberID: member)
    }

    private func errors(_ profiles: ParticipantProfile...) -> [DirectoryError] {
        driver.apply(profiles.map { DirectoryChange.profile($0) }).failures.map(\.error)
    }

    private func list(after id: UInt64 = 0, atMost count: Int = 4_096) -> DirectoryListReply {
        driver.ledger.list(DirectoryListRequest(.profiles, cursor: id, maximumItems: count))
    }

    private func restart() throws {
        let state = driver.ledger.encodeState()
        driver.ledger = try DirectoryLedger(
            restoring: state, cluster: testCluster, maximumParticipants: Limits.maximumParticipants)
        #expect(driver.ledger.encodeState() == state)
    }

    @Test("keep real identifiers and names as they are, in order, and take no version")
    func realRows() throws {
        let version = driver.ledger.version
        let first = Self.profile(1, name: String(repeating: "银", count: 40), bic: "ICBKCNBJ", "CNAPS", "102100099996")
        let second = Self.profile(2, name: "Bank, \"N.A.\"", "USABA", "021000021")
        #expect(errors(second, first).isEmpty && driver.ledger.version == version)
        try restart()
        #expect(list().items == [.profile(first), .profile(second)] && list().next == 0)
        #expect(list(atMost: 1).next == 1 && list(after: 1).items == [.profile(second)])
        #expect(list(after: .max).items.isEmpty)
    }

    @Test(
        "are refused if a field is invalid",
        arguments: [
            (profile(1, name: ""), ProfileError.name), (profile(1, name: "a\nb"), .name),
            (profile(1, name: "a\u{202E}b"), .name), (profile(1, name: String(repeating: "a", count: 141)), .name),
            (profile(1, bic: "icbkcnbj"), .bic), (profile(1, bic: "ICBKCNBJX"), .bic),
            (profile(1, bic: "ICBK1NBJ"), .bic), (profile(1, "", "1"), .clearingSystem),
            (profile(1, "CNAPS2", "1"), .clearingSystem), (profile(1, "CNAPS", ""), .memberID),
            (profile(1, "CNAPS", "1.021E+11"), .memberID),
        ])
    func invalid(profile: ParticipantProfile, error: ProfileError) {
        #expect(profile.error == error)
        #expect(errors(Self.profile(2), profile) == [.invalidProfile] && list().items.isEmpty)
    }

    @Test("have a code prefix that no other participant ever gets, in any currency")
    func codePrefixes() throws {
        func wallet(_ id: UInt32, _ prefix: String) -> ParticipantProfile {
            ParticipantProfile(participant: ParticipantID(id), name: "Wallet", codePrefix: prefix)
        }
        for prefix in ["1", "09", "100", "1A", "+1"] { #expect(errors(wallet(1, prefix)) == [.invalidProfile]) }
        #expect(errors(wallet(1, "10"), wallet(2, "10")) == [.identifierTaken])
        #expect(errors(wallet(1, "10"), wallet(1, "99"), wallet(2, "25"), wallet(3, "")).isEmpty)
        try restart()
        #expect(errors(wallet(3, "10"), wallet(4, "25")) == [.identifierTaken, .identifierTaken])
        let wallets = driver.ledger.list(DirectoryListRequest(.wallets)).items
        #expect(wallets == [.profile(wallet(2, "25")), .profile(wallet(1, "99"))])
    }

    @Test(
        "have only a plain HTTPS address for repairs",
        arguments: [
            "http://a.example", "javascript:a()", "https://", "https://a.example@b.example", "https://a b",
            "https://ä.example", "https://" + String(repeating: "a", count: 193),
        ])
    func repairURL(wrong: String) {
        let profile = ParticipantProfile(participant: ParticipantID(1), name: "Bank", repairURL: wrong)
        #expect(profile.error == .repairURL && errors(profile) == [.invalidProfile])
    }

    @Test("need their participant, which may come earlier in the same command")
    func participant() {
        #expect(errors(Self.profile(9)) == [.unknownParticipant])
        #expect(driver.apply([.participant(bank(9)), .profile(Self.profile(9))]).failures.isEmpty)
    }

    @Test("never pass an identifier on within a currency, not after it was dropped, nor after a restart")
    func identifiersStay() throws {
        #expect(errors(Self.profile(1, bic: "ICBKCNBJ"), Self.profile(2, bic: "ICBKCNBJXXX")) == [.identifierTaken])
        // The refused command has claimed nothing.
        #expect(errors(Self.profile(2, bic: "ICBKCNBJ", "CNAPS", "01")).isEmpty)
        #expect(errors(Self.profile(2)).isEmpty)
        try restart()
        #expect(errors(Self.profile(1, bic: "ICBKCNBJXXX")) == [.identifierTaken])
        #expect(errors(Self.profile(1, "CNAPS", "01")) == [.identifierTaken])
        #expect(errors(Self.profile(1, bic: "ICBKCNBJ001", "CNAPS", "1"), Self.profile(3, "USABA", "01")).isEmpty)
        #expect(errors(Self.profile(4, bic: "ICBKCNBJ"), Self.profile(2, bic: "ICBKCNBJ")).isEmpty)
    }

    @Test("have a bounded number of identifiers each")
    func bound() throws {
        for number in 1...Limits.profileIdentifiers { #expect(errors(Self.profile(1, "CNAPS", "\(number)")).isEmpty) }
        try restart()
        #expect(errors(Self.profile(1, "CNAPS", "0")) == [.tooManyIdentifiers])
        #expect(errors(Self.profile(1, "CNAPS", "1"), Self.profile(2, "CNAPS", "0")).isEmpty)
    }

    @Test("with the longest fields fit into entries and into a frame")
    func longest() {
        let name = String(repeating: "𠀀", count: Limits.profileName)
        let changes = (UInt32(1_000)..<2_500).flatMap { id -> [DirectoryChange] in
            let member = String(repeating: "0", count: 31) + "\(id)"
            var profile = Self.profile(id, name: name, bic: "\(id)CNBJ001", "CNAPS", member)
            profile.repairURL = "https://" + String(repeating: "a", count: Limits.repairURL - 8)
            return [.participant(bank(id)), .profile(profile)]
        }
        let requests = DirectoryChangeRequest.requests(for: changes)
        #expect(requests.flatMap(\.changes) == changes && requests.count == 10)
        for request in requests { #expect(driver.apply(request.changes).failures.isEmpty) }
        var writer = WireWriter(reserving: 0)
        list().encode(into: &writer)
        #expect(writer.bytes.count < Limits.maximumFrameBytes)
        #expect(list().items.count + list(after: list().next).items.count == 1_500)
    }
}
