import Foundation
import Testing

extension RealProcesses {
    @Test func aLoadPlantsPatternsAndPaysFromAbroad() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 2, banksAuthorise: true, gateways: 1, "--card-link")
        defer { cluster.end() }
        let (key, journal) = ("\(cluster.root)/key.csv", "\(cluster.root)/journal.jsonl")
        let load = try cluster.run(
            "load", "--rate", "2000", "--for", "4s", "--batch", "16", "--plant", key, "--journal", journal)
        #expect(Load.ends.contains(load.code) && load.error.contains("of 35 attempts"), "\(load)")

        let accepted = Set(try Journal.read(journal).filter { $0.outcome == "accepted" }.map(\.id))
        let rows = try String(contentsOfFile: key, encoding: .utf8).split(whereSeparator: \.isNewline).dropFirst()
            .map { $0.split(separator: ",").map(String.init) }
        #expect(Set(rows.map { $0[1] }).count == 7 && rows.allSatisfy { accepted.contains($0[4]) }, "\(load)")

        // Participant 3003 is the foreign wallet, and 3006 the card network.
        #expect(accepted.contains { $0.hasPrefix("3003-3003-") }, "\(load)")
        #expect(accepted.contains { $0.hasPrefix("3006-") }, "\(load)")

        let audit = try cluster.run("audit", "--journal", journal, "--json")
        #expect(audit.code == 0 && audit.json["missing"] as? Int == 0, "\(audit)")
    }
}
