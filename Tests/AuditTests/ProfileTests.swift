import SuanpanClearingModel
import SuanpanLedger
import SuanpanTestKit
import Testing

/// A command is applied as a whole or not at all. So the audit's versions agree with the directory's only if both
/// refuse the same profiles.
struct ProfileTests {
    private func change(_ cluster: AuditedCluster, _ random: inout SeededRandom) {
        func any(_ texts: [String]) -> String { texts[Int(random.below(UInt64(texts.count)))] }
        var person = cluster.population.participants[20]
        let version = cluster.directoryLedger.version.rawValue
        for _ in 0..<300 {
            let member = any(["", "0\(random.below(60))", "0\(random.below(60))", "a"])
            let profile = ParticipantProfile(
                participant: ParticipantID(random.below(20) == 0 ? 99_999 : UInt32(1 + random.below(2))),
                name: random.below(10) == 0 ? any(["", "\u{2067}", String(repeating: "银", count: 141)]) : "银行",
                bic: any(["", "", "", "", "", "ICBKCNBJ", "ICBKCNBJXXX", "ICBKCNBJ001", "ICBK1NBJ"]),
                clearingSystem: member.isEmpty == (random.below(20) > 0) ? "" : "CNAPS", memberID: member,
                codePrefix: random.below(6) == 0 ? any(["10", "99", "09", "1", "1A"]) : "",
                repairURL: random.below(6) == 0 ? any(["https://a", "https://", "http://ab", "https://a@b"]) : "")
            person.netDebitCap += 1
            cluster.commitDirectory([.participant(person), .profile(profile)])
        }
        #expect((10..<290).contains(cluster.directoryLedger.version.rawValue - version))
        for shard in 1...cluster.shardCount { cluster.sendDirectory(shard) }
        cluster.round()
    }

    @Test(arguments: [UInt64(1), 2]) func theAuditRefusesTheSameProfiles(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        let cluster = AuditedCluster(seed: 22, rounds: 60)
        change(cluster, &random)
        cluster.expect(.valid)
        // The replay now starts from a state with profiles.
        for _ in 0..<60 { cluster.round() }
        cluster.expire()
        cluster.journal = []
        change(cluster, &random)
        cluster.expect(.valid)
    }
}
