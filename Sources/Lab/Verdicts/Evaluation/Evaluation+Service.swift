import SuanpanClearingModel
import SuanpanFaults
import SuanpanScenarios
import SuanpanText
import SuanpanWorkload

extension Evaluation {
    /// Judges what payers and payees felt: outages, availability, latency, and the delay of credits.
    ///
    /// A limit in the scenario's `expect` holds for the whole run, and replaces the usual limit for the same figure.
    /// The usual limits hold only while a shard has its quorum, and not while the load is meant to be too high.
    /// For HTTPS, they leave out `RunRecord.httpsExcuses`.
    package struct Service {
        /// The usual limits: of an outage and of the p99 in seconds, and of the availability in percent.
        static let outage = 5.0
        package static let p99 = 5.0
        package static let availability = 99.0
        /// The usual limit of a delay of credits, or of a window's closing, in seconds.
        static let creditDelay = 10.0

        let run: RunRecord
        let rows: [Row]
        let stops: [Stop]
        let steady: SteadyState

        var findings: [Finding] {
            let disturbed = (run.disturbance?.texts ?? []).map { Finding(.inconclusive, $0) }
            if run.isCutOff { return [Finding(.unknown, run.lowDisk ?? "the run was interrupted")] + disturbed }
            // Nobody knows which fault the cluster has had then, or for how long.
            if run.hasFailedCommand { return [Finding(.unknown, "a command of the scenario has failed")] + disturbed }
            if run.loads.isEmpty { return Finding.merged(disturbed + doubts) }
            let times = longOutages + rows.flatMap(slowRecovery) + run.loads.flatMap(highLatency)
            let availability = run.loads.flatMap(lowAvailability)
            let missed = Finding.merged(
                availability + collapse + times + lateCredits + run.serviceFailures.map { Finding(.failed, $0) })
            // The reader still learns which limits were missed, although the cluster may not be the reason.
            let listed = missed.filter { $0.verdict != .valid }.map { Finding(.inconclusive, $0.sentence) }
            if let flaw = baselineFlaw {
                return [Finding(.inconclusive, "this machine did not carry the baseline: \(flaw)")] + disturbed + listed
            }
            guard !disturbed.isEmpty else { return Finding.merged(missed + doubts) }
            let earlier = Finding.merged(undisturbed.longOutages.filter { $0.verdict == .failed })
            return earlier + disturbed + listed.filter { !earlier.map(\.sentence).contains($0.text) }
        }

        /// The same with only those outages, and parts of outages, that came before the run's first disturbance.
        private var undisturbed: Service {
            guard let end = run.disturbance?.begin else { return self }
            let earlier = stops.filter { $0.outage.begin < end }.map { stop in
                var outage = stop.outage
                if outage.end > end { (outage.end, outage.isOver) = (end, true) }
                return Stop(outage: outage, event: stop.event, others: stop.others, unrelated: stop.unrelated)
            }
            return Service(run: run, rows: rows, stops: earlier, steady: steady)
        }

        private var baselineFlaw: String? {
            // A disturbance is reason enough for a bad baseline.
            if run.disturbance?.begin ?? .infinity < run.steady { return nil }
            if let flaw = run.baselineFlaw { return "\(flaw). Try a rate of \(run.lowerRate.summary)" }
            guard let backlog = run.https?.backlog, let rate = run.scenario.gateways?.rate, backlog > 10 + rate,
                !run.isBaselineOverloaded
            else { return nil }
            return "\(backlog.counted("payment")) waiting over HTTPS. Try a lower 'rate' in 'gateways'"
        }

        /// What `collapse: never` forbids. Shedding load is no collapse.
        private var collapse: [Finding] {
            guard run.scenario.forbidsCollapse else { return [] }
            let tenths = run.tenths.filter { !$0.isWarmUp && $0.end <= run.load.seconds + 0.05 }
            let load = run.scenario.load
            let curve = run.rate.timed
            var steps = curve[...]
            var texts: [String] = []
            // Every 3 s have to serve half of their lowest rate, or of the capacity.
            let spans = tenths.indices.compactMap { first -> (end: Double, served: Double, wanted: Double)? in
                let begin = tenths[first].end - tenths[first].seconds
                guard let last = tenths[first...].firstIndex(where: { $0.end - begin >= 3 }) else { return nil }
                let span = LoadInterval(joining: Array(tenths[first...last]), number: 0)
                steps = steps.drop { $0.time.upperBound <= begin }
                let lowest = steps.prefix { $0.time.lowerBound < span.end }.map(\.rate).min() ?? 0
                return (span.end, span.servedPerSecond, min(lowest, Double(load.capacity ?? .max)) / 2)
            }
            if let worst = spans.filter({ $0.served < $0.wanted }).min(by: { $0.served < $1.served }) {
                texts.append(
                    "only \(Int(worst.served).grouped) TPS were served in the 3 s before "
                        + "\(Fixed(worst.end, 1)) s; the limit is \(Int(worst.wanted).grouped)")
            }
            let failed = run.load.availability.unserved.filter { [.unknown, .bankTimeout].contains($0.key) }
            if let causes = Availability(unserved: failed).causes { texts.append("payments failed: \(causes)") }
            let surge = curve.last { load.isMeantTooHigh($0.rate) && $0.rate > curve[curve.count - 1].rate }
            let healed = max(run.faults.compactMap(\.end).max() ?? 0, surge?.time.upperBound ?? 0)
            let p99 = tenths.filter { $0.end > healed + 5 && $0.end <= healed + 6 }.map(\.p99Ms).median ?? 0
            if p99 >= 1_000, run.unlimited != .builtIn {
                texts.append("5 s after the last healing, p99 was \(Fixed(p99 / 1_000)) s; the limit is 1 s")
            }
            return texts.map { Finding(.failed, "collapse: \($0)") }
        }

        private func lowAvailability(of load: RunRecord.MeasuredLoad) -> [Finding] {
            let expected = run.scenario.leastAvailability
            let mayShed = run.scenario.forbidsCollapse && !load.isHTTPS
            guard let percent = expected ?? (mayShed ? nil : usual(Self.availability)) else { return [] }
            func isLow(_ found: Availability) -> Bool { Double(found.served) * 100 < Double(found.offered) * percent }
            let whole = load.whole.availability
            let measured = expected == nil ? load.unexcused.availability : whole
            if isLow(measured) {
                let figure = "availability \(measured.text)\(expected == nil ? load.unexcusedSuffix : load.suffix)"
                let limit: String = (percent / 100).percentRoundedDown
                return [Finding(.failed, "\(figure); the limit is \(limit)", topic: "availability")]
            }
            guard isLow(whole), !load.excuse.isEmpty else { return [] }
            let rest = measured.offered == 0 ? "" : "; at other times it was \(measured.percent)"
            return [Finding(.valid, "availability \(whole.percent)\(load.suffix) is excused by \(load.excuse)\(rest)")]
        }

        private func highLatency(of load: RunRecord.MeasuredLoad) -> [Finding] {
            let expected = run.scenario.longestP99
            let p99: Double = expected == nil ? load.unexcused.p99Ms : load.p99OfWorkingBanksMs
            guard let limit = expected ?? usualTime(Self.p99), p99 / 1_000 > limit else { return [] }
            let part: String = expected == nil ? RunRecord.p99WithoutExclusions : "p99 without the failed banks"
            let figure = "\(p99 == load.whole.p99Ms ? "p99" : part) \(Fixed(p99 / 1_000)) s\(load.suffix)"
            return [Finding(.failed, "\(figure); the limit is \(Fixed(limit)) s", topic: "p99")]
        }

        /// The usual limit is so long that it holds on a slow machine too. One shard without a quorum excuses all,
        /// because they exchange credits with it.
        private var lateCredits: [Finding] {
            let expected = run.scenario.longestCreditDelay
            guard let limit = expected ?? usual(Self.creditDelay) else { return [] }
            let excused: [RunRecord.Span<ShardID>] = expected == nil ? run.withoutQuorum + run.overloads : []
            return PayeeWaits.Kind.allCases.compactMap { kind in
                guard let (shard, seconds) = run.longestWait(for: kind, without: excused), seconds > limit
                else { return nil }
                let what = kind == .credits ? "credits from shard \(shard) waited" : "shard \(shard) closed no window"
                let figure = "\(what) for \(Fixed(seconds, 1)) s\(expected == nil ? quorumNote : "")"
                return Finding(.failed, "\(figure); the limit is \(Fixed(limit, 1)) s", topic: "credits")
            }
        }

        /// The limit that the scenario sets for a fault. Where shards may stop permanently, it does not hold.
        private func written(for fault: RunRecord.Fault) -> Scenario.Limit? {
            run.scenario.mayStop || fault.failure != nil ? nil : run.scenario.limits[fault.kind]
        }

        /// An outage is judged by the written limit of its row, or else by the strictest one of the faults that overlap
        /// it, or else by the usual one. After the faults are over, their strictest limit still holds.
        ///
        /// Returns `nil` if there is nothing to say about it.
        private func judge(_ stop: Stop) -> (verdict: Verdict, text: String)? {
            func limit(_ fault: RunRecord.Fault) -> (seconds: Double, fault: RunRecord.Fault)? {
                written(for: fault)?.outage.map { ($0, fault) }
            }
            let outage = stop.outage
            func text(_ time: String, _ limit: Double) -> String {
                ([time] + stop.circumstances).joined(separator: ", ") + "; the limit is \(Fixed(limit)) s"
            }
            let usual = usualTime(Self.outage) ?? .infinity
            let missesUsual = outage.seconds > usual && unexcusedSeconds(outage) > usual
            let own = stop.event.flatMap { limit($0.fault) }
            let others = (stop.others + stop.unrelated).compactMap(limit)
            guard let limit = own ?? others.min(by: { $0.seconds < $1.seconds }) else {
                guard missesUsual else { return nil }
                let note = outage.shard == .https ? " without excuse" : quorumNote
                return (.failed, text("for \(Fixed(unexcusedSeconds(outage))) s\(note)", usual))
            }
            let isMissed = outage.milliseconds / 1_000 > limit.seconds
            // The reader must also learn it if only the limit of another fault saves the verdict.
            guard isMissed || own == nil && missesUsual else { return nil }
            let time = outage.isOver ? "for \(Fixed(outage.seconds)) s" : "until the load ended"
            let source = own == nil ? ", that of fault \(limit.fault.number)" : ""
            return (isMissed ? .failed : .valid, text(time, limit.seconds) + source)
        }

        /// The outages about which there is something to say: first those that fail the run, and the longest first.
        private var judged: [(stop: Stop, verdict: Verdict, text: String)] {
            let all = stops.compactMap { stop in judge(stop).map { (stop: stop, verdict: $0.verdict, text: $0.text) } }
                .sorted { $0.stop.outage.milliseconds > $1.stop.outage.milliseconds }
            return all.filter { $0.verdict == .failed } + all.filter { $0.verdict != .failed }
        }

        var worstOutage: Outage? {
            undisturbed.judged.first { $0.verdict == .failed && $0.stop.outage.shard != .https }?.stop.outage
        }

        /// For each row, and for the outages without one: the worst outage of a shard, and that of HTTPS.
        private var longOutages: [Finding] {
            let ofRows = Dictionary(grouping: judged, by: \.stop.event?.fault.number)
            return (rows.map { Optional($0.number) } + [nil]).flatMap { number in
                [false, true].compactMap { isHTTPS in
                    ofRows[number]?.first { ($0.stop.outage.shard == .https) == isHTTPS }.map { stop, verdict, text in
                        let name = stop.outage.shard.outageName
                        let cause =
                            run.foreignFaults != nil
                            ? "without a fault of the scenario"
                            : stop.others.isEmpty ? "without a fault" : "untouched by any fault"
                        let what = number == nil ? "\(cause), \(name) stopped" : "stopped \(name)"
                        return Finding(verdict, "\(what) \(text)", fault: number, topic: "outage")
                    }
                }
            }
        }

        private func slowRecovery(_ row: Row) -> [Finding] {
            guard let limit = written(for: row.fault)?.recovery else { return [] }
            guard steady.isSteady(before: run.steady) else {
                let doubt = "a recovery time needs a steady second before the first fault: choose a longer 'steady'"
                return [Finding(.inconclusive, doubt)]
            }
            let afterEnd: Double = row.neverRecoversAfterHealing ? .infinity : row.recoveryTimeAfterHealing ?? 0
            let costs = [
                ("degraded latency", row.recoveryTime ?? .infinity), ("degraded latency after healing", afterEnd),
            ]
            return costs.filter { $0.1 > limit }.map { what, seconds in
                let time = seconds.isFinite ? "for \(Fixed(seconds)) s" : "until the load ended"
                return Finding(
                    .failed, "\(what) \(time); the limit is \(Fixed(limit)) s", fault: row.number, topic: "recovery")
            }
        }

        /// Why the run may have tested less than it was meant to.
        private var doubts: [Finding] {
            // Whoever writes a fault expects it to reach its target. A drawn one may find its target gone.
            let verdict = run.seed == nil ? Verdict.inconclusive : .valid
            let faults = rows.filter(\.lacksEvidence).map { row in
                // A payer reads no events, a bank sends no payments, and either may end in the middle of a fault.
                run.program != nil && (row.kind.isInsideGateway || run.scenario.load.isIdle)
                    ? Finding(.valid, "did not reach the program", fault: row.number)
                    : Finding(verdict, "left no evidence", fault: row.number)
            }
            let text = "the load generator was the bottleneck. Try a rate of \(run.lowerRate.summary)"
            let kills = run.faults.flatMap { kill in
                run.untested(by: kill).map { Finding(verdict, $0, fault: kill.number) }
            }
            let early = run.lowDisk.map { [Finding(.inconclusive, $0)] } ?? []
            let generator = run.load.generatorLimited ? [Finding(.inconclusive, text)] : []
            let liquidity = run.load.lackOfLiquidity.map { [Finding(.valid, $0)] } ?? []
            return early + faults + faultsInPauses + kills + generator + liquidity
        }

        private var faultsInPauses: [Finding] {
            let pauses = run.scenario.load.pauses
            return run.faults.filter { fault in
                // A step ends a moment later than planned, and it takes another moment to heal it.
                let planned = run.scenario.steps.first { $0.number == fault.number }?.seconds ?? 0
                let end = min(fault.end ?? .infinity, planned > 0 ? fault.begin + planned : .infinity) - 0.2
                return fault.failure == nil && pauses.contains { $0.contains(fault.begin) && end <= $0.upperBound }
            }.map { Finding(.inconclusive, "fell into a pause of the load, so no payment met it", fault: $0.number) }
        }

        private func usual(_ limit: Double) -> Double? { run.isMeantToOverload ? nil : limit }
        private func usualTime(_ limit: Double) -> Double? { run.unlimited == nil ? usual(limit) : nil }

        private var quorumNote: String {
            run.overloads.isEmpty ? run.withoutQuorum.isEmpty ? "" : " with a quorum" : " without excuse"
        }

        private func unexcusedSeconds(_ outage: Outage) -> Double {
            let excuses =
                outage.shard == .https
                ? run.httpsExcuses : run.withoutQuorum.filter { $0.of == outage.shard } + run.overloads
            return excuses.secondsOutside(from: outage.begin, to: outage.end).rounded(places: 4)
        }
    }
}

extension RunRecord {
    /// Whether the whole load is meant to be too high.
    var isMeantToOverload: Bool {
        scenario.load.rate?.steps.allSatisfy { scenario.load.isMeantTooHigh($0.rate) } ?? true
    }
    var isBaselineOverloaded: Bool { isMeantToOverload || overloads.contains { $0.begin < steady } }
    /// The highest rate of the baseline, in TPS.
    private var baselineRate: Double { rate.timed.prefix { $0.time.lowerBound < max(steady, 0.1) }.map(\.rate).max()! }

    private var baseline: [LoadInterval] {
        tenths.filter { $0.end <= min(steady, load.seconds > 0 ? load.seconds : .infinity) + 0.05 }
    }

    /// What shows that the load was too high even without a fault; `nil` = nothing does, or it is meant to be.
    var baselineFlaw: String? {
        let whole = LoadInterval(joining: baseline, number: 0)
        guard !isBaselineOverloaded, whole.offered > 0 else { return nil }
        if whole.unserved * 100 > whole.offered { return "\(whole.unserved.counted("payment")) not served" }
        // A pause fills the queues for a moment. Only too much load keeps them from emptying. Banks take 0.1 s or so,
        // and an authorised payment crosses the distance between cities four times, or eight with far payers and banks.
        let backlog = baseline.suffix(10).map(\.inFlight).min() ?? 0
        let crossings: Double = scenario.load.city == nil && scenario.bankTable == nil ? 4 : 8
        let distance: Double = Double(layout?.farthest ?? scenario.cluster?.latency ?? 0)
        let usualSeconds = 0.3 + (crossings * distance + 2 * (scenario.bankTable?.mean(\.p50Ms) ?? 0)) / 1_000
        if Double(backlog) > 10 + usualSeconds * baselineRate {
            return "\(backlog.counted("payment")) waiting"
        }
        return whole.accepted == 0 ? "no payment accepted" : nil
    }

    /// A rate that this machine is likely to carry: 60% of what it served in the baseline. Later steps keep their
    /// proportions.
    var lowerRate: RateCurve {
        let whole = LoadInterval(joining: baseline, number: 0)
        let served = Double(whole.served) / (baseline.last?.end ?? 1)
        let usual = rate.steps.count == 1 ? rate.highest : Double(whole.offered) / (baseline.last?.end ?? 1)
        return rate.withRates { Double((0.6 * (served > 0 ? $0.rate * min(served / usual, 1) : $0.rate)).roughRate) }
    }
}
