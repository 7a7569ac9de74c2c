import SuanpanAudit
import SuanpanClearingModel
import SuanpanFaults
import SuanpanScenarios
import SuanpanVerdicts
import SuanpanWorkload

/// The record of a run that never happened. Its numbers look like those of a real one.
struct ReportSample {
    var nodes = 6
    var shards = 12
    var faults = 5
    var seconds = 95
    var rate = 40_000
    /// Whether each fault hits all shards, not only those of one node.
    var hitsAllShards = false
    /// Stands in every text that comes from outside.
    var outside = ""

    private struct Cluster {
        var leaders: [UInt32]
        var ledSince: [Double]
        var upSince: [Double]
        /// Accepted payments of each shard, in each hundredth of a second.
        var accepted: [[UInt32]]
    }

    var record: RunRecord {
        var record = RunRecord(
            Scenario(name: "city-lost-at-peak\(outside)", about: "A city loses its power at the peak.\(outside)"),
            nodes: (0..<nodes).map { node in
                let city = ["Beijing", "Shanghai", "Shenzhen"][node % 3]
                return RunRecord.Node(id: NodeID(UInt32(node + 1)), city: city + outside)
            },
            shards: shards)
        (record.scenario.seed, record.started, record.scenario.load.rate) = (7, 1_797_624_311_177, RateCurve(rate))
        record.command = "suanpan chaos run .suanpan/chaos/7/scenario.yaml\(outside)"
        record.conditions["machine"] = "AMD EPYC, 2 cores\(outside)"
        record.scenario.limits = [.kill: Scenario.Limit(outage: 0.8)]
        let usual = max(rate / shards / 100, 1)
        func accepted(shard: Int, hundredth: Int) -> UInt32 { UInt32(usual + (hundredth * 7 + shard * 3) % 5) }
        var cluster = Cluster(
            leaders: (0..<shards).map { UInt32($0 % nodes + 1) }, ledSince: Array(repeating: 0, count: shards),
            upSince: Array(repeating: 0, count: nodes),
            accepted: (0..<shards).map { shard in (0..<seconds * 100).map { accepted(shard: shard, hundredth: $0) } })
        for number in 0..<faults { addFault(number, to: &record, &cluster) }
        finish(&record, cluster)
        return record
    }

    private func addFault(_ number: Int, to record: inout RunRecord, _ cluster: inout Cluster) {
        let distance = Double(seconds - 10) / Double(faults)
        let begin = 5 + Double(number) * distance
        let end = begin + distance * 0.4
        let node = number % nodes
        let victim = UInt32(node + 1)
        let kinds = Fault.Kind.allCases.filter { $0.part != .participant }
        let kind = kinds[number % kinds.count]
        var fault = RunRecord.Fault(
            number: number + 1, kind: kind, text: "\(kind.rawValue) of node \(victim)\(outside)",
            mechanism: "signal\(outside)", nodes: [NodeID(victim)], begin: begin)
        fault.end = end
        fault.caughtUp = end + 0.5
        fault.evidence = ["process gone\(outside)"]
        for shard in 0..<shards where hitsAllShards || cluster.leaders[shard] == victim {
            let outage = Double(40 + (number * 137 + shard * 31) % 700)
            record.outages.append(Outage(shard: ShardID(UInt16(shard + 1)), begin: begin, end: begin + outage / 1_000))
            interrupt(shard, at: begin, milliseconds: outage, &record, &cluster)
        }
        record.faults.append(fault)
        addState("up", of: node, from: cluster.upSince[node], to: begin, &record)
        addState(kind == .pause ? "paused" : "down", of: node, from: begin, to: end, &record)
        addState("catching up", of: node, from: end, to: end + 0.5, &record)
        cluster.upSince[node] = end + 0.5
        for line in 0..<nodes * 10 {
            record.logs.append(
                RunRecord.LogLine(
                    time: begin + Double(line) * 0.01, node: NodeID(UInt32(line % nodes + 1)),
                    text: "2026-12-18T20:05:11.177Z INFO event=leader_elected shard=2 term=7\(outside)"))
        }
    }

    private func addState(
        _ value: String, of node: Int, from begin: Double, to end: Double, _ record: inout RunRecord
    ) {
        record.nodeSpans.append(RunRecord.Span(of: NodeID(UInt32(node + 1)), value: value, begin: begin, end: end))
    }

    /// A shard accepts nothing for this time. Then it accepts all that has waited, and has another leader.
    private func interrupt(
        _ shard: Int, at begin: Double, milliseconds: Double, _ record: inout RunRecord, _ cluster: inout Cluster
    ) {
        let id = ShardID(UInt16(shard + 1))
        let end = begin + milliseconds / 1_000
        let leader = cluster.leaders[shard]
        record.leaderSpans.append(
            RunRecord.Span(of: id, value: "\(leader)", begin: cluster.ledSince[shard], end: begin))
        record.leaderSpans.append(RunRecord.Span(of: id, value: "none", begin: begin, end: end))
        cluster.leaders[shard] = leader % UInt32(nodes) + 1
        cluster.ledSince[shard] = end
        let first = Int(begin * 100)
        let last = min(Int(end * 100), seconds * 100 - 1)
        cluster.accepted[shard][last] += cluster.accepted[shard][first..<last].reduce(0, +)
        for position in first..<last { cluster.accepted[shard][position] = 0 }
    }

    private func finish(_ record: inout RunRecord, _ cluster: Cluster) {
        let length = Double(seconds)
        for node in 0..<nodes { addState("up", of: node, from: cluster.upSince[node], to: length, &record) }
        for shard in 0..<shards {
            record.leaderSpans.append(
                RunRecord.Span(
                    of: ShardID(UInt16(shard + 1)), value: "\(cluster.leaders[shard])", begin: cluster.ledSince[shard],
                    end: length))
        }
        for position in 0..<seconds * 10 {
            var tenth = LoadInterval()
            tenth.end = Double(position + 1) / 10
            tenth.offered = UInt64(rate / 10)
            for counts in cluster.accepted {
                tenth.accepted += UInt64(counts[position * 10..<position * 10 + 10].reduce(0, +))
            }
            let isLate = tenth.accepted < tenth.offered
            tenth.slow = isLate ? tenth.offered - tenth.accepted : 0
            tenth.p50Ms = tenth.accepted == 0 ? 0 : 1.2 + Double(position % 7) / 10
            tenth.p99Ms = tenth.accepted == 0 ? 0 : isLate ? 480 : 4 + Double(position % 11) / 5
            record.load.sent += tenth.offered
            record.tenths.append(tenth)
        }
        record.accepted = record.load.sent
        var audit = AuditReport()
        (audit.acknowledged, audit.problems) = (record.accepted, outside.isEmpty ? [] : [outside])
        record.audit = audit
    }
}
