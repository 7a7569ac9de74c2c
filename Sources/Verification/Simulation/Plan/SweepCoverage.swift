/// What the worlds of a sweep have checked and reached, by name. A sweep proves nothing about things that it never
/// reached.
package struct SweepCoverage: Sendable {
    package typealias Row = (name: String, count: UInt64)

    /// How often each invariant was checked.
    package var checks: [Row] = []
    /// How often each rare event in the code happened.
    package var rareEvents: [Row] = []
    /// How often each kind of fault had an effect.
    package var faults: [Row] = []

    /// From this number of seeds on, a sweep must reach everything. The rarest event happens once or a few times in ten
    /// thousand seeds.
    package static let completeFrom: UInt64 = 10_000

    package init() {}

    package mutating func add(_ more: SweepCoverage) {
        Self.add(more.checks, to: &checks)
        Self.add(more.rareEvents, to: &rareEvents)
        Self.add(more.faults, to: &faults)
    }

    private static func add(_ more: [Row], to sum: inout [Row]) {
        for (name, count) in more {
            if let place = sum.firstIndex(where: { $0.name == name }) {
                sum[place].count += count
            } else {
                sum.append((name, count))
            }
        }
    }

    package static func text(_ rows: [Row]) -> String { rows.map { "\($0.name) \($0.count)" }.joined(separator: ", ") }

    /// A line for each list with the names that were never reached.
    package var missed: [String] {
        let lists = [("checked", checks), ("reached", rareEvents), ("injected", faults)]
        return lists.compactMap { verb, rows in
            let names = rows.filter { $0.count == 0 }.map(\.name)
            return names.isEmpty ? nil : "never \(verb)        " + names.joined(separator: ", ")
        }
    }

    /// Whether a sweep of this many seeds has reached less than it must.
    package func isTooLittle(for seeds: UInt64) -> Bool { seeds >= Self.completeFrom && !missed.isEmpty }
}
