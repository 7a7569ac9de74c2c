/// A broken invariant: its name, its rule and what happened.
package struct Violation: Hashable, Sendable, CustomStringConvertible {
    /// The name of the invariant, which is also the name of its type and its file.
    package var invariant: String
    /// The rule in one sentence, with its source.
    package var rule: String
    /// The nodes, positions and values.
    package var details: String

    package var description: String { "\(invariant): \(details). The rule: \(rule)" }
}

/// The result of a run.
package enum Verdict: String, Sendable {
    case valid
    case invalid
    /// No rule was broken, but an acknowledged outcome could not be checked.
    case unknown
}

/// How often each invariant was checked. A run proves nothing about an invariant that was never checked.
package struct Coverage: Sendable {
    package struct Row: Hashable, Sendable {
        package var invariant: String
        /// Number of checks that could have found a violation.
        package var checks: UInt64
        /// Number of checks without a certain result, because the necessary data was damaged.
        package var unknown: UInt64
    }

    /// One row for each invariant, in a fixed order.
    package var rows: [Row]

    /// The invariants that were never checked.
    package var idle: [String] { rows.filter { $0.checks == 0 }.map(\.invariant) }
}
