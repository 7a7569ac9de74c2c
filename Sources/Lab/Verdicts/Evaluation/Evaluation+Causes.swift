import SuanpanClearingModel
import SuanpanReports
import SuanpanText
import SuanpanWorkload

extension Evaluation {
    /// The beginning or the end of a fault.
    struct Event: Sendable {
        let fault: RunRecord.Fault
        let time: Double
        let isEnd: Bool
        /// From this time on, the fault explains nothing in the event's shard.
        let settled: Double
    }

    /// An outage, and the faults around it.
    struct Stop: Sendable {
        let outage: Outage
        /// The outage is in the row of this event's fault. `nil` = no fault affected the shard then.
        let event: Event?
        /// The other faults that overlap the outage. Any of them may be its cause too.
        let others: [RunRecord.Fault]
        /// For an outage without an `event` after the shard's first fault: all faults that touch the shard.
        let unrelated: [RunRecord.Fault]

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
        /// The failover is in the row of this event's fault. `nil` = no fault affected the shard then.
        let event: Event?
        /// From the fault until the payers got the first decision of a successor. Infinity = they got none, and
        /// `nil` = the load has had no payment for this shard, has paused or stood still meanwhile, or was cut off.
        let milliseconds: Double?
        /// The mean time between two payments of the shard. A successor may be ready so much sooner than it is seen.
        let resolutionMs: Double?
    }

    /// Gives each outage and each lost leader to one fault (docs/reference/measurements.md).
    struct Causes {
        private let run: RunRecord
        /// For each shard and for HTTPS, the events of the faults that touch it, in the order of time.
        private var events: [ShardID: [Event]] = [:]

        init(_ run: RunRecord) {
            self.run = run
            let injected: [RunRecord.Fault] = run.faults.filter { $0.failure == nil }
            let terms = Dictionary(grouping: run.leaderships ?? [], by: \.shard)
            for shard in Set(run.outages.map(\.shard)).union(terms.keys) {
                let own: [Leadership] = terms[shard] ?? []
                let all: [Event] = injected.filter { $0.touches(shard, own) }.flatMap { fault -> [Event] in
                    let settled: Double = fault.settled(in: shard, own)
                    let begin = Event(fault: fault, time: fault.begin, isEnd: false, settled: settled)
                    return [begin]
                        + (fault.end.map { [Event(fault: fault, time: $0, isEnd: true, settled: settled)] } ?? [])
                }
                events[shard] = (all.filter(\.isEnd) + all.filter { !$0.isEnd }).sorted { $0.time < $1.time }
            }
        }

        var stops: [Stop] {
            run.outages.map { outage in
                let usualWait = outage.shard == .https ? run.certainOutage : run.outageResolution
                let event = event(
                    in: outage.shard, before: outage.begin, orUntil: min(outage.begin + usualWait, outage.end))
                let others = run.faults.filter { $0.number != event?.fault.number && $0.overlaps(outage) }
                let all: [Event] = event == nil ? events[outage.shard] ?? [] : []
                let isAfterFault: Bool = all.first?.time ?? .infinity < outage.begin
                return Stop(
                    outage: outage, event: event, others: others,
                    unrelated: isAfterFault ? all.filter { !$0.isEnd }.map(\.fault) : [])
            }
        }

        /// The latest event before a time whose fault has not settled. But a shard may be in one of its usual waits when
        /// a fault hits it. So an event shortly after that time counts too, if it is the nearer one.
        private func event(in shard: ShardID, before time: Double, orUntil limit: Double) -> Event? {
            let events = events[shard] ?? []
            // A long run has thousands of outages, and of events.
            let next: Int = events.partitionPoint { $0.time <= time }
            let earlier = events[..<next].last { time < $0.settled }
            guard let later = events[next...].first, later.time < limit else { return earlier }
            return later.time - time < time - (earlier?.time ?? -.infinity) ? later : earlier
        }

        var failovers: [Failover] {
            let still = (run.load.standstills ?? []).map { $0.lowerBound..<$0.upperBound }
            let blind = run.scenario.load.pauses + still
            let curve = run.rate.timed
            return (run.leaderships ?? []).compactMap { term in
                let payments = run.acceptedByShard.dropFirst(Int(term.shard.rawValue)).first ?? 0
                let rate = curve.count == 1 ? nil : curve.first { $0.time.contains(term.lastSeen) }?.rate
                let sparseness = rate.map { $0 > 0 ? run.load.offeredRate / $0 : 1 } ?? 1
                // The load sends once a millisecond.
                let resolution = payments == 0 ? nil : max(0.001, sparseness * run.load.seconds / Double(payments))
                let usualWait = max(run.outageResolution, 3 * (resolution ?? .infinity))
                guard let (event, begin) = loss(of: term, usualWait: usualWait) else { return nil }
                var end = resolution == nil ? nil : term.succeededAt ?? (run.isCutOff ? nil : .infinity)
                if blind.contains(where: { $0.lowerBound < end ?? 0 && begin < $0.upperBound }) { end = nil }
                return Failover(
                    shard: term.shard, event: event,
                    milliseconds: end.map { (max(0, $0 - begin) * 1_000).rounded(places: 1) },
                    resolutionMs: resolution.map { $0 * 1_000 })
            }
        }

        /// The event that has cost a shard this leader, and the time from which the failover counts. `nil` = the leader
        /// was not lost.
        private func loss(of term: Leadership, usualWait: Double) -> (event: Event?, begin: Double)? {
            guard let missedAt = term.missedAt else { return nil }
            let onLeader = (events[term.shard] ?? []).prefix { $0.time < missedAt }.filter {
                !$0.isEnd && $0.fault.caughtUp ?? .infinity > term.lastSeen && $0.fault.nodes.contains(term.leader)
            }
            let hits = onLeader.filter { $0.fault.kind != .restart }
            let workedAt = term.workedAt ?? term.lastSeen
            if let hit = hits.last(where: { $0.fault.kind.stopsLeaders && $0.fault.end ?? .infinity > term.firstSeen })
            {
                return (hit, hit.time)
            }
            // A leader that gives way may have served for a while. If it was elected after the fault began, the
            // time counts from its last work.
            if term.handOver?.isPlanned == false, let hit = hits.last {
                return (hit, hit.time >= term.firstSeen ? hit.time : workedAt)
            }
            // A node that a restart has stopped cannot report its transfer any more.
            if term.handOver?.isPlanned ?? (hits.isEmpty && !onLeader.isEmpty) { return nil }
            let stoppedAt = term.decidedAt ?? term.lastSeen
            let event = event(in: term.shard, before: stoppedAt, orUntil: min(stoppedAt + usualWait, missedAt))
            // A fault takes a moment to have its effect.
            guard let event, workedAt < event.time + usualWait else { return (event, workedAt) }
            return (event, event.time)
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

    /// When the fault had ended, its nodes had caught up, and the shard's leader had returned.
    fileprivate func settled(in shard: ShardID, _ terms: [Leadership]) -> Double {
        guard let caughtUp else { return .infinity }
        // A bank must respond to a probe before it is online again. Any other effect takes only a moment to fade.
        if kind == .bank || shard == .https { return caughtUp + 3 }
        let moment: Double = 0.5
        let first: Int = terms.partitionPoint { $0.firstSeen <= begin }
        let next: Int = terms.partitionPoint { $0.firstSeen <= caughtUp + moment }
        guard first > 0, case let leader = terms[first - 1].leader, terms[next - 1].leader != leader else {
            return caughtUp + moment
        }
        // The leader returns after its probation, unless it was itself only standing in for another node.
        let latest: Double = caughtUp + 1.5 * Limits.probation.milliseconds / 1_000
        return min(terms[next...].first { $0.leader == leader }?.firstSeen ?? latest, latest) + moment
    }
}

extension Outage {
    /// The time in which the nodes' logs may explain the outage.
    package var surroundings: ClosedRange<Double> { (begin - 0.5)...(max(begin, end) + 0.1) }
}
