import SuanpanClearingModel
import SuanpanWire

/// The positions of one shard's participants in a closed window. It never changes.
struct WindowReport: WireStruct {
    var window: WindowID
    /// In strictly ascending order of participants.
    var rows: [SettlementRow]

    static let blank = WindowReport(window: .zero, rows: [])

    mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&window)
        try coder.list(&rows, "report rows", atMost: Limits.maximumParticipants)
        try coder.check(
            zip(rows, rows.dropFirst()).allSatisfy { $0.participant < $1.participant }, "order of report rows",
            window.rawValue)
    }
}

/// A report as the shard keeps it: its bytes are in every state, and their hash is in the running hash.
struct KeptReport {
    let bytes: Slab
    let hash: UInt64

    init(_ report: WindowReport, key: SipHash) {
        var writer = WireWriter(reserving: 8 + report.rows.count * 72)
        report.encode(into: &writer)
        bytes = Slab(writer)
        hash = key.hash(bytes)
    }

    var rows: [SettlementRow] {
        defer { withExtendedLifetime(bytes) {} }
        do throws(WireError) { return try WindowReport.decode(bytes.bytes).rows } catch {
            preconditionFailure("a report that this ledger has made: \(error)")
        }
    }
}
