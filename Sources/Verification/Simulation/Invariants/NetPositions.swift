import SuanpanClearingModel
import SuanpanWire

/// Multilateral netting: the net credits of a window equal its net debits.
struct NetPositions: Invariant {
    static let rule =
        "the net positions of a window that every shard has closed sum to 0 in each currency; after a recovery, "
        + "those of all windows so far"
    private(set) var tally = Tally()

    /// The last shard has closed a window. `rows` are those of all shards, and after a loss of all windows so far.
    mutating func closed(_ window: WindowID, _ rows: [SettlementRow]) -> String? {
        if !rows.isEmpty { tally.checks += 1 }
        for currency in Set(rows.map(\.currency)).sorted() {
            let sum = rows.reduce(Int128(0)) { $0 + ($1.currency == currency ? $1.net : 0) }
            if sum != 0 { return "window \(window), currency \(currency): they sum to \(sum) minor units" }
        }
        return nil
    }
}
