import SuanpanClearingModel

/// The check of a cluster on other machines that needs no backup: the cluster is queried for every payment that it has
/// acknowledged as accepted.
package struct Confirmation: Codable, Hashable, Sendable {
    package var accepted: UInt64 = 0
    /// The accepted payments that the cluster no longer reports as accepted.
    package var missing: UInt64 = 0
    /// The accepted payments for which no query got a reply.
    package var unchecked: UInt64 = 0

    package init() {}

    /// - Parameter decisions: `nil` = the query had no reply.
    package mutating func add(_ decisions: [Decision]?, of count: Int) {
        accepted += UInt64(count)
        guard let decisions else { return unchecked += UInt64(count) }
        for decision in decisions {
            if decision.status == .expired {
                unchecked += 1
            } else if decision.status == .notFound || decision.outcome != .accepted {
                missing += 1
            }
        }
    }
}

extension RunRecord {
    /// The acknowledged payments that are lost; `nil` = nobody has checked it. A backup counts too, because a run
    /// audits only one that reaches the commit index of every shard.
    var lost: UInt64? { [audit?.missing, confirmation?.missing].compactMap { $0 }.max() }

    /// Whether the nodes ran on other machines.
    var isElsewhere: Bool { confirmation != nil || unchecked?.contains(.queries) == true }
}
