import SuanpanText

/// The figures of one interval of a load. An interval is usually a second.
package struct LoadInterval: Codable, Hashable, Sendable {
    /// The first interval has the number 1.
    package var number = 0
    /// Seconds from the start of the load to the end of the interval.
    package var end = 0.0
    package var seconds = 0.0
    package var isWarmUp = false
    package var offered: UInt64 = 0
    package var sent: UInt64 = 0
    package var accepted: UInt64 = 0
    package var rejected: UInt64 = 0
    /// The rejected payments that count as `Availability.Cause.bankTimeout`. The name is a key of stored results.
    package var blamed: UInt64 = 0
    package var refused: UInt64 = 0
    package var unknown: UInt64 = 0
    package var late: UInt64 = 0
    package var notSent: UInt64 = 0
    /// Latencies of the payments that ended in this interval, counted from the intended time of each payment.
    package var p50Ms = 0.0
    package var p99Ms = 0.0
    package var maxMs = 0.0
    /// The p99 without the response times that a table gives the banks. `nil` = the load has no table.
    var netP99Ms: Double?
    /// How many of these payments took longer than `LoadConfiguration.slowMs`, also without those times.
    package var slow: UInt64 = 0
    /// Payments in flight at the end of the interval.
    package var inFlight = 0
    /// The longest time for which a shard has served none of them; `nil` = less than `unusualWait`.
    package var waitingMs: Double?
    /// The time for which its beginning stands, if the load plays a day.
    package var timeOfDay: String?
    /// The share of the interval in which the generator's thread was busy.
    package var generatorBusy = 0.0
    /// Why shards decided nothing at the end of the interval; empty = no reason is known.
    package var reason = ""

    /// In seconds. Banks, and even a failover, take less.
    static let unusualWait: Double = 1

    package init() {}

    /// The p99 for which the cluster answers.
    package var clusterP99Ms: Double { netP99Ms ?? p99Ms }
    package var served: UInt64 { accepted + rejected - blamed }
    package var servedPerSecond: Double { Double(served) / max(seconds, 1e-3) }
    package var unserved: UInt64 { blamed + refused + unknown + notSent }
    /// Of the payments that have ended in the interval.
    package var availability: Availability {
        let causes: [Availability.Cause: UInt64] = [
            .bankTimeout: blamed, .refused: refused, .unknown: unknown, .notSent: notSent,
        ]
        return Availability(served: served, unserved: causes.filter { $0.value > 0 })
    }

    private static var counts: [WritableKeyPath<LoadInterval, UInt64>] {
        [\.offered, \.sent, \.accepted, \.rejected, \.blamed, \.refused, \.unknown, \.late, \.notSent, \.slow]
    }

    /// Joins intervals that follow one another into one. Its p50 is the median of their p50 values, and its p99 is the
    /// highest of their p99 values.
    package init(joining parts: [LoadInterval], number: Int) {
        self = parts.last ?? LoadInterval()
        (self.number, timeOfDay) = (number, parts.first?.timeOfDay)
        netP99Ms = parts.compactMap(\.netP99Ms).max()
        for part in parts.dropLast() {
            seconds += part.seconds
            for count in Self.counts { self[keyPath: count] += part[keyPath: count] }
            p99Ms = max(p99Ms, part.p99Ms)
            maxMs = max(maxMs, part.maxMs)
            generatorBusy += part.generatorBusy
        }
        p50Ms = parts.filter { $0.maxMs > 0 }.map(\.p50Ms).median ?? 0
        generatorBusy /= Double(max(parts.count, 1))
    }

    private static let columns = ["time   ", "offered/s", "accepted/s", "p50 ms", "p99 ms", "in flight", "generator"]

    /// The names of the columns of `text`. `generator` is how busy the load generator was.
    package static var heading: String { Table.row(columns) }

    /// The figures for people, below `heading`. What is unusual follows them in lines of its own.
    package var text: String {
        let rate = { (count: UInt64) in "\(UInt64(Double(count) / max(seconds, 1e-9)))" }
        // If no payment has ended, there is no latency.
        let latency = { (value: Double) in maxMs > 0 ? "\(Fixed(value, value < 100 ? 2 : 1))" : "-" }
        let cells = [
            timeOfDay ?? "\(number) s:", rate(offered), rate(accepted), latency(p50Ms), latency(p99Ms), "\(inFlight)",
            "\(Int(generatorBusy * 100))%",
        ]
        let figures = Table.row(Self.columns, cells)
        // Banks reject some payments all the time.
        let manyRejected = rejected - blamed > accepted / 10 ? rejected - blamed : 0
        let counts = [
            (manyRejected, "rejected"), (blamed, Availability.Cause.bankTimeout.text(for: blamed)),
            (refused, "refused"), (unknown, "unknown"), (notSent, "not sent"),
        ]
        var parts = counts.filter { $0.0 > 0 }.map { "\($0.0) \($0.1)" }
        if let waitingMs { parts.append("waiting for \(Fixed(waitingMs / 1_000, 1)) s so far") }
        if !reason.isEmpty { parts.append(reason) }
        if isWarmUp { parts.append("warming up") }
        guard !parts.isEmpty else { return figures }
        for position in parts.indices.dropLast() { parts[position] += "," }
        let indent = "        "
        parts[0] = indent + parts[0]
        return ([figures] + parts.wrapped(indent: indent)).joined(separator: "\n")
    }

    static let csvHeader =
        "second,offered,sent,accepted,rejected,refused,unknown,late,notSent,p50Ms,p99Ms,maxMs,inFlight,generatorBusy\n"

    /// The figures as a line below `csvHeader`.
    var csv: String {
        "\(number),\(offered),\(sent),\(accepted),\(rejected),\(refused),\(unknown),\(late),\(notSent),"
            + "\(Fixed(p50Ms)),\(Fixed(p99Ms)),\(Fixed(maxMs)),\(inFlight),\(Fixed(generatorBusy))\n"
    }
}
