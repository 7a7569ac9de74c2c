import SuanpanClearingModel
import SuanpanSettlement
import SuanpanText
import SuanpanWire

let testCluster = ClusterID(high: 0x0123_4567_89AB_CDEF, low: 0x0011_2233_4455_6677)

func row(
    _ participant: UInt32, debits: UInt128 = 0, credits: UInt128 = 0, due: UInt128 = 0, currency: UInt16 = 156
) -> SettlementRow {
    SettlementRow(
        participant: ParticipantID(participant), currency: currency, debits: debits, credits: credits,
        debitCount: debits > 0 ? 1 : 0, creditCount: credits > 0 ? 1 : 0, due: due)
}

/// What a shard replies for a closed window.
func report(_ shard: UInt16, _ rows: [SettlementRow], window: UInt32 = 7) -> ReportReply {
    var bytes = WireWriter()
    bytes.u32(window)
    bytes.u32(UInt32(rows.count))
    for row in rows { row.encode(into: &bytes) }
    let hash = bytes.bytes.withUnsafeBytes { SipHash(cluster: testCluster).hash($0) }
    return ReportReply(
        .found, shard: ShardID(shard), windows: WindowState(open: WindowID(window + 1), settled: .zero),
        closed: WindowID(window), hash: hash, rows: rows)
}

/// Bank 104 and participant 1048680, which it sponsors, have paid institution 9.
func sample(window: UInt32 = 7) throws -> Settlement {
    let reports = [
        report(1, [row(104, debits: 5_200, due: 5_300), row(1_048_680, debits: 100)], window: window),
        report(2, [row(9, credits: 5_300)], window: window),
    ]
    return try Settlement(WindowID(window), reports: reports, cluster: testCluster)
}

/// The notification of a payment.
func feedLine(
    _ id: TransactionID, _ amount: UInt64, to creditor: ParticipantID, window: WindowID = WindowID(7),
    _ outcome: Outcome = .accepted, kind: InstructionKind = .agreementDebit
) -> PaymentNotification {
    let payment = Instruction(id: id, kind: kind, amount: amount, currency: 156, creditor: creditor)
    let decision = Decision(
        outcome: outcome, status: .decided, slot: 0, window: window, index: LogIndex(1), shard: ShardID(1),
        ledgerTime: WallTime(5))
    return PaymentNotification(decision, payment)
}

extension Statement {
    /// All pieces together.
    func text(asJSON isJSON: Bool = false) -> String {
        var bytes: [UInt8] = []
        write(asJSON: isJSON) { bytes += $0 }
        return String(decoding: bytes, as: UTF8.self)
    }
}

extension OwnPayments {
    /// The list of bank 104 for window 7. A text reference stands for 1,000 plus its length.
    init(_ text: String, in currency: CurrencyCode = yuan) throws {
        let bytes = try TextEncoding.utf8(Array(text.utf8))
        try self.init(csv: bytes, of: ParticipantID(104), currency: currency, window: WindowID(7)) { text in
            let parts = text.split(separator: "-", maxSplits: 3)
            guard parts.count == 4 else { return nil }
            return TransactionID(parts.prefix(3).joined(separator: "-") + "-\(1_000 + parts[3].count)")
        }
    }
}

let yuan = CurrencyCode(number: 156)!
