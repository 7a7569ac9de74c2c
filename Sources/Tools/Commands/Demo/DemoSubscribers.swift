import ClearingModel
import Client
import CommandSupport
import Experiments
import LocalCluster
import SuanpanClient
import Synchronization
import Wire
import Workload

/// Two service bureaus that subscribe to the payments of all participants. They keep the notifications in a journal,
/// which the audit compares with the log.
final class DemoSubscribers: Sendable {
    /// A payment, and how many milliseconds after its ledger time debtor, creditor and institution were notified. The
    /// ledger time is the leader's clock just before it writes the payment to disk.
    private struct Followed {
        let payment: Instruction
        var notified: [UInt64?] = [nil, nil, nil]
    }

    /// Of the journal.
    let path: String
    private let client: SuanpanClient
    private let journal: FeedJournal
    private let followed = Mutex<Followed?>(nil)

    init(_ testbed: Testbed) throws {
        path = "\(testbed.workspace.root)/notifications.jsonl"
        let bureaus = try testbed.bureaus(2)
        journal = try FeedJournal(path: path)
        client = try SuanpanClient(topology: testbed.topology, identities: bureaus)
        let start = FeedCursor(testbed.topology, from: .zero)
        for (identity, bureau) in bureaus.enumerated() {
            let participants = Set(bureau.participants)
            client.subscribe(to: .none, from: start, identity: identity) { [self] event in
                receive(event, for: participants)
            }
        }
    }

    /// Runs on the client's event loop.
    private func receive(_ event: FeedEvent, for participants: Set<ParticipantID>) {
        switch event {
        case .refused(let refusal): Terminal.note("a subscription was \(ClientError.refused(refusal))")
        case .received(let part):
            let now = Clocks.wall().rawValue
            journal.receive(part, for: participants)
            followed.withLock { followed in
                guard let (id, notified) = followed.map({ ($0.payment.id, $0.notified) }), notified.contains(nil),
                    let line = part.lines.first(where: { $0.payment.id == id })
                else { return }
                let role = line.role(of: participants)
                let decided = line.decision.ledgerTime.rawValue
                for (position, one) in [FeedFilter.debits, .credits, .instructed].enumerated() where role.contains(one)
                {
                    followed?.notified[position] = (max(now, decided) - decided) / 1_000
                }
            }
        }
    }

    /// From now on, records who is notified of this payment.
    func follow(_ payment: Instruction) { followed.withLock { $0 = Followed(payment: payment) } }

    /// Waits until all parties are notified of the followed payment, and says when they were.
    func notified() async throws -> String {
        let one = try await poll(every: .milliseconds(5), for: .seconds(5)) {
            followed.withLock { $0?.notified.contains(nil) == false ? $0 : nil }
        }
        guard let one else { return "not all parties within 5 s" }
        let id = one.payment.id
        let parties = ["debtor \(id.debtor)", "creditor \(one.payment.creditor)", "institution \(id.instructing)"]
        return zip(parties, one.notified).map { "\($0) (\($1 ?? 0) ms)" }.joined(separator: ", ")
    }

    /// Waits until no more notifications arrive, and ends them. Call it when the load is over.
    func finish() async throws {
        var lines: UInt64
        repeat {
            lines = journal.lines
            try await Task.sleep(for: .seconds(1))
        } while journal.lines != lines
        client.close()
        try journal.finish()
    }
}
