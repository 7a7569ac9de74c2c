import Foundation
import SuanpanAdmin
import SuanpanToolTestKit
import SuanpanWorkspace
import Testing

/// What `cluster status` shows.
struct ClusterTableTests {
    private let here = Workspace()

    private func expectToFit(_ text: String, rows: Int = .max, sourceLocation: SourceLocation = #_sourceLocation) {
        let lines = text.split(separator: "\n", omittingEmptySubsequences: false)
        #expect(lines.allSatisfy { $0.count <= 80 }, "\(text)", sourceLocation: sourceLocation)
        // The last line is empty: the cursor is there.
        #expect(lines.count <= rows, "\(text)", sourceLocation: sourceLocation)
    }

    @Test func theHealthStaysOnTheScreen() throws {
        var status = try ClusterStatus.sample(shards: 12)
        status.stop(3)
        status.nodes[0].state = .paused
        expectToFit(status.table(in: here), rows: 24)
    }

    @Test func shardsInTheSameStateShareARow() throws {
        var status = try ClusterStatus.sample(shards: 2)
        status.stop(3)
        status.shards[1].leader = nil
        let workspace = Workspace(path: "/srv/pay")
        #expect(try Golden("status").differences(from: status.table(in: workspace)) == [])
        #expect(try Golden("status-shards").differences(from: status.table(in: workspace, everyShard: true)) == [])
    }

    @Test(arguments: [
        (#"{"pid":1,"authorising":3000}"#, "authorising for 3000 participants"),
        (#"{"pid":1,"authorising":null}"#, "starting"), (#"{"pid":1,"authorising":0}"#, "waiting for participants"),
        (#"{"pid":null,"authorising":0}"#, "stopped: suanpan cluster restart banks --dir /srv/pay"),
    ])
    func theBanksHaveARow(banks: String, text: String) throws {
        var status = try ClusterStatus.sample(shards: 2)
        status.banks = try JSONDecoder().decode(ClusterStatus.Banks.self, from: Data(banks.utf8))
        let workspace = Workspace(path: "/srv/pay")
        #expect(status.table(in: workspace).hasSuffix("\nin sync  the directory and shards 1 2\nbanks    \(text)\n"))
        #expect(status.table(in: workspace, everyShard: true).hasSuffix("\nbanks  \(text)\n"))
    }

    @Test func theCPULimitHasARow() throws {
        var status = try ClusterStatus.sample(shards: 2)
        let limit = #"{"cpus":0.4,"throttledSeconds":2.54}"#
        status.cpuLimit = try JSONDecoder().decode(ClusterStatus.CPULimit.self, from: Data(limit.utf8))
        #expect(status.table(in: here).hasSuffix("\nCPU limit  0.4 cores per node, throttled for 2.5 s\n"))
    }

    @Test func longNamesAreCut() throws {
        var status = try ClusterStatus.sample(nodes: 12, shards: 256)
        for place in status.nodes.indices {
            status.nodes[place].city = "Llanfairpwllgwyngyll"
            status.nodes[place].dataCentre = "Llanfairpwllgwyngyll-A"
            status.nodes[place].pid = 4_194_304
        }
        expectToFit(status.table(in: here, everyShard: true))
        #expect(status.table(in: here).contains("Llanfairpwl…  Llanfairpwl…"))
    }

    @Test func aLargeClusterFitsTheScreen() throws {
        var status = try ClusterStatus.sample(nodes: 12, shards: 256)
        for node in [2, 3] { status.stop(node) }
        status.directory.leader = nil
        for place in status.shards.indices {
            switch status.shards[place].replicas[0] {
            case 1, 2: status.shards[place].leader = nil
            case 3: status.shards[place].leader = 4
            default: break
            }
        }
        let advice = "start the other nodes, or repair the network"
        try status.putOut(1, of: Array(stride(from: 0, to: 256, by: 12)), why: "it has no leader", advice: advice)
        try status.putOut(4, of: Array(stride(from: 1, to: 256, by: 12)), why: "it has no leader", advice: advice)
        let shown = status.table(in: here)
        #expect(try Golden("status-large").differences(from: shown) == [])
        expectToFit(shown, rows: 24)
    }
}
