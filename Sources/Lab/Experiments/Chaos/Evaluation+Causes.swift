import SuanpanClearingModel
import SuanpanFaults
import SuanpanReports
import SuanpanText
import SuanpanWorkload

extension Evaluation {
    /// The beginning or the end of a fault.
    struct Event: Sendable {
        let fault: RunRecord.Fault
        let time: Double
        let isEnd: Bool
    }

    /// An outage, and the faults around it.
    struct Stop: Sendable {
        let outage: Outage
        /// The outage is in the row of this event's fault. `nil` = no fault had touched the shard.
        let event: Event?
        /// The other faults that overlap the outage. Any of them may be its cause too.
        let others: [RunRecord.Fault]

        /// Says when the outage began, unless it began with its fault, and which other faults overlap it.
        var circumstances: [String] {
            var parts: [String] = []
            if let event, case let delay = max(0, outage.begin - event.time), event.isEnd || delay >= 1 {
                parts.append("\(Readable.seconds(delay)) after the fault \(event.isEnd ? "ended" : "began")")
            }
            if !others.isEmpty { parts.append("during \(others.map(\.number).faults)\(event == nil ? "" : " too")") }
            return parts
        }
    }

    /// A shard has lost its leader. A planned transfer of leadership is no failover.
    struct Failover: Sendable {
        let shard: ShardID
        /// The failover is in the row of this event's fault. `nil` = no fault had touched the shard.
        let event: Event?
        /// From the fault until the payers got the first decision of a successor. Infinity = they got none, and
        /// `nil` = the load has had no payment for this shard.
        let milliseconds: Double?
        /// The mean time between two payments of the shard. A successor may be ready so much sooner than it is seen.
        let resolutionMs: Double?
    }

    /// Gives each outage and each lost leader to one fault (docs/reference/measurements.md).
    struct Causes {
        private let run: RunRecord
        private let injected: [RunRecord.Fault]
        /// For each shard and for HTTPS, the events of the faults that touch it, in the order of time.
        private var events: [ShardID: [Event]] = [:]

        init(_ run: RunRecord) {
            self.run = run
            injected = run.faults.filter { $0.failure == nil }
            let terms = Dictionary(grouping: run.leaderships ?? [], by: \.shard)
            for shard in Set(run.outages.map(\.shard)).union(terms.keys) {
                let touching = injected.filter { $0.touches(shard, terms[shard] ?? []) }
                let begins = touching.map { Event(fault: $0, time: $0.begin, isEnd: false) }
                let ends = touching.compactMap { fault in fault.end.map { Event(fault: fault, time: $0, isEnd: true) } }
                events[shard] = (ends + begins).sorted { $0.time < $1.time }
            }
        }

        var stops: [Stop] {
            run.outages.map { outage in
                let event = event(before: outage)
                let others = injected.filter { $0.number != event?.fault.number && $0.overlaps(outage) }
                return Stop(outage: outage, event: event, others: others)
            }
        }

        /// The latest event before the outage. But a shard may be in one of its usual waits when a fault hits it. So an
        /// event shortly after the beginning counts too, if it is the nearer one.
        private func event(before outage: Outage) -> Event? {
            let events = events[outage.shard] ?? []
            let usualWait = outage.shard == .https ? run.certainOutage : run.outageResolution
            let next = events.firstIndex { $0.time > outage.begin } ?? events.count
            let earlier = events[..<next].last
            guard let later = events[next...].first, later.time < min(outage.begin + usualWait, outage.end) else {
                return earlier
            }
            return later.time - outage.begin < outage.begin - (earlier?.time ?? -.infinity) ? later : earlier
        }

        var failovers: [Failover] {
            (run.leaderships ?? []).compactMap { term in
                guard let (event, begin) = loss(of: term) else { return nil }
                let payments = run.acceptedByShard.dropFirst(Int(term.shard.rawValue)).first ?? 0
                let seconds = max(0, (term.succeededAt ?? .infinity) - begin)
                return Failover(
                    shard: term.shard, event: event,
                    milliseconds: payments == 0 ? nil : (seconds * 1_000).rounded(places: 1),
                    // The load sends once a millisecond.
                    resolutionMs: payments == 0 ? nil : max(1, run.load.seconds * 1_000 / Double(payments)))
            }
        }

        /// The event that has cost a shard this leader, and the time from which the failover counts. `nil` = the leader
        /// was not lost.
        private func loss(of term: Leadership) -> (event: Event?, begin: Double)? {
            guard let missedAt = term.missedAt else { return nil }
            let before = (events[term.shard] ?? []).filter { $0.time < missedAt }
            let hits = before.filter {
                !$0.isEnd && $0.fault.nodes.contains(term.leader) && $0.fault.caughtUp ?? .infinity > term.lastSeen
            }
            // A node that a restart has stopped cannot report its transfer any more.
            if hits.last?.fault.kind == .restart { return nil }
            // A leader that gives way may have served for a while after the fault began.
            let gaveWay = term.handOver?.isPlanned == false ? hits.last { $0.time >= term.firstSeen } : nil
            if let hit = hits.last(where: \.fault.kind.stopsLeaders) ?? gaveWay {
                return (hit, hit.time)
            }
            if term.handOver?.isPlanned == true { return nil }
            let workedAt = term.workedAt ?? term.lastSeen
            let event = before.first { !$0.isEnd && $0.time >= workedAt } ?? before.last
            return (event, max(workedAt, event?.time ?? 0))
        }
    }
}

extension RunRecord.Fault {
    /// Whether the fault hits a replica of the shard, or those who pay and authorise there.
    fileprivate func touches(_ shard: ShardID, _ terms: [Leadership]) -> Bool {
        if kind == .centralBank { return false }
        if shard == .https || kind == .bank || kind.part == .map { return true }
        // The main load does not use the gateways.
        if kind.part == .participant { return false }
        let first = terms.lastIndex { $0.firstSeen <= begin } ?? 0
        let during = terms[first...].prefix { $0.firstSeen <= max(caughtUp ?? .infinity, terms[first].firstSeen) }
        return terms.isEmpty || during.contains { $0.replicas.contains(where: nodes.contains) }
    }
}

extension Outage {
    /// The time in which the nodes' logs may explain the outage.
    var surroundings: ClosedRange<Double> { (begin - 0.5)...(max(begin, end) + 0.1) }
}
