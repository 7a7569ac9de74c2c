import CSuanpanPlatform
import Histogram
import SuanpanClearingModel
import SuanpanClientCore

/// All counters of a load. Latencies are in microseconds, up to an hour, with three significant digits.
struct LoadStatistics {
    struct Counts {
        var offered: UInt64 = 0
        var sent: UInt64 = 0
        /// The sent payments that need authorisation.
        var withAuthorisation: UInt64 = 0
        var notSent: UInt64 = 0
        var late: UInt64 = 0
        /// The counts from here to `conflicts` leave out the payments that were due during the warm-up.
        fileprivate var accepted: UInt64 = 0
        fileprivate var declined: UInt64 = 0
        fileprivate var bankTimeouts: UInt64 = 0
        fileprivate var refused: UInt64 = 0
        fileprivate var unknown: UInt64 = 0
        fileprivate var conflicts: UInt64 = 0
        /// `allDecided` and `allAccepted` also count payments of the warm-up whose results came after it.
        fileprivate var allDecided: UInt64 = 0
        fileprivate var allAccepted: UInt64 = 0
    }

    var counts = Counts()
    /// The counts at the end of the measured time, and those at the end of the last interval.
    private var inTime = Counts()
    private var before = Counts()
    var interrupted = false

    /// Beginning and end of the measured time, in nanoseconds from the start.
    private var from: UInt64 = 0
    private var to: UInt64?
    private var outcomes = [UInt64](repeating: 0, count: 256)
    private var refusals = [UInt64](repeating: 0, count: 256)
    private var unanswered: [TransactionID] = []
    private var total = LoadStatistics.histogram()
    /// The payments of this interval that were decided, and those that were refused or have no outcome.
    private var current = LoadStatistics.histogram()
    private var failed = LoadStatistics.histogram()
    private var slowest: SlowestPayments
    /// `Histogram.reset` is not specialised for its counts, and takes much longer than a copy of this one.
    private let empty = LoadStatistics.histogram()
    private var sections: [String: Histogram<UInt64>] = [:]
    /// The debtor that is measured apart, or `none`, and the latencies of its payments by outcome.
    private let debtor: ParticipantID
    private var apart: [Outcome: Histogram<UInt64>] = [:]
    var service: ServiceMeter
    /// `nil` = the load has no table of banks.
    var banks: BankMeter?
    /// The payments that each shard has accepted since the warm-up, by its number.
    private(set) var acceptedByShard: [UInt64]
    private var intervalStart = MonotonicTime(0)
    /// The number of the last interval.
    var number = 0
    private var busyBefore: UInt64 = 0
    /// Measures how busy the generator's thread is, over half a second or more, even if an interval is shorter.
    private var busyStart = MonotonicTime(0)
    private var busyStartCPU: UInt64 = 0
    private var mostBusy = 0.0
    private var ownCPU: UInt64 = 0
    private var processCPU: [UInt64] = []

    /// An hour, in microseconds.
    private static let longestLatency: UInt64 = 3_600_000_000

    static func histogram(digits: SignificantDigits = .three) -> Histogram<UInt64> {
        Histogram(
            lowestDiscernibleValue: 1, highestTrackableValue: longestLatency, numberOfSignificantValueDigits: digits)
    }

    /// The latency between two moments in nanoseconds, as the histograms take it.
    @inline(__always)
    static func microseconds(from begin: UInt64, to end: UInt64) -> UInt64 {
        min((end - min(begin, end)) / 1_000, longestLatency)
    }

    /// - Parameter debtor: its payments have statistics of their own.
    init(shards: Int, apart debtor: ParticipantID?) {
        self.debtor = debtor ?? ParticipantID.none
        service = ServiceMeter(shards: shards)
        slowest = SlowestPayments(shards: shards)
        acceptedByShard = Array(repeating: 0, count: shards)
    }

    /// Begins a new measurement, and forgets everything before it.
    mutating func begin(now: MonotonicTime, elapsed: UInt64, processes: [Int32]) {
        counts = Counts()
        before = Counts()
        mostBusy = 0
        service.begin(at: elapsed)
        acceptedByShard = acceptedByShard.map { _ in 0 }
        outcomes = [UInt64](repeating: 0, count: 256)
        refusals = outcomes
        unanswered = []
        total.reset()
        current.reset()
        failed.reset()
        slowest = SlowestPayments(shards: acceptedByShard.count)
        sections = [:]
        apart = [:]
        from = elapsed
        intervalStart = now
        busyBefore = suanpan_thread_cpu_nanoseconds()
        busyStart = now
        busyStartCPU = busyBefore
        ownCPU = suanpan_process_cpu_nanoseconds()
        processCPU = processes.map { ProcessCPU.of($0)?.total ?? 0 }
    }

    /// Ends the measured time, because the load sends no new payments.
    mutating func planEnded(_ elapsed: UInt64, processes: [Int32]) {
        to = elapsed
        service.outages.measured = from..<max(from, elapsed)
        inTime = counts
        ownCPU = suanpan_process_cpu_nanoseconds() - ownCPU
        processCPU = zip(processes, processCPU).map { process, before in
            // If the number is smaller now, the process was restarted. Then only the time since the restart counts.
            guard let now = ProcessCPU.of(process)?.total else { return 0 }
            return now >= before ? now - before : now
        }
    }

    /// Whether a payment counts. One that was due during the warm-up does not, even if it is sent after it.
    @inline(__always)
    func measures(_ intended: UInt64) -> Bool { intended >= from }

    /// Counts the end of a payment. `elapsed` is in nanoseconds from the start.
    @inline(__always)
    mutating func ended(
        _ id: TransactionID, _ payment: OpenPayment, _ result: RecordResult, _ times: PaymentTimes, shard: Int,
        elapsed: UInt64
    ) {
        // Payments of the warm-up do not count. Their results only show that the shard works.
        let isMeasured = measures(payment.intended)
        let latency: UInt64 = UInt64(times.final)
        let isBankLate: Bool = banks?.ended(id, result, latency: isMeasured ? latency : nil, at: elapsed) == true
        let cause = Availability.Cause(result, isBankTouched: payment.isBankTouched || isBankLate)
        service.ended(payment, in: shard, cause, isBankLate: isBankLate, at: elapsed)
        if isMeasured { slowest.ended(id, result, times, shard: shard, due: payment.intended - from) }
        switch result {
        case .decided(let decision):
            counts.allDecided += 1
            let isAccepted = decision.outcomeCode == Outcome.accepted.rawValue
            if isAccepted {
                counts.allAccepted += 1
                acceptedByShard[shard] += 1
            }
            guard isMeasured else { return }
            if id.debtor == debtor, let outcome = decision.outcome {
                total.record(latency)
                apart[outcome, default: Self.histogram()].record(latency)
                return
            }
            current.record(latency)
            outcomes[Int(decision.outcomeCode)] += 1
            if isAccepted { counts.accepted += 1 } else { counts.declined += 1 }
            if cause != nil { counts.bankTimeouts += 1 }
        case .conflict:
            guard isMeasured else { return }
            current.record(latency)
            counts.conflicts += 1
            counts.declined += 1
        case .refused(let code) where isMeasured:
            failed.record(latency)
            refusals[Int(code.rawValue)] += 1
            counts.refused += 1
        case .unknown where isMeasured, .expired where isMeasured:
            failed.record(latency)
            counts.unknown += 1
            unanswered.append(id)
        case .refused, .unknown, .expired: break
        }
    }

    // MARK: - Reports

    /// Ends the current interval, and returns its figures.
    mutating func interval(
        _ now: MonotonicTime, elapsed: UInt64, inFlight: Int, isWarmUp: Bool, slowMs: Double, section: String? = nil
    ) -> LoadInterval {
        number += 1
        var interval = LoadInterval()
        interval.number = number
        interval.end = Double(elapsed) / 1e9
        interval.seconds = max(Double((now - intervalStart).nanoseconds), 1) / 1e9
        interval.isWarmUp = isWarmUp
        intervalStart = now
        let cpu = suanpan_thread_cpu_nanoseconds()
        // `now` was read earlier, which matters in a very short interval.
        interval.generatorBusy = min(Double(cpu - busyBefore) / 1e9 / interval.seconds, 1)
        busyBefore = cpu
        // Do not measure shorter times, because a single busy moment would count too much.
        let busySpan = (now - busyStart).nanoseconds
        if busySpan > 500_000_000 {
            mostBusy = max(mostBusy, Double(cpu - busyStartCPU) / Double(busySpan))
            busyStart = now
            busyStartCPU = cpu
        }
        interval.offered = counts.offered - before.offered
        interval.sent = counts.sent - before.sent
        interval.accepted = counts.allAccepted - before.allAccepted
        interval.rejected = counts.declined - before.declined
        interval.blamed = counts.bankTimeouts - before.bankTimeouts
        interval.refused = counts.refused - before.refused
        interval.unknown = counts.unknown - before.unknown
        interval.late = counts.late - before.late
        interval.notSent = counts.notSent - before.notSent
        before = counts
        interval.setLatencies(current, slowMs: slowMs)
        if failed.totalCount > 0 {
            // These count for the percentiles too. They are not `slow`, because they have counts of their own.
            current.add(failed)
            interval.setLatencies(current, slowMs: .infinity)
            failed = empty
        }
        banks?.write(to: &interval, slowMs: slowMs)
        slowest.endInterval()
        interval.inFlight = inFlight
        total.add(current)
        if let section { sections[section, default: Self.histogram()].add(current) }
        current = empty
        return interval
    }

    static func milliseconds(_ histogram: Histogram<UInt64>, _ percentile: Double) -> Double {
        histogram.totalCount == 0 ? 0 : Double(histogram.valueAtPercentile(percentile)) / 1_000
    }

    /// The result of the whole load. The current interval must have been ended before.
    func result() -> LoadResult {
        guard let to else { preconditionFailure("a plan ends before its result") }
        var result = LoadResult()
        result.seconds = max(Double(to - min(from, to)) / 1e9, 1e-3)
        result.offeredRate = Double(counts.offered) / result.seconds
        result.sent = counts.sent
        result.withAuthorisation = counts.withAuthorisation
        result.notSent = counts.notSent
        result.late = counts.late
        result.accepted = counts.accepted
        result.unknown = counts.unknown
        result.decidedInTime = inTime.allDecided
        result.acceptedInTime = inTime.allAccepted
        result.acceptedPerSecond = Double(inTime.allAccepted) / result.seconds
        result.rejected = Self.named(outcomes) { Outcome(rawValue: $0)?.name }
        result.rejected[Outcome.accepted.name] = nil
        if counts.conflicts > 0 { result.rejected["idConflict"] = counts.conflicts }
        result.refused = Self.named(refusals) { RefusalCode(rawValue: $0)?.name }
        result.p50Ms = Self.milliseconds(total, 50)
        result.p90Ms = Self.milliseconds(total, 90)
        result.p99Ms = Self.milliseconds(total, 99)
        result.p999Ms = Self.milliseconds(total, 99.9)
        result.p9999Ms = Self.milliseconds(total, 99.99)
        result.maxMs = total.totalCount == 0 ? 0 : Double(total.max) / 1_000
        if !sections.isEmpty { result.sectionP99Ms = sections.mapValues { Self.milliseconds($0, 99) } }
        service.write(to: &result)
        (result.slowest, result.banks) = (slowest.all, banks?.result)
        result.generatorBusy = mostBusy
        result.generatorLimited = mostBusy > LoadConfiguration.busyLimit
        let cpu = Double(processCPU.reduce(ownCPU, +))
        result.cpuMicrosPerTransaction = inTime.allDecided == 0 ? 0 : cpu / 1_000 / Double(inTime.allDecided)
        result.interrupted = interrupted
        result.unanswered = unanswered
        for (outcome, latencies) in apart {
            result.apart[outcome.name] = .init(count: latencies.totalCount, p99Ms: Self.milliseconds(latencies, 99))
        }
        return result
    }

    /// The figures of each step of a plan that has ended. `nil` = it has only one, or has ended in its warm-up.
    func steps(warmUp: Double) -> [StepFigures]? { to.flatMap { service.steps?.figures(warmUp: warmUp, end: $0) } }

    /// The counts that are not 0, by the name of their code.
    private static func named(_ counts: [UInt64], _ name: (UInt8) -> String?) -> [String: UInt64] {
        let pairs = zip(0...UInt8.max, counts).filter { $0.1 > 0 }.map { (name($0.0) ?? "other", $0.1) }
        return Dictionary(pairs, uniquingKeysWith: +)
    }
}

extension LoadInterval {
    /// Reads the histogram in one pass. Its own queries are not specialised, and too slow for ten reports a second.
    package mutating func setLatencies(_ microseconds: Histogram<UInt64>, slowMs: Double) {
        let count = microseconds.totalCount
        guard count > 0 else { return }
        maxMs = Double(microseconds.max) / 1_000
        let longest = microseconds.maxRecorded
        var faster: UInt64 = 0
        for bucket in microseconds.recordedValues() {
            let milliseconds = Double(min(bucket.value, longest)) / 1_000
            if faster * 100 < count * 50 { p50Ms = milliseconds }
            if faster * 100 < count * 99 { p99Ms = milliseconds }
            if maxMs > slowMs, Double(bucket.value + 1) > slowMs * 1_000 { slow += bucket.count }
            faster += bucket.count
        }
    }
}
