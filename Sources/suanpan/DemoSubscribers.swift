import ClearingModel
import Client
import ClientConnection
import CommandSupport
import LocalCluster
import Synchronization
import Wire
import Workload

/// Two service bureaus that hear of every payment, for all participants. They keep what they hear in a journal, which
/// the audit compares with the log.
final class DemoSubscribers: Sendable {
    /// A payment, and how many milliseconds after its ledger time payer, payee and institution heard of it. The ledger
    /// time is the leader's clock just before it writes the payment to disk.
    private struct Followed {
        let payment: Instruction
        var end: Decision?
        var told: [UInt64?] = [nil, nil, nil]
    }

    private let client: SuanpanClient
    private let journal: FeedJournal
    private let followed = Mutex<Followed?>(nil)

    init(_ cluster: ScratchCluster) throws {
        let bureaus = try cluster.bureaus(2)
        journal = try FeedJournal(path: cluster.heard)
        client = try SuanpanClient(topology: cluster.topology, identities: bureaus)
        let start = FeedCursor(cluster.topology, from: .zero)
        for (identity, bureau) in bureaus.enumerated() {
            let participants = Set(bureau.participants)
            client.subscribe(to: .none, from: start, identity: identity) { [self] news in
                hear(news, for: participants)
            }
        }
    }

    /// Runs on the client's event loop.
    private func hear(_ news: FeedEvent, for participants: Set<ParticipantID>) {
        switch news {
        case .refused(let refusal): Terminal.note("a subscription was \(ClientError.refused(refusal))")
        case .received(let part):
            let now = Clocks.wall().rawValue
            journal.hear(part, for: participants)
            followed.withLock { followed in
                guard let (id, told) = followed.map({ ($0.payment.id, $0.told) }), told.contains(nil),
                    let line = part.lines.first(where: { $0.payment.id == id })
                else { return }
                followed?.end = line.decision
                let role = line.role(of: participants)
                let decided = line.decision.ledgerTime.rawValue
                for (place, one) in [FeedFilter.debits, .credits, .instructed].enumerated() where role.contains(one) {
                    followed?.told[place] = (max(now, decided) - decided) / 1_000
                }
            }
        }
    }

    /// From now on, notes who hears of this payment.
    func follow(_ payment: Instruction) { followed.withLock { $0 = Followed(payment: payment) } }

    /// How the followed payment has ended. `nil` until somebody has heard of it.
    var end: Decision? { followed.withLock { $0?.end } }

    /// Who has heard of the followed payment, and when. `nil` until all have.
    var told: String? {
        guard let one = followed.withLock({ $0 }), !one.told.contains(nil) else { return nil }
        let id = one.payment.id
        let parties = ["payer \(id.debtor)", "payee \(one.payment.creditor)", "institution \(id.instructing)"]
        return zip(parties, one.told).map { "\($0) (\($1 ?? 0) ms)" }.joined(separator: ", ")
    }

    /// Waits until the subscribers hear nothing more, and ends them. Call it when the load is over.
    func finish() throws {
        var lines: UInt64
        repeat {
            lines = journal.lines
            Deadline.pause(milliseconds: 1_000)
        } while journal.lines != lines
        client.close()
        try journal.finish()
    }
}
