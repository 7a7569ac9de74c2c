import NIOCore
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanFaults

/// What a running load reports, and its end.
extension LoadEngine {
    /// Reports once why the load waits, if it has waited for half a second.
    func reportWait(_ reason: @autoclosure () -> String, ifLonger since: MonotonicTime, _ now: MonotonicTime) {
        guard !isWaitReported, now - since > .milliseconds(500) else { return }
        isWaitReported = true
        configuration.live(reason())
    }

    func report(_ now: MonotonicTime) {
        // One interval covers a whole standstill, which may have lasted for hours.
        let overdue = (max(now, nextReport) - nextReport).nanoseconds
        let missed = Duration.nanoseconds(overdue) > Standstills.tolerance ? overdue / intervalSpan.nanoseconds : 0
        tally.statistics.number += Int(missed)
        nextReport = nextReport + MonotonicTime.Span(nanoseconds: (missed + 1) * intervalSpan.nanoseconds)
        // New ids use the new business day as soon as it begins. Shards open it the evening before.
        generator.day = configuration.day(at: Clocks.wall())
        var interval = tally.statistics.interval(
            now, elapsed: (now - start).nanoseconds, inFlight: tally.outstanding + tally.lanes.waiting,
            isWarmUp: !isWarm, slowMs: configuration.slowMs(), section: configuration.section())
        if bankResponses > 0 { banksHeardAt = now }
        var reasons = driver.core.blockers(now: now)
        // If shards decide nothing, or the load gets no notifications, the banks are not the reason.
        if reasons.isEmpty, areBanksSilent(now) {
            reasons = [driver.refusal == nil ? "no bank responds" : "connections are refused"]
        }
        bankResponses = 0
        // Intervals begin at whole tenths of a second, and the thread reports each a little later.
        let begin: Double = max(interval.end - interval.seconds - configuration.warmUpSeconds, 0).rounded(places: 1)
        interval.timeOfDay = isWarm ? configuration.clock?.text(at: begin) : nil
        interval.reason = reasons.joined(separator: ", ")
        let outages = tally.statistics.service.takeOutages(at: (now - start).nanoseconds)
        let longestWait: Double = outages.filter { !$0.isOver }.map(\.seconds).max() ?? 0
        if longestWait >= LoadInterval.unusualWait { interval.waitingMs = longestWait * 1_000 }
        let gaps = tally.statistics.service.takeGaps()
        if isWarm { configuration.shardFigures(tally.statistics.acceptedByShard, outages, gaps) }
        configuration.interval(interval)
        series?.append(interval.csv)
        // After a wait, the last interval has the replies that the user has waited for. It may be very short. Its rates
        // would then be much higher than its counts.
        if isWaitReported { interval.seconds = max(interval.seconds, configuration.intervalSeconds) }
        // A very short last interval has only the replies of the last moment.
        if interval.seconds > configuration.intervalSeconds / 10 { configuration.live(interval.text) }
    }

    /// Whether no bank has responded for about a second, although a payment waits longer than a bank usually takes.
    /// At a low rate, a shorter interval may have no response by chance.
    private func areBanksSilent(_ now: MonotonicTime) -> Bool {
        guard now - banksHeardAt >= .milliseconds(900), let sent = tally.openPayments.oldestSent else { return false }
        return (now - start).nanoseconds > sent + UInt64(Participant.defaultResponseTimeout) * 100_000_000
    }

    func finish(_ now: MonotonicTime) {
        if tally.outstanding > 0 {
            // Somebody has ended the wait. These payments count with what they have waited so far.
            driver.expire(by: now + timeout + .seconds(1))
            endOverdue(now, all: true)
        }
        report(now)
        var result = tally.statistics.result()
        result.steps = tally.statistics.steps(warmUp: configuration.warmUpSeconds)?.map { step in
            var named: StepFigures = step
            named.timeOfDay = configuration.clock?.text(at: step.begin, withSeconds: true)
            return named
        }
        let standstills = Standstills.seconds(after: measuredSince, warmUp: .seconds(configuration.warmUpSeconds))
        if !standstills.isEmpty { result.standstills = standstills }
        result.payers = payers?.figures
        result.key = planter?.key
        result.errors = driver.errors
        result.refusal = driver.refusal
        end(.success(result))
    }

    func end(_ result: Result<LoadResult, any Error>) {
        phase = .ended
        driver.close()
        tally.flushJournal()
        finished.completeWith(result)
    }
}
