/// A broken invariant: its name, its rule and what happened.
public struct Violation: Hashable, Sendable, CustomStringConvertible {
    /// The name of the invariant, which is also the name of its type and its file.
    public var invariant: String
    /// The rule in one sentence, with its source.
    public var rule: String
    /// The nodes, positions and values.
    public var details: String

    public var description: String { "\(invariant): \(details). The rule: \(rule)" }
}

/// The result of a run.
public enum Verdict: String, Sendable {
    case valid
    case invalid
    /// No rule was broken, but an acknowledged outcome could not be checked.
    case unknown
}

/// How often each invariant was checked. A run proves nothing about an invariant that was never checked.
public struct Coverage: Sendable {
    public struct Row: Hashable, Sendable {
        public var invariant: String
        /// Number of checks that could have found a violation.
        public var checks: UInt64
        /// Number of checks without a certain result, because the necessary data was damaged.
        public var unknown: UInt64
    }

    /// One row for each invariant, in a fixed order.
    public var rows: [Row]

    /// The invariants that were never checked.
    public var idle: [String] { rows.filter { $0.checks == 0 }.map(\.invariant) }
}
