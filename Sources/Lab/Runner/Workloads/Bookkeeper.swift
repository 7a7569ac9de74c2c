import ServiceLifecycle
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanClientCore
import SuanpanScenarios
import SuanpanSupervisor
import SuanpanVerdicts
import SuanpanWire
import SuanpanWorkload
import SuanpanWorkspace
import Synchronization

/// Keeps the subscribers' journal and the banks' books during a run, and closes the books after it.
final class Bookkeeper: Workload, Sendable {
    private let scenario: Scenario
    private let testbed: any Testbed
    private let journal: FeedJournal
    private let books = Mutex(BankBooks())
    /// How far each bureau is notified.
    private let cursors = Mutex<[Int: [ShardID: (Epoch, Ordinal)]]>([:])

    init(for scenario: Scenario, on testbed: any Testbed) throws {
        (self.scenario, self.testbed) = (scenario, testbed)
        journal = try FeedJournal(path: testbed.workspace.runNotifications)
    }

    private var bureaus: Int { scenario.subscribers.map { $0.areReading ? $0.count : 0 } ?? 0 }

    /// Subscribers that catch up with stored payments would disturb the baseline.
    func start() async throws {
        guard scenario.load.stored != nil else { return }
        try await cancelWhenGracefulShutdown { try await self.awaitBureaus(for: 10 * Run.timeout) }
    }

    /// The books stay open if some payment may still be open.
    func check(_ record: inout RunRecord, _ checks: Checks) async throws {
        if checks.mayPerform(.books, after: record), record.unknown == 0 {
            record.books = try await checks.perform("closing the books", for: .books) { try await self.close($0) }
        } else if !record.isCutOff {
            _ = try await checks.perform("keeping the notifications", for: nil) { await self.abandon($0) }
        }
    }

    func receive(_ part: NotificationBatch, at bureau: Int, for participants: ParticipantSet) {
        journal.receive(part, at: bureau, for: participants)
        if let time = part.lostAfter { books.withLock { $0.lose(part.shard, after: time, for: participants) } }
        books.withLock { $0.book(part.lines, for: participants) }
        cursors.withLock { $0[bureau, default: [:]][part.shard] = (part.epoch, part.next) }
    }

    /// Waits until the bureaus are notified of everything that is decided now, or until the time is over.
    private func awaitBureaus(for seconds: Double) async throws {
        let client = try testbed.workspace.admin.asOperator()
        defer { client.close() }
        let shards = try await client.windowStatuses().compactMap(\.reply)
        try await waitUntil(for: .seconds(seconds)) {
            let seen = cursors.withLock { $0 }
            return (0..<bureaus).allSatisfy { one in
                shards.allSatisfy { (seen[one]?[$0.shard] ?? (Epoch.zero, Ordinal.zero)) >= ($0.epoch, $0.next) }
            }
        }
    }

    /// Cuts off the last window, and compares. Call it when every payment has its outcome.
    private func close(_ progress: @escaping Checks.Progress) async throws -> BookCheck {
        let settles: Bool = scenario.windows != nil
        let client = try testbed.workspace.admin.asOperator()
        defer { client.close() }
        var check = BookCheck()
        check.errors[.refund] = try await exceedCaps()
        let last = try await client.windows().open
        _ = try await client.windows(.cutOff(last.next))
        let isDone = try await waitUntil(for: .seconds(Run.timeout)) {
            let shards = try await client.windowStatuses().compactMap(\.reply)
            return shards.count { (settles ? $0.windows.settled : $0.closed) >= last } == testbed.topology.shardCount
        }
        // If a bureau does not catch up, the audit names what it lacks.
        try await awaitBureaus(for: Run.timeout)
        try await writeJournal(progress)
        guard isDone else {
            check.errors[.settlement] = "window \(last) was not \(settles ? "settled" : "closed") in time"
            return check
        }
        let books = books.withLock { $0 }
        check.counts = [.authorisation: books.authorised, .refund: books.refunds.count]
        // The shards keep the reports of a few more.
        let windows = (1...last.rawValue).suffix(100).map { WindowID($0) }
        // The windows up to this one may have the corrections of a loss.
        let corrected = try await client.windowStatuses().compactMap(\.reply?.epochWindow).max() ?? .zero
        var together: [SettlementRow] = []
        for (done, window) in windows.enumerated() {
            progress("comparing the statements", Double(done) / Double(windows.count))
            let requests = client.clearingShards.map { ReportRequest(shard: $0, window: window) }
            let rows = try await client.send(all: requests).flatMap { try $0.get().rows }
            if settles, !rows.isEmpty { check.counts[.settlement, default: 0] += 1 }
            guard bureaus > 0 else { continue }
            check.counts[.statement, default: 0] += rows.count
            if window <= corrected { together += rows }
            guard window >= corrected, check.errors[.statement] == nil else { continue }
            check.errors[.statement] =
                window == corrected
                ? books.difference(from: together, in: windows[0].rawValue...window.rawValue)
                : books.difference(from: rows, in: window)
        }
        let requests = try await client.allParticipants().map { PositionRequest(participant: $0.id) }
        let positions = try await client.send(all: requests).map { try $0.get() }
        check.compare(try testbed.workspace.centralBank(), with: positions)
        return check
    }

    /// Writes the journal of a run that ends without `close`. No audit follows, so an error only loses evidence.
    func abandon(_ progress: @escaping Checks.Progress) async { try? await writeJournal(progress) }

    private func writeJournal(_ progress: @escaping Checks.Progress) async throws {
        try await onThread { [journal] in try journal.finish { progress("writing the notifications", $0) } }
    }

    /// Refunds one more minor unit of the payments that were refunded in full. Whatever the faults have done, each
    /// shard must still know them. Returns an error if it does not.
    private func exceedCaps() async throws -> String? {
        let full = books.withLock { $0.refunds }.map(\.payment).filter {
            $0.act == .payment && $0.amount == $0.refund?.originalAmount
        }
        var sample = stride(from: 0, to: full.count, by: full.count / 100 + 1).map { full[$0] }
        guard !sample.isEmpty else { return nil }
        let bureau = try Access.bureau(for: Set(sample.map(\.id.debtor)).sorted(), testbed.workspace)
        let client = try SuanpanClient(topology: try testbed.workspace.topology(), identities: [bureau])
        defer { client.close() }
        for (index, refund) in sample.enumerated() {
            sample[index].id = try await client.newID(debtor: refund.id.debtor, instructing: refund.id.debtor)
            sample[index].amount = 1
        }
        return try await client.submit(sample).first { completion in
            if case .decided(let decision) = completion.result { decision.outcome != .refundExceeded } else { true }
        }.map { "\($0.id) exceeds the amount of its payment, and was not rejected for that" }
    }
}
