import SuanpanClearingModel
import SuanpanFaults
import SuanpanReports
import SuanpanText
import SuanpanWorkload
import SuanpanWorkspace

extension Evaluation {
    /// What payers have suffered although the default limits exclude it: what stopped, for how long, and why. A report
    /// begins with these sentences, because `valid` alone would hide them.
    package var exclusions: [String] {
        guard !run.loads.isEmpty else { return [] }
        return [lostQuorums, stoppedHTTPS, stoppedBanks, overload].compactMap { $0 }
    }

    private static func length(ofLongest outages: [Outage]) -> String? {
        outages.max { $0.seconds < $1.seconds }.map {
            "\($0.isOver ? outages.count > 1 ? "up to " : "" : "over ")\(Readable.milliseconds($0.seconds * 1_000))"
        }
    }

    private func outages(during spans: [RunRecord.Span<ShardID>]) -> [Outage] {
        let ofShards: [ShardID: [RunRecord.Span<ShardID>]] = Dictionary(grouping: spans, by: \.of)
        return run.outages.filter { outage in
            ofShards[outage.shard]?.contains { $0.begin < outage.end && outage.begin < $0.end } == true
        }
    }

    private var lostQuorums: String? {
        let stopped: [Outage] = outages(during: run.withoutQuorum)
        let shards: [ShardID] = Set(stopped.map(\.shard)).sorted()
        return Self.length(ofLongest: stopped).map {
            "\(shards.count) of \(run.shards.counted("shard")) stopped for \($0) (\(shards.named)). The default limits "
                + "exclude that time, because the scenario's faults had left no quorum"
        }
    }

    private var stoppedHTTPS: String? {
        let spans: [RunRecord.Span<ShardID>] = run.httpsExcuses.filter { $0.of == .https }
        let reasons: [String] = Set(spans.filter { !outages(during: [$0]).isEmpty }.map(\.value)).sorted()
        return Self.length(ofLongest: outages(during: spans)).map {
            "HTTPS stopped for \($0). The default limits exclude that time, because the scenario had caused "
                + reasons.joined(separator: " and ")
        }
    }

    private var stoppedBanks: String? {
        let count: UInt64 = run.load.failedAtBanks
        let times: [Double] = rows.filter { $0.kind == .bank && $0.isInjected }.map {
            ($0.fault.end ?? run.load.seconds) - $0.fault.begin
        }
        guard count > 0, let longest = times.max() else { return nil }
        return "banks stopped for \(times.count > 1 ? "up to " : "")\(Readable.seconds(longest)), which failed "
            + "\(count.counted("payment")). These count as served, because the scenario had stopped their banks"
    }

    private var overload: String? {
        guard run.isMeantToOverload || !run.overloads.isEmpty, run.load.availability.causes != nil else { return nil }
        return "only \(run.load.availability.percent) of the payments were served. The default limits exclude the time "
            + "in which the load was meant to be too high"
    }
}
