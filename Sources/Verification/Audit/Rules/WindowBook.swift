import SuanpanClearingModel
import SuanpanText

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

    private struct Reports {
        /// The hash of each shard's report, in the order of the shards; `nil` = not closed there.
        var hashes: [UInt64?]
        /// Σ credits − Σ debits by currency.
        var net: [UInt16: Int128] = [:]

        var areAll: Bool { !hashes.contains(nil) }
        var rests: [(key: UInt16, value: Int128)] { net.filter { $0.value != 0 }.sorted { $0.key < $1.key } }

        mutating func add(_ report: ReplayedReport, of shard: Int) {
            hashes[shard - 1] = report.hash
            for row in report.rows { net[row.currency, default: 0] += row.totals.net }
        }
    }

    private struct Window {
        var own: Reports
        /// The reports over all windows up to this one. Only shards in an epoch after 0 add theirs.
        var cumulative: Reports
        /// The last epoch in which a shard may have closed it.
        var closedIn = Epoch.zero
        /// Σ credits − Σ debits by currency, only of the shards that have applied the window's settlement.
        var settledNet: [UInt16: Int128] = [:]
        var settledShards = 0
    }

    /// The state of the windows, as the directory has decided it.
    private(set) var state = WindowState.first
    /// The epoch that the directory has begun, and that of its last settlement.
    private var epoch = Epoch.zero
    private var settledEpoch = Epoch.zero
    /// No later window was settled before `epoch`.
    private var settledBefore = WindowID.zero
    /// The newest epoch of any log. The directory may have lost decisions of earlier ones.
    private(set) var announced = Epoch.zero
    /// The settlements that are not compared yet. `isDifference` is `nil` if a state does not tell.
    private var digests: [WindowID: (digest: UInt64, epoch: Epoch, isDifference: Bool?)] = [:]
    private var windows: [WindowID: Window] = [:]
    private var uneven: [Uneven] = []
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
        let tag = try reader.take(UInt16.self)
        let named = try Epoch(reader.take())
        let window = try reader.window()
        let value: UInt64 = try reader.take()
        try reader.end("a window order")
        let isDifference = settledEpoch < epoch
        switch tag {
        case 1 where value == 0 && named == .zero, 4 where value == 0 && named == .zero:
            let unsettled = state.open.rawValue - state.settled.rawValue
            if window == state.open.next, unsettled < (tag == 4 && isDifference ? 64 : 56) { state.open = window }
        case 2:
            guard named == epoch, window > state.settled, window < state.open,
                isDifference || window == state.settled.next
            else { return }
            state.settled = window
            settledEpoch = epoch
            digests[window] = (value, epoch, isDifference)
            compare(window)
        // Only the leader needs the schedule.
        case 3 where window == .zero && value <= 86_400 && named == .zero: break
        default: throw DecodeError("a window order with tag \(tag), window \(window) and value \(value)")
        }
    }

    /// The directory begins an epoch, with the newest windows that any shard has.
    func begin(_ epoch: Epoch, _ known: WindowState) {
        state.raise(to: known)
        self.epoch = epoch
        settledBefore = state.settled
    }

    func announce(_ epoch: Epoch) { announced = max(announced, epoch) }

    /// Whether a window may have been settled in an earlier epoch than this one.
    func mayHaveSettled(_ window: WindowID, before other: Epoch) -> Bool {
        other > .zero && (other != epoch || window <= settledBefore)
    }

    /// Reads the windows in a state of the directory.
    func restore(_ reader: inout ByteReader) throws(DecodeError) {
        state = WindowState(open: try reader.window(), settled: try reader.window())
        let digest: UInt64 = try reader.take()
        _ = try reader.take(4, "a schedule")
        (epoch, settledEpoch, settledBefore) = try (Epoch(reader.take()), Epoch(reader.take()), state.settled)
        _ = try reader.take(8, "the time of a cut-off")
        guard state.isPossible else { throw DecodeError("windows \(state.open) and \(state.settled)") }
        // An epoch may have raised the settled window. Then its digest is lost.
        if settledEpoch == epoch { digests = [state.settled: (digest, epoch, epoch == .zero ? false : nil)] }
    }

    // MARK: - The shards

    /// A shard uses these windows. Its leader must have them from the directory.
    func hear(_ new: WindowState, in shard: Int, index: UInt64) {
        if new.open > received.state.open || new.settled > received.state.settled {
            received.state.raise(to: new)
            received.place = "shard \(shard), entry \(index)"
        }
    }

    /// Says which shard uses windows that the directory has not decided; `nil` if none does, or if the directory has
    /// yet to resync them.
    var fault: String? {
        guard announced <= epoch, received.state.open > state.open || received.state.settled > state.settled else {
            return nil
        }
        return
            "\(received.place): window \(received.state.open) is open and window \(received.state.settled) settled, "
            + "but the directory has only decided \(state.open) and \(state.settled)"
    }

    private func change(_ id: WindowID, _ change: (inout Window) -> Void) -> Window {
        let empty = Reports(hashes: Array(repeating: nil, count: shardCount))
        var window = windows[id] ?? Window(own: empty, cumulative: empty)
        change(&window)
        windows[id] = window
        return window
    }

    /// A shard has closed a window.
    func close(_ report: ReplayedReport, cumulative: ReplayedReport?, by shard: Int, in epoch: Epoch) {
        let window = change(report.window) {
            $0.own.add(report, of: shard)
            if let cumulative { $0.cumulative.add(cumulative, of: shard) }
            $0.closedIn = max($0.closedIn, epoch)
        }
        guard window.own.areAll else { return }
        uneven += window.own.rests.map { Uneven(key: BookKey(window: report.window, currency: $0.key), net: $0.value) }
        compare(report.window)
    }

    /// The uneven windows that no epoch explains.
    func faults(of models: [ShardModel]) -> [String] {
        let joined = uneven.isEmpty ? [] : models.joinedWindows
        return uneven.filter { one in !joined.contains { $0.contains(one.key.window) } }.map(\.fault)
    }

    /// Compares what all shards have reported with what was settled, as soon as both are known.
    private func compare(_ id: WindowID) {
        guard let settled = digests[id], let window = windows[id], window.own.areAll else { return }
        digests[id] = nil
        // A shard has lost the report that was settled. The difference of its epoch has the new one.
        guard window.closedIn <= settled.epoch else { return }
        func digest(of reports: Reports) -> UInt64 {
            reports.hashes.compactMap { $0?.littleEndian }.withUnsafeBytes { key.hash($0) }
        }
        let isDifference = settled.isDifference ?? (digest(of: window.cumulative) == settled.digest)
        let reports = isDifference ? window.cumulative : window.own
        let name = isDifference ? "the difference of epoch \(settled.epoch) through window \(id)" : "window \(id)"
        guard reports.areAll else {
            return findings.problem("\(name) was settled, but a shard had closed that window before the epoch")
        }
        for (currency, net) in reports.rests where isDifference {
            findings.problem("\(name) was settled, and its net positions sum to \(Money(net, currency: currency))")
        }
        guard digest(of: reports) != settled.digest else { return }
        findings.problem(
            "\(name) was settled with digest \(settled.digest), but the reports of all shards have digest "
                + "\(digest(of: reports)): the central bank has booked other positions")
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
