import ServiceLifecycle
import SuanpanAdmin
import SuanpanAudit
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanSupervisor
import SuanpanWorkspace

/// What takes the place of the audit if the disks are on other machines: the cluster is queried for every payment that
/// it has acknowledged as accepted.
package struct Confirmation: Codable, Hashable, Sendable {
    /// The ids of one query. A small one gets its reply even from a slow node between two elections.
    private static let batch = 256

    package var accepted: UInt64 = 0
    /// The accepted payments that the cluster no longer reports as accepted.
    package var missing: UInt64 = 0
    /// The accepted payments for which no query got a reply.
    package var unchecked: UInt64 = 0

    package init() {}

    init(journal: String, in workspace: Workspace) async throws {
        guard let ids = try await onThread({ Auditor.acceptedPayments(in: journal) }) else {
            throw Failure(.experiment, "the journal \(journal) cannot be read")
        }
        let client = try workspace.admin.asRegulator(timeout: .seconds(30))
        defer { client.close() }
        // A shard that is unavailable must not hide what the others know.
        for ids in Dictionary(grouping: ids, by: { client.topology.slots.route($0) }).values {
            var isAvailable = true
            for first in stride(from: 0, to: ids.count, by: Self.batch) {
                let part = Array(ids[first...].prefix(Self.batch))
                let decisions = isAvailable && !Task.isShuttingDownGracefully ? try? await client.query(part) : nil
                isAvailable = decisions != nil
                add(decisions, of: part.count)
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
    /// The acknowledged payments that are lost; `nil` = nobody has checked it.
    var lost: UInt64? { audit?.missing ?? confirmation?.missing }
}
