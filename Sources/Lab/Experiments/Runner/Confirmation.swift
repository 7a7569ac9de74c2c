import SuanpanAdmin
import SuanpanAudit
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanSupervisor
import SuanpanText
import SuanpanWorkspace

/// The check of a cluster on other machines that needs no backup: the cluster is queried for every payment that it has
/// acknowledged as accepted.
package struct Confirmation: Codable, Hashable, Sendable {
    /// The ids of one query. A small one gets its reply even from a slow node between two elections.
    private static let batch = 256

    package var accepted: UInt64 = 0
    /// The accepted payments that the cluster no longer reports as accepted.
    package var missing: UInt64 = 0
    /// The accepted payments for which no query got a reply.
    package var unchecked: UInt64 = 0

    package init() {}

    init(journal: String, in workspace: Workspace, progress: Checks.Progress) async throws {
        let slots = try workspace.topology().slots
        let shards = try await onThread {
            Auditor.acceptedPayments(in: journal).map { Array(Dictionary(grouping: $0, by: slots.route).values) }
        }
        guard let shards else { throw Failure(.experiment, "the journal \(journal) cannot be read") }
        let count = shards.reduce(0) { $0 + $1.count }
        let client = try workspace.admin.asRegulator(timeout: .seconds(30))
        defer { client.close() }
        // A shard that is unavailable must not hide what the others know.
        for ids in shards {
            var isAvailable = true
            for first in stride(from: 0, to: ids.count, by: Self.batch) {
                try Task.checkCancellation()
                let part = Array(ids[first...].prefix(Self.batch))
                let decisions = isAvailable ? try? await client.query(part) : nil
                isAvailable = decisions != nil
                add(decisions, of: part.count)
                progress("queried \(accepted.counted("payment"))", Double(accepted) / Double(count))
            }
        }
    }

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
