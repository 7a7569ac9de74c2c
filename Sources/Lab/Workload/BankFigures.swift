import Histogram
import SuanpanClearingModel
import SuanpanClientCore
import SuanpanFaults
import SuanpanText

/// The service that the payers of one bank of a table have had.
package struct BankFigures: Codable, Hashable, Sendable {
    package var id: ParticipantID
    package var name: String?
    /// The payments that were sent, and those of them that got an outcome other than a time-out of their bank.
    package var sent: UInt64 = 0
    package var served: UInt64 = 0
    /// The time-outs that the bank's own response time has caused. The load's availability does not count them.
    package var ownTimeouts: UInt64 = 0
    package var p50Ms: Double = 0
    package var p99Ms: Double = 0

    var share: Double { Double(served) / Double(max(sent, 1)) }
}

extension [BankFigures] {
    package static let columns: [String] = ["bank", "pays", "served", "own time-outs", "p50 ms", "p99 ms"]
    package static let selection: String = "the largest banks, and the worst of the others"

    /// The cells of five large banks, and of the five others with the lowest served share, or else the highest p99.
    package var rows: [[String]] {
        let all: Double = Double(reduce(0) { $0 + $1.sent })
        let bySize: [BankFigures] = filter { $0.sent > 0 }.sorted { ($1.sent, $0.id) < ($0.sent, $1.id) }
        let worst: [BankFigures] = bySize.dropFirst(5).sorted { ($0.share, $1.p99Ms) < ($1.share, $0.p99Ms) }
        return (bySize.prefix(5) + worst.prefix(5)).map { bank in
            let name: String = bank.name.map { " " + $0.map { $0.isInvisible ? " " : String($0) }.joined() } ?? ""
            return [
                "\(bank.id)\(name)".shortened(to: 24), "\(Fixed(100 * Double(bank.sent) / all, 1))%",
                bank.share.percentRoundedDown, bank.ownTimeouts.grouped, "\(Fixed(bank.p50Ms, 0))",
                "\(Fixed(bank.p99Ms, 0))",
            ]
        }
    }

    package var text: String {
        "\(Self.selection):\n" + Table(Self.columns, rows: rows, right: [Int](1...5), left: [0]).text
    }
}

/// Measures each bank of a table, and tells its own time-outs from the cluster's.
struct BankMeter {
    /// In nanoseconds. A bank that has timed out is offline until it responds to a probe, which may time out too.
    private static let offlineTime: UInt64 = 10_000_000_000

    private let times: ResponseTimes
    /// For each bank, the response time in milliseconds from which it misses its timeout on a healthy cluster.
    private let limits: [Double]
    private var figures: [BankFigures]
    /// In microseconds. They share their memory until a bank gets its first payment.
    private var waits: [Histogram<UInt64>]
    private var offlineUntil: [UInt64]
    /// The waits of the current interval, each without its bank's response time.
    private var netWaits: Histogram<UInt64> = LoadStatistics.histogram(digits: .two)

    /// - Parameter table: with the timeouts that the cluster has.
    init(_ table: BankTable, in topology: ClusterTopology) {
        times = ResponseTimes(table)
        // The request waits for its commit, and then it and the response travel. Rounds and syncs take the rest.
        let way: Double = 50 + 4 * Double(topology.distances.map(\.milliseconds).max() ?? 0)
        limits = table.banks.map { Double($0.responseTimeout ?? Participant.defaultResponseTimeout) * 100 - way }
        figures = table.banks.map { BankFigures(id: $0.id, name: $0.name) }
        waits = Array(repeating: LoadStatistics.histogram(digits: .two), count: figures.count)
        offlineUntil = figures.map { _ in 0 }
    }

    /// For how many nanoseconds a reserved payment waits for its bank; `nil` = the table lacks that bank.
    func ownWait(for id: TransactionID) -> UInt64? {
        times.position(of: id.debtor).map { UInt64(max(0, min(times.milliseconds(of: $0, for: id), limits[$0])) * 1e6) }
    }

    /// Counts the end of a payment. Returns whether its bank has caused it to time out.
    ///
    /// - Parameter latency: in microseconds; `nil` = the payment was due in the warm-up.
    mutating func ended(_ id: TransactionID, _ result: RecordResult, latency: UInt64?, at now: UInt64) -> Bool {
        let position: Int? = times.position(of: id.debtor)
        let responseMs: Double = position.map { times.milliseconds(of: $0, for: id) } ?? 0
        if let latency, case .decided = result { netWaits.record(latency - min(latency, UInt64(responseMs * 1_000))) }
        guard let bank = position else { return false }
        let cause: Availability.Cause? = Availability.Cause(result, isBankTouched: false)
        var isOwn: Bool = false
        if cause == .bankTimeout, case .decided(let decision) = result {
            let isOffline: Bool = decision.outcome == .debtorOffline
            isOwn = isOffline ? now < offlineUntil[bank] : responseMs >= limits[bank]
            if isOwn, !isOffline { offlineUntil[bank] = now + Self.offlineTime }
        }
        guard let latency else { return isOwn }
        figures[bank].sent += 1
        if cause == nil { figures[bank].served += 1 } else if isOwn { figures[bank].ownTimeouts += 1 }
        waits[bank].record(latency)
        return isOwn
    }

    /// Ends an interval. A slow bank must not make a payment late, or the cluster would never seem to recover.
    mutating func write(to interval: inout LoadInterval, slowMs: Double) {
        var net: LoadInterval = LoadInterval()
        net.setLatencies(netWaits, slowMs: slowMs)
        (interval.netP99Ms, interval.slow) = (net.p99Ms, net.slow)
        netWaits.reset()
    }

    var result: [BankFigures] {
        zip(figures, waits).map { counts, waits in
            var bank: BankFigures = counts
            (bank.p50Ms, bank.p99Ms) = (LoadStatistics.milliseconds(waits, 50), LoadStatistics.milliseconds(waits, 99))
            return bank
        }
    }
}
