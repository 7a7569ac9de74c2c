/// What the worlds of a sweep have checked and reached, by name. A sweep proves nothing about things that it never
/// reached.
package struct SweepCoverage: Codable, Sendable {
    /// How often each invariant was checked.
    package var checks: [String: UInt64] = [:]
    /// How often each rare event in the code happened.
    package var rareEvents: [String: UInt64] = [:]
    /// How often each kind of fault had an effect.
    package var faults: [String: UInt64] = [:]

    /// From this number of seeds on, a sweep must reach everything. The rarest event happens once or a few times in ten
    /// thousand seeds.
    package static let completeFrom: UInt64 = 10_000

    package init() {}

    /// What one world has checked and reached.
    package init(_ result: SimulationResult) {
        for row in result.coverage.rows { checks[row.invariant, default: 0] += row.checks }
        rareEvents = Dictionary(result.rareEvents.map { ($0.name, $0.count) }, uniquingKeysWith: +)
        faults = Dictionary(result.faults.map { ($0.name, $0.count) }, uniquingKeysWith: +)
    }

    package mutating func add(_ more: SweepCoverage) {
        checks.merge(more.checks, uniquingKeysWith: +)
        rareEvents.merge(more.rareEvents, uniquingKeysWith: +)
        faults.merge(more.faults, uniquingKeysWith: +)
    }

    package static func text(_ counts: [String: UInt64]) -> String {
        counts.sorted(by: <).map { "\($0.key) \($0.value)" }.joined(separator: ", ")
    }

    /// A line for each list with the names that were never reached.
    package var missed: [String] {
        let lists = [("checked", checks), ("reached", rareEvents), ("injected", faults)]
        return lists.compactMap { verb, rows in
            let names = rows.filter { $0.value == 0 }.keys.sorted()
            return names.isEmpty ? nil : "never \(verb)        " + names.joined(separator: ", ")
        }
    }

    /// Whether more than 3% of the worlds are undecided. In fewer than 1,000 worlds, that may be chance.
    package static func areTooMany(undecided: UInt64, of seeds: UInt64) -> Bool {
        seeds >= 1_000 && undecided * 100 > seeds * 3
    }

    /// Whether a sweep of this many seeds has reached less than it must.
    package func isTooLittle(for seeds: UInt64) -> Bool { seeds >= Self.completeFrom && !missed.isEmpty }
}
