import SuanpanAudit

/// Compares the committed logs of all shards. At any moment they are a consistent cut.
struct CreditConservation: Invariant {
    static let rule = "for each currency, posted credits plus credits in flight equal posted debits"
    private(set) var tally = Tally()

    mutating func balance(_ replay: LiveReplay) -> String? {
        if replay.acceptedPayments > 0 { tally.checks += 1 }
        return replay.imbalance()
    }
}
