/// Some rules do not apply to a damaged disk until it is repaired. This counts how often a repair was completed.
struct RepairCompletes: Invariant {
    static let rule =
        "all rules apply to a replica again when it knows of no damage and the audit's decoder finds none on its disk"
    private(set) var tally = Tally()

    mutating func found() { tally.checks += 1 }
}
