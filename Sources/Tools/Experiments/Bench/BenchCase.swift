import LocalCluster
import Workload

/// One case of the benchmark: which load it produces, and how.
package struct BenchCase: Hashable, Sendable {
    package enum Offer: Hashable, Sendable {
        /// As many payments as the cluster takes.
        case maximum
        case rate(Double)
        /// A rate that changes suddenly to another rate.
        case step(from: Double, to: Double)
        /// A fixed rate, while nodes that lead shards are killed.
        case kills(rate: Double)
        /// As many payments as the cluster takes, until this number is accepted.
        case payments(UInt64)
    }

    /// Who is notified of the payments while they are made.
    package enum Subscribers: Hashable, Sendable {
        case nobody
        /// So many service bureaus. Together they are notified of the payments of all participants.
        case bureaus(Int)
        /// So many subscribers to all payments. They never read what the nodes send.
        case unread(Int)
    }

    /// Who authorises the payments.
    package enum Banks: Hashable, Sendable {
        /// The payments need no authorisation.
        case absent
        /// The debtor's bank authorises each payment at once.
        case responding
        /// The same, until the largest bank dies in the middle of the measurement.
        case dying
    }

    package var name: String
    /// One line that explains the case to the user.
    package var summary: String
    package var offer: Offer
    package var batch = 1
    /// The number of connections. All of them use one certificate, like a service bureau.
    package var connections = 16
    /// For loads without a rate, the most unrecovered payments. With `nil`, the load uses its default.
    package var window: Int?
    package var requestsPerConnection: Int?
    package var requestsPerShard: Int?
    package var credits = LoadCredits.mixed
    package var subscribers = Subscribers.nobody
    package var banks = Banks.absent
    /// Whether a window is cut off every second, and settled.
    package var settles = false
    /// Whether the case runs if the user does not choose any cases.
    package var isStandard = true

    /// All cases, in the order in which they run.
    package static let all: [BenchCase] = [
        BenchCase(
            name: "single-max", summary: "one payment per request, 16 connections, maximum throughput",
            offer: .maximum),
        BenchCase(
            name: "single-80k", summary: "one payment per request, 16 connections, 80,000 TPS, open loop",
            offer: .rate(80_000)),
        BenchCase(
            name: "subscribed-80k", summary: "as single-80k, and 10 service bureaus receive all notifications",
            offer: .rate(80_000), subscribers: .bureaus(10)),
        BenchCase(
            name: "unread-80k", summary: "as single-80k, and 10 subscribers to all payments read nothing",
            offer: .rate(80_000), subscribers: .unread(10), isStandard: false),
        BenchCase(
            name: "authorised-80k", summary: "as single-80k, and the debtor's bank authorises each payment",
            offer: .rate(80_000), banks: .responding),
        BenchCase(
            name: "windows-1s", summary: "as single-80k, and every second a settlement window closes and is settled",
            offer: .rate(80_000), settles: true),
        BenchCase(
            name: "batch-max", summary: "8,000 payments per request, 4 requests in flight per shard", offer: .maximum,
            batch: 8_000, requestsPerShard: 4),
        BenchCase(
            name: "authorised-max", summary: "as batch-max, and the debtor's bank authorises each payment",
            offer: .maximum, batch: 8_000, requestsPerShard: 4, banks: .responding),
        BenchCase(
            name: "batch-64", summary: "64 payments per request, 32 connections, one request in flight on each",
            offer: .maximum, batch: 64, connections: 32, window: 32 * 64, requestsPerConnection: 1),
        BenchCase(
            name: "lone", summary: "one payment in flight: the latency of one payment", offer: .maximum,
            connections: 3, window: 1),
        BenchCase(
            name: "cross-0", summary: "as batch-max, no credit crosses shards, over all creditors", offer: .maximum,
            batch: 8_000, requestsPerShard: 4, credits: .inside),
        BenchCase(
            name: "cross-100", summary: "as batch-max, every credit crosses shards, over all creditors",
            offer: .maximum, batch: 8_000, requestsPerShard: 4, credits: .across),
        BenchCase(
            name: "step", summary: "a step from 20,000 to 80,000 TPS",
            offer: .step(from: 20_000, to: 80_000)),
        BenchCase(
            name: "failover", summary: "80,000 TPS while the busiest leader is killed repeatedly",
            offer: .kills(rate: 80_000)),
        BenchCase(
            name: "authorised-dead-bank", summary: "40,000 TPS with authorisation; the largest bank fails halfway",
            offer: .rate(40_000), banks: .dying),
        BenchCase(
            name: "long", summary: "50 million payments as batch-max; needs \(LongRun.diskGigabytes) GB of disk",
            offer: .payments(50_000_000), batch: 8_000, requestsPerShard: 4, isStandard: false),
    ]

    /// The cases with these names, in the order of `all`. Without names, the standard cases.
    package static func chosen(_ names: [String]) throws(FlagError) -> [BenchCase] {
        for name in names where !all.contains(where: { $0.name == name }) {
            throw FlagError("--case '\(name)': choose one of \(all.map(\.name).joined(separator: ", "))")
        }
        return all.filter { names.isEmpty ? $0.isStandard : names.contains($0.name) }
    }

    /// The standard length of a measurement. After a shorter one, the report warns that its figures are less reliable.
    package static let fullSeconds = 20.0

    /// The longest time for cases that end by themselves, after their kills or payments.
    static let longestSeconds = 3_600.0

    /// Fills in the settings of the load for this case.
    ///
    /// - Parameter seconds: the length of the measurement. Cases with kills, or with a number of payments, end by
    ///   themselves.
    package func configure(_ load: inout LoadConfiguration, seconds: Double) {
        let warmUp = min(5, seconds / 4)
        load.warmUpSeconds = warmUp
        switch offer {
        case .maximum: load.plan = .maximum(seconds: warmUp + seconds)
        case .rate(let rate): load.plan = .rate(rate, seconds: warmUp + seconds)
        case .step(let from, let to):
            load.plan = LoadPlan(steps: [
                .init(rate: from, seconds: warmUp + seconds / 2), .init(rate: to, seconds: seconds),
            ])
            // This case measures how soon the p99 is small again. So it needs the p99 of every tenth of a second.
            load.intervalSeconds = 0.1
        case .kills(let rate): load.plan = .rate(rate, seconds: Self.longestSeconds)
        case .payments:
            load.plan = .maximum(seconds: Self.longestSeconds)
            load.warmUpSeconds = 0
        }
        load.batch = batch
        load.connections = connections
        load.requestsPerConnection = requestsPerConnection
        load.requestsPerShard = requestsPerShard
        load.window = window
        load.credits = credits
        if banks != .absent { load.authorisations = .always }
        if banks == .dying { load.apart = load.population.banks.first?.participant }
        load.journalKept = Int(expectedPayments(seconds: warmUp + seconds))
    }

    /// An estimate of the number of payments in the whole load. It determines how much memory the journal reserves.
    private func expectedPayments(seconds: Double) -> Double {
        switch offer {
        case .maximum: min(seconds * (window == 1 ? 5_000 : batch > 1 ? 1_200_000 : 700_000), 50_000_000)
        case .rate(let rate), .kills(let rate): seconds * rate
        case .step(let from, let to): seconds * max(from, to)
        case .payments(let count): Double(count)
        }
    }
}
