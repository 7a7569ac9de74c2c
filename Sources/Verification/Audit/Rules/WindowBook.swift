import ClearingModel
import Text

/// The settlement windows of the cluster. Compares the operations of the directory with the reports of all shards.
///
/// It keeps a window from its first report until all shards have applied its settlement. It keeps an uneven window for
/// ever, because another window has the difference.
final class WindowBook {
    /// A window that all shards have closed, and whose net positions do not sum to 0.
    struct Uneven {
        var key: BookKey
        var net: Int128
        var fault: String {
            "window \(key.window) is closed by all shards, and its net positions sum to "
                + "\(Money(net, currency: key.currency)), not to 0"
        }
    }

    private struct Window {
        /// The hash of each shard's report, in the order of the shards; `nil` = not closed there.
        var hashes: [UInt64?]
        /// Σ credits − Σ debits by currency.
        var net: [UInt16: Int128] = [:]
        /// The same, only of the shards that have applied the window's settlement.
        var settledNet: [UInt16: Int128] = [:]
        var settledShards = 0
    }

    /// As the directory has decided.
    private(set) var state = WindowState.first
    /// The digests of settled windows that are not compared yet.
    private var digests: [WindowID: UInt64] = [:]
    private var windows: [WindowID: Window] = [:]
    private(set) var uneven: [Uneven] = []
    /// The newest windows that a shard has used, and the position of that entry.
    private var received = (state: WindowState.first, place: "")
    private let shardCount: Int
    private let key: SipKey
    private let findings: Findings

    init(topology: ClusterTopology, findings: Findings) {
        shardCount = topology.shardCount
        key = SipKey(k0: topology.cluster.high, k1: topology.cluster.low)
        self.findings = findings
    }

    // MARK: - The directory

    /// Applies the body of a `windowOperation` section.
    func apply(_ body: UnsafeRawBufferPointer) throws(DecodeError) {
        var reader = ByteReader(body)
        let tag: UInt32 = try reader.take()
        let window = try reader.window()
        let value: UInt64 = try reader.take()
        try reader.end("a window order")
        switch tag {
        case 1 where value == 0:
            let next = WindowState(open: window, settled: state.settled)
            if window == state.open.next, next.isPossible { state = next }
        case 2:
            guard window == state.settled.next, window < state.open else { return }
            state.settled = window
            digests[window] = value
            compare(window)
        // Only the leader needs the schedule.
        case 3 where window == .zero && value <= 86_400: break
        default: throw DecodeError("a window order with tag \(tag), window \(window) and value \(value)")
        }
    }

    /// Reads the windows in a state of the directory.
    func restore(_ reader: inout ByteReader) throws(DecodeError) {
        state = WindowState(open: try reader.window(), settled: try reader.window())
        digests = [state.settled: try reader.take()]
        _ = try reader.take(16, "a schedule")
        guard state.isPossible else { throw DecodeError("windows \(state.open) and \(state.settled)") }
    }

    // MARK: - The shards

    /// A shard uses these windows. Its leader must have them from the directory.
    func hear(_ new: WindowState, in shard: Int, index: UInt64) {
        if new.open > received.state.open || new.settled > received.state.settled {
            received.state.raise(to: new)
            received.place = "shard \(shard), entry \(index)"
        }
    }

    /// Says which shard uses windows that the directory has not decided; `nil` if none does.
    var fault: String? {
        guard received.state.open > state.open || received.state.settled > state.settled else { return nil }
        return
            "\(received.place): window \(received.state.open) is open and window \(received.state.settled) settled, "
            + "but the directory has only decided \(state.open) and \(state.settled)"
    }

    private func change(_ id: WindowID, _ change: (inout Window) -> Void) -> Window {
        var window = windows[id] ?? Window(hashes: Array(repeating: nil, count: shardCount))
        change(&window)
        windows[id] = window
        return window
    }

    /// A shard has closed a window.
    func close(_ report: ReplayedReport, by shard: Int) {
        let window = change(report.window) {
            $0.hashes[shard - 1] = report.hash
            for row in report.rows { $0.net[row.currency, default: 0] += row.totals.net }
        }
        guard !window.hashes.contains(nil) else { return }
        for currency in window.net.keys.sorted() {
            guard let net = window.net[currency], net != 0 else { continue }
            uneven.append(Uneven(key: BookKey(window: report.window, currency: currency), net: net))
        }
        compare(report.window)
    }

    /// Compares what all shards have reported with what was settled, as soon as both are known.
    private func compare(_ id: WindowID) {
        guard let settled = digests[id], let hashes = windows[id]?.hashes, !hashes.contains(nil) else { return }
        digests[id] = nil
        let digest = hashes.compactMap { $0?.littleEndian }.withUnsafeBytes { key.hash($0) }
        guard digest != settled else { return }
        findings.problem(
            "window \(id) was settled with digest \(settled), but the reports of all shards have digest \(digest): the "
                + "central bank has booked other positions")
    }

    /// A shard has added the positions of a settled window to the money of its participants.
    func applySettlement(_ report: ReplayedReport) {
        let window = change(report.window) {
            for row in report.rows { $0.settledNet[row.currency, default: 0] += row.totals.net }
            $0.settledShards += 1
        }
        let isEven = !uneven.contains { $0.key.window == report.window }
        if window.settledShards == shardCount, isEven { windows[report.window] = nil }
    }

    // MARK: - Money

    /// What the participants of all shards have at the central bank, by currency.
    func cash(of models: [ShardModel]) -> [AuditReport.Cash] {
        var found: [UInt16: AuditReport.Cash] = [:]
        for model in models {
            for (currency, cash) in model.cash.sorted(by: { $0.key < $1.key }) {
                found[currency, default: AuditReport.Cash(currency: currency)].add(cash)
            }
            for row in 0..<model.accounts.count {
                let account = model.accounts[row]
                found[account.currency, default: AuditReport.Cash(currency: account.currency)].held +=
                    account.prefunded + account.settled
            }
        }
        // The positions of a window sum to 0 only after all shards have applied its settlement, and never if it is
        // uneven.
        for window in windows.sorted(by: { $0.key < $1.key }).map(\.value) {
            for currency in window.settledNet.keys.sorted() {
                found[currency]?.held -= window.settledNet[currency] ?? 0
            }
        }
        return found.sorted { $0.key < $1.key }.map(\.value).filter { $0 != AuditReport.Cash(currency: $0.currency) }
    }
}
