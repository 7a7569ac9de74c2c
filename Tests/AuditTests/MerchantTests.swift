import SuanpanClearingModel
import SuanpanLedger
import SuanpanTestKit
import Testing

/// Merchants in the log of the directory: the audit reads them, and gives them no versions.
struct MerchantTests {
    /// A command is taken as a whole or not at all. So the audit must know which merchants the directory refuses.
    private func change(_ cluster: AuditedCluster) {
        var person = cluster.population.participants[20]
        var (latin, wrong) = (merchant(7, status: .suspended), [merchant(10), merchant(11), merchant(12)])
        (latin.country, latin.latinName, latin.latinCity) = ("CN", "Lao Wang", "Hangzhou")
        (wrong[0].country, wrong[1].latinName, wrong[2].latinCity) = ("cn", "Zoë", String(repeating: "x", count: 16))
        for shop in [merchant(7), merchant(8, name: ""), merchant(9, of: 99_999), latin] + wrong {
            person.netDebitCap += 1
            cluster.commitDirectory([.participant(person), .merchant(shop)])
            for shard in 1...cluster.shardCount { cluster.sendDirectory(shard) }
        }
        let own = [merchant(7), merchant(8), merchant(1_001_000), merchant(1_001_000, of: 2), merchant(1_001_001)]
        for shop in own {
            person.netDebitCap += 1
            cluster.commitDirectory([.participant(person), .ownMerchant(shop)])
            for shard in 1...cluster.shardCount { cluster.sendDirectory(shard) }
        }
        cluster.round()
    }

    @Test func pagesAgreeWithTheirVersions() {
        let cluster = AuditedCluster(seed: 21, rounds: 3)
        let version = cluster.directoryLedger.version
        change(cluster)
        #expect(cluster.directoryLedger.version.rawValue == version.rawValue + 3)
        cluster.expect(.valid)
    }

    @Test func theReplayStartsFromAStateWithMerchants() {
        let cluster = AuditedCluster(seed: 22, rounds: 60)
        change(cluster)
        cluster.expire()
        cluster.journal = []
        change(cluster)
        cluster.expect(.valid)
    }
}
