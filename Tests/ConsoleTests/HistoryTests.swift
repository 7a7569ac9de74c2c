import Foundation
import SuanpanAdmin
import SuanpanConsole
import SuanpanSupervisor
import SuanpanTestKit
import SuanpanWire
import SuanpanWorkload
import SuanpanWorkspace
import Testing

struct HistoryTests {
    /// A history, and the cluster that it polls: node 1 leads two shards.
    private struct Watch {
        var history = ConsoleHistory()
        var status: ClusterStatus
        var faults: [ActiveFault] = []
        private var time: UInt64 = 7_000_000_000_000

        init() throws {
            let groups = (0...2).map { id in
                """
                {"id":\(id),"leader":1,"term":3,"commit":1,"applied":1,"replicas":[1],"directoryVersion":1}
                """
            }
            let json = """
                {"nodes":[{"id":1,"pid":4001,"state":"running","city":"Beijing","dataCentre":"Beijing-A","address":"",
                "admin":"","notVoting":[],"accepted":1000000,"lag":0,"freeBytes":1,"disk":null}],
                "directory":\(groups[0]),"shards":[\(groups[1]),\(groups[2])]}
                """
            status = try JSONDecoder().decode(ClusterStatus.self, from: Data(json.utf8))
            setSpeed(commits: [5, 0, 0, 0], syncs: [5, 0, 0, 0])
        }

        mutating func setSpeed(commits: [UInt64], syncs: [UInt64], queued: Int = 0) {
            let limits = [1.0, 10, 100]
            status.nodes[0].speed = NodeStatus.Speed(
                commits: .init(limits: limits, counts: commits), syncs: .init(limits: limits, counts: syncs),
                queued: queued, links: [])
        }

        /// Polls so many times, twice a second. The node accepts payments in between.
        mutating func poll(_ times: Int = 1, accepted: UInt64 = 0) {
            for _ in 0..<times {
                time += 500_000_000
                status.nodes[0].accepted = (status.nodes[0].accepted ?? 0) + accepted
                history.add(ClusterSnapshot(time: time, status: status, faults: faults, allowsFaults: true))
            }
        }

        var html: String { history.markup.html + history.internals.html }
    }

    private static func fault(_ number: Int) throws -> ActiveFault {
        try .kill(of: 3, number: number, text: "kill of node 3")
    }

    @Test func aNodeThatStartsAgainCountsFromZero() throws {
        var watch = try Watch()
        #expect(watch.html.isEmpty)
        watch.poll(9, accepted: 10_000)
        #expect(watch.html.contains("accepted: 20,000<"))
        watch.status.nodes[0].accepted = 0
        watch.poll(9, accepted: 10_000)
        #expect(watch.html.contains("accepted: 20,000<"))
    }

    @Test func latenciesAreThoseSinceTheLastPoll() throws {
        var watch = try Watch()
        watch.poll()
        #expect(watch.html.contains("commit p50: none<"))
        watch.setSpeed(commits: [5, 100, 0, 0], syncs: [5, 0, 0, 1], queued: 1_234)
        watch.poll()
        for text in ["commit p50: 5.5 ms", "commit p99: 9.9 ms", "sync p99: 100 ms", "queued: 1,234"] {
            #expect(watch.html.contains("\(text)<"))
        }
    }

    @Test func endToEndLatencyIsThatOfALoadThatRuns() throws {
        var (state, snapshot) = (ConsoleState(), try ScriptedCluster().snapshot())
        func poll(_ times: Int) {
            for _ in 0..<times {
                snapshot.time += 500_000_000
                state.update(snapshot)
            }
        }
        var second = LoadInterval()
        (second.p50Ms, second.p99Ms, second.maxMs) = (70, 300, 400)
        // An earlier load has left this.
        snapshot.load = [second]
        poll(2)
        #expect(state["charts"].contains("start a load"))
        snapshot.load[0].number = 1
        poll(1)
        #expect(state["charts"].contains("p50: 70 ms") && state["charts"].contains("p99: 300 ms"))
        poll(8)
        #expect(state["charts"].contains("p50: none"))
    }

    @Test func theLongestFailoverOfASecondIsVisible() throws {
        var watch = try Watch()
        // Nobody knows when this was.
        watch.status.shards[0].failoverMs = 300
        watch.poll(2)
        #expect(watch.html.contains("longest: none<"))
        for (shard, pause) in [(0, 41.0), (1, 74.0)] {
            watch.status.shards[shard].term = 4
            watch.status.shards[shard].failoverMs = pause
        }
        watch.poll(8)
        let html = watch.html
        #expect(html.contains("longest: 74 ms<") && html.contains(">74 ms<") && !html.contains(">41 ms<"))
        let spikes = PageTags(html).all.first { $0.name == "path" && $0.attributes["class"] == "spikes" }
        #expect(spikes?.attributes["d"]?.split(separator: "M").count == 1)
    }

    @Test func aFaultIsABandUntilItHasLeftTheList() throws {
        var watch = try Watch()
        watch.faults = [try Self.fault(4)]
        watch.poll(21)
        watch.faults = []
        // The first of these polls sees the end. The last one comes half a minute later.
        watch.poll(61)
        let html = watch.html
        #expect(html.contains("<rect class='band' x='0%' width='25%' height='100%'/>"))
        #expect(html.contains("4: kill of node 3") && !html.contains("href"))
    }

    @Test func tenBusyMinutesAreSmall() throws {
        var watch = try Watch()
        for number in 0..<UInt64(1_300) {
            if number % 10 == 0 {
                watch.faults = [try Self.fault(Int(number / 40) + 1)]
                watch.status.shards[0].term += 1
                watch.status.shards[0].failoverMs = Double(number + 20)
            }
            let steps = 1_000 * number
            watch.setSpeed(
                commits: [steps, steps, number * number, 0], syncs: [steps, number * number, 0, 0],
                queued: Int(number * 7_919 % 1_000))
            watch.poll(accepted: 10_000 + number * 7_919 % 5_000)
        }
        #expect(PageTags(watch.html).problems == [])
        for section in [watch.history.markup, watch.history.internals] { #expect(section.html.utf8.count < 40_000) }
    }
}
