import SuanpanClearingModel
import SuanpanText
import SuanpanWorkload

extension Evaluation {
    /// What happened to one shard during one outage: the faults, and what its nodes have logged, in the order of time.
    struct Story {
        private typealias Line = (time: Double, text: String)

        /// The most lines from the nodes' logs. The report has more.
        private static let room = 8

        /// The first line is a heading.
        let lines: [String]

        init(_ stop: Stop, isTooLong: Bool, _ run: RunRecord) {
            let outage = stop.outage
            let terms = (run.leaderships ?? []).filter { $0.shard == outage.shard }
            let term = terms.last { $0.firstSeen <= outage.begin } ?? terms.first
            let faults = ((stop.event.map { [$0.fault] } ?? []) + stop.others).flatMap { fault -> [Line] in
                let end = fault.end.flatMap { $0 <= outage.end ? [($0, "fault \(fault.number) ends")] : nil }
                let text: String = Evaluation.lines(fault.text, width: 62).joined(separator: " ")
                return [(fault.begin, "fault \(fault.number): \(text)")] + (end ?? [])
            }
            let ends: [Line] = [
                (max(outage.begin, stop.event?.time ?? 0), "the shard serves no payment"),
                (outage.end, outage.isOver ? "the shard serves payments again" : "the load ends"),
            ]
            let place = term.map { " on \($0.replicas.sorted().named), led by node \($0.leader)" } ?? ""
            let all = faults + ends + Self.logged(during: outage, on: term?.replicas, run)
            let isHarmless = !isTooLong && outage.isOver && run.disturbance == nil
            lines =
                ["shard \(outage.shard)\(place)\(isHarmless ? " (this outage has missed no limit)" : ""):"]
                + all.sorted { $0.time < $1.time }.map { "\(Fixed($0.time, 2)) s: \($0.text)" }
        }

        /// What the replicas' nodes say about this shard or about themselves. A repeated line is told once.
        private static func logged(during outage: Outage, on replicas: [NodeID]?, _ run: RunRecord) -> [Line] {
            var told: [(line: Line, count: Int, hasReason: Bool)] = []
            for line in run.logs where outage.surroundings.contains(line.time) && replicas?.contains(line.node) != false
            {
                let fields = line.fields
                let shards = (fields["shard"] ?? fields["shards"])?.split { !$0.isNumber }
                let isOfShard = shards?.contains("\(outage.shard)") == true
                let hasReason = isOfShard && fields["reason"] != nil
                // The faults are in the story already.
                guard fields["event"] != "faults_changed" else { continue }
                guard let message = fields["msg"], hasReason || line.isWarning && (isOfShard || shards == nil) else {
                    continue
                }
                let other = (fields["to"] ?? fields["peer"])?.firstMatch(of: #/\d+/#).map { " (node \($0.0))" } ?? ""
                let text = "node \(line.node): \(message)\(other)\(fields["reason"].map { ": \($0)" } ?? "")"
                if let same = told.firstIndex(where: { $0.line.text == text }) {
                    told[same].count += 1
                } else {
                    told.append(((line.time, text), 1, hasReason))
                }
            }
            return (told.filter(\.hasReason) + told.filter { !$0.hasReason }).prefix(room).map { line, count, _ in
                (line.time, line.text + (count > 1 ? " (\(count) times)" : ""))
            }
        }
    }

    /// Under a failed verdict: the longest outage that has missed its limit, or else the longest one of all.
    var story: Story? {
        guard [safety, service].contains(.failed) else { return nil }
        let ofShards = stops.filter { $0.outage.shard != .https }
        let worst =
            ofShards.first { $0.outage == worstOutage } ?? ofShards.max { $0.outage.seconds < $1.outage.seconds }
        return worst.map { Story($0, isTooLong: $0.outage == worstOutage, run) }
    }
}
