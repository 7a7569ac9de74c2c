import SuanpanClearingModel
import SuanpanText
import SuanpanWire

/// What a settlement file has: a window, or the difference after a loss.
package protocol SettlementFile: Sendable {
    var window: WindowID { get }
    var digestText: String { get }
    var positions: [NetPosition] { get }
    var csv: String { get }
}

/// The multilateral net positions of one closed window, over all shards.
package struct Settlement: Hashable, Sendable {
    package let window: WindowID
    /// Identifies exactly these rows: the hash of the reports of all shards.
    package let digest: UInt64
    /// Ascending by participant.
    package let rows: [SettlementRow]
    package let epoch: Epoch
    /// Whether the rows are the sums of all windows up to this one.
    package let isCumulative: Bool
    /// Whether a loss came after the window had opened. Then it may lack payments, or have corrections of other
    /// windows. Only together with these does it add up to 0.
    package let precedesLoss: Bool

    /// Joins the reports of all shards. Throws an error if a report is missing or wrong, or if a sum is not 0.
    ///
    /// - Parameter reports: what each shard has replied, in the order of the shards.
    package init(
        _ window: WindowID, reports: [ReportReply], cluster: ClusterID, isCumulative: Bool = false
    ) throws(SettlementError) {
        try Self.requireClosed(window, reports)
        let hash = SipHash(cluster: cluster)
        var hashes = WireWriter()
        for report in reports {
            var bytes = WireWriter()
            bytes.id(window)
            bytes.u32(UInt32(report.rows.count))
            for row in report.rows { row.encode(into: &bytes) }
            guard bytes.bytes.withUnsafeBytes({ hash.hash($0) }) == report.hash else {
                throw .damaged(window, report.shard)
            }
            hashes.u64(report.hash)
        }
        self.window = window
        self.isCumulative = isCumulative
        epoch = reports.map(\.epoch).min() ?? .zero
        precedesLoss = !isCumulative && reports.contains { window <= $0.epochWindow }
        digest = hashes.bytes.withUnsafeBytes { hash.hash($0) }
        rows = reports.flatMap(\.rows).sorted { $0.participant < $1.participant }
        for sum in sums where sum.net != 0 && !precedesLoss {
            throw .unbalanced(window, currency: sum.currency, difference: sum.net)
        }
    }

    /// Throws an error unless each of these shards has its report.
    package static func requireClosed(_ window: WindowID, _ reports: [ReportReply]) throws(SettlementError) {
        if reports.contains(where: { $0.result == .forgotten }) { throw .forgotten(window) }
        let open = reports.filter { $0.result == .notClosed }
        guard open.isEmpty else { throw .notClosed(window, open.map { .init(shard: $0.shard, waitsFor: $0.waitsFor) }) }
    }

    /// The digest as 16 hexadecimal digits.
    package var digestText: String { digest.zeroPadded(16, radix: 16) }

    /// The sums of all rows: one for each currency, ascending. They name no participant.
    package var sums: [SettlementRow] {
        var sums: [UInt16: SettlementRow] = [:]
        for row in rows {
            sums[row.currency, default: SettlementRow(participant: .none, currency: row.currency)].add(row)
        }
        return sums.values.sorted { $0.currency < $1.currency }
    }

    /// What each direct participant owes or is owed, ascending. A sponsor settles for those that it sponsors.
    package var positions: [NetPosition] {
        Dictionary(grouping: rows, by: \.participant.direct).sorted { $0.key < $1.key }.map { direct, rows in
            let net = rows.map(\.net).reduce(0, +)
            let due = rows.map(\.due).reduce(0, +)
            return NetPosition(participant: direct, currency: rows[0].currency, net: net, due: Int128(due))
        }
    }
}

extension SettlementRow {
    fileprivate mutating func add(_ other: SettlementRow) {
        debits += other.debits
        credits += other.credits
        debitCount += other.debitCount
        creditCount += other.creditCount
        due += other.due
    }
}

/// What one direct participant owes all others for a window, or is owed by them.
package struct NetPosition: Codable, Hashable, Sendable {
    package let participant: ParticipantID
    package let currency: UInt16
    /// Positive: the participant is owed this. Negative: it owes this.
    package let net: Int128
    /// What the central bank has to collect from the participant's own account. A difference may return some.
    package let due: Int128

    package init(participant: ParticipantID, currency: UInt16, net: Int128, due: Int128 = 0) {
        self.participant = participant
        self.currency = currency
        self.net = net
        self.due = due
    }
}

/// Why a window cannot be settled. Then nothing of it is.
package enum SettlementError: Error, Hashable, Sendable, CustomStringConvertible {
    /// A shard that has not closed the window.
    package struct Wait: Hashable, Sendable, CustomStringConvertible {
        package let shard: ShardID
        /// The shards whose credits it lacks. `nil` = it does not reply.
        package let waitsFor: [ShardID]?

        package init(shard: ShardID, waitsFor: [ShardID]?) {
            self.shard = shard
            self.waitsFor = waitsFor
        }

        package var description: String {
            guard let waitsFor else { return "shard \(shard) has no leader" }
            if waitsFor.isEmpty { return "shard \(shard) has not applied the cut-off yet" }
            let shards = waitsFor.map(\.description).joined(separator: ", ")
            return "shard \(shard) waits for credits of shard \(shards)"
        }
    }

    case notClosed(WindowID, [Wait])
    case forgotten(WindowID)
    case damaged(WindowID, ShardID)
    case unbalanced(WindowID, currency: UInt16, difference: Int128)
    /// The directory has the window as settled, and not with this digest.
    case otherDigest(WindowID, String)
    /// The difference after a loss ends with this window, and the directory cannot cut it off.
    case backlog(WindowID)
    /// ISO 20022 names currencies by letters.
    case noLetters(currency: UInt16)

    package var description: String {
        switch self {
        case .notClosed(let window, let waits):
            // One shard can hold up all others.
            "window \(window) is not closed yet: " + waits.prefix(3).map(\.description).joined(separator: "; ")
                + (waits.count > 3 ? "; and \(waits.count - 3) more shards wait" : "")
        case .forgotten(let window):
            "the shards no longer keep the reports of window \(window): they keep the last \(Limits.keptReports)"
        case .damaged(let window, let shard):
            "the report of shard \(shard) for window \(window) does not match its own hash: \(Self.help)"
        case .unbalanced(let window, let currency, let difference):
            "the net positions of window \(window) add up to \(Money(difference, currency: currency)), not to 0: "
                + Self.help
        case .otherDigest(let window, let digest):
            "window \(window) was settled already, with other positions than these (digest \(digest)). "
                + "Run 'suanpan audit', keep the data, and report this as a bug"
        case .backlog(let window):
            "the difference after the loss must include window \(window), but at most \(Limits.windowsAfterLoss) "
                + "windows can be unsettled. Nothing was booked. Keep the data: these books must be settled by hand, "
                + "and payments must continue in a new cluster"
        case .noLetters(let currency):
            "ISO 4217 has no letters for currency \(currency), so there is no ISO 20022 message: write CSV instead"
        }
    }

    private static let help = "nothing was settled. Run 'suanpan audit', keep the data, and report this as a bug"
}
