import ClearingModel
import Client
import CommandSupport
import Foundation
import LocalCluster
import SuanpanClient
import Text
import Workload

/// Sends one payment that the debtor's bank authorises. Shows the authorisation, where three replicas have the payment
/// on disk, and who was notified. Then sends the same payment again, and a changed payment with the same id.
struct DemoPayment {
    let cluster: ScratchCluster
    let subscribers: DemoSubscribers

    private var institution: ParticipantID { cluster.population.instructing[0].participant }

    func run() throws {
        let topology = cluster.topology
        let client = try Access.asParticipant(institution, cluster.workspace)
        defer { client.close() }
        let debtor = cluster.population.banks[0].participant
        let (payment, reservation, end) = try payWithAuthorisation(client, from: debtor)
        let shard = topology.slots.route(payment.id)
        let amount = Money(payment.amount, currency: payment.currency)
        let names = ParticipantNames(cluster.population.profiles)
        Terminal.out("One payment: \(amount), \(names.label(debtor)) → \(names.label(institution))")
        Terminal.out("  id          \(payment.id), which routes to shard \(shard)")
        Terminal.out("  reserved    \(amount), and authorisation requested from bank \(debtor)")
        let milliseconds = (end.ledgerTime.rawValue - reservation.ledgerTime.rawValue) / 1_000
        Terminal.out(
            "  authorised  after \(milliseconds) ms: \(PaymentText.name(end)) in shard \(end.shard), "
                + "index \(end.index), slot \(end.slot)")
        for node in topology.placement(of: shard)!.nodes {
            let location = try locate(payment.accepting, node)
            Terminal.out("  replicated  node \(node), \(topology.node(node)!.dataCentre): \(location)")
        }
        let notified = Deadline(seconds: 5).await(every: 5) { subscribers.notified }
        Terminal.out("  notified    \(notified ?? "not all parties within 5 s")")
        var altered = payment
        altered.amount += 1
        let results = try [payment, altered].map { describe(try client.submit([$0])[0].result) }
        Terminal.out("  idempotent  the same id again: \(results[0])")
        Terminal.out(
            "              with \(Money(altered.amount, currency: altered.currency)) instead: \(results[1])\n\n")
    }

    /// Pays CNY 52.00 with this bank's authorisation. If the simulated bank declines, retries a few times with a new
    /// id.
    private func payWithAuthorisation(
        _ client: SuanpanClient, from debtor: ParticipantID
    ) throws -> (payment: Instruction, reservation: Decision, end: Decision) {
        var outcomes: [String] = []
        while outcomes.count < 5 {
            var payment = try newPayment(client, from: debtor, to: institution)
            payment.requestAuthorisation(timeout: .tenths(LoadAuthorisations.usualTimeout))
            let reservation = try submit(payment, client, expecting: .reserved)
            guard let end = Deadline(seconds: 10).await(every: 5, { subscribers.end }) else {
                throw LaunchError.failed("no notification of the outcome of payment \(payment.id) has arrived")
            }
            if end.outcome?.isAccepted == true { return (payment, reservation, end) }
            outcomes.append(PaymentText.name(end))
        }
        throw LaunchError.failed(
            "no payment of bank \(debtor) was accepted (\(outcomes.joined(separator: ", "))): see \(cluster.bankLog)")
    }

    /// Pays from the largest bank of these shards to another institution. The amount is small, so it needs no
    /// authorisation.
    func pay(in shards: [ShardID]) throws -> Instruction {
        let client = try Access.asParticipant(institution, cluster.workspace)
        defer { client.close() }
        let banks = cluster.population.banks.map(\.participant)
        let debtor = banks.first { shards.contains(cluster.topology.slots.home(of: $0)) } ?? banks[0]
        let payment = try newPayment(client, from: debtor, to: cluster.population.instructing[1].participant)
        _ = try submit(payment, client, expecting: .accepted)
        return payment
    }

    /// A payment of CNY 52.00.
    private func newPayment(
        _ client: SuanpanClient, from debtor: ParticipantID, to creditor: ParticipantID
    ) throws -> Instruction {
        let day = try client.payableDay(of: cluster.topology.slots.home(of: debtor))
        // This sequence is far above the sequences of a load, so the ids never collide. The highest bit stays 0.
        let id = TransactionID(
            debtor: debtor, instructing: institution, day: day,
            sequence: TransactionID.maximumSequence / 2 - Clocks.wall().rawValue % 86_400_000_000)
        var payment = Instruction(
            id: id, kind: .agreementDebit, amount: 5_200, currency: Population.currency, creditor: creditor)
        payment.reference = 42
        payment.debtorAccount = 9_001
        payment.agreement = EarlierAgreement.number(account: payment.debtorAccount)
        return payment
    }

    /// Sends a payment, which the subscribers follow.
    private func submit(
        _ payment: Instruction, _ client: SuanpanClient, expecting outcome: Outcome
    ) throws -> Decision {
        subscribers.follow(payment)
        let result = try client.submit([payment])[0].result
        guard case .decided(let decision) = result, decision.outcome == outcome else {
            let text = PaymentText.text(payment.id, result, isRepeated: false, in: cluster.workspace)
            throw LaunchError.failed("the payment is not \(outcome.name): \(text)")
        }
        return decision
    }

    private func describe(_ result: RecordResult) -> String {
        switch result {
        case .decided(let decision):
            PaymentText.name(decision) + (decision.status == .duplicate ? ", as a duplicate" : "")
        case .conflict: "refused (AM05)"
        case .refused(let code): "not decided: \(code.reason)"
        case .unknown, .expired: "unknown"
        }
    }

    /// Finds the payment's 128 bytes in a replica's log. A follower may write them a moment later than the leader.
    private func locate(_ payment: Instruction, _ node: NodeID) throws -> String {
        let data = cluster.workspace.dataDirectory(node)
        let wanted = payment.withBytes { Array($0) }
        let found = Deadline(seconds: 3).await { () -> String? in
            for name in FileStore.names(data) ?? [] where name.hasPrefix("segment-") {
                if let offset = Self.find(wanted, "\(data)/\(name)") { return "\(name), byte \(offset)" }
            }
            return nil
        }
        guard let found else { throw LaunchError.failed("node \(node) has no copy of the payment in its log") }
        return found
    }

    /// The offset of `wanted` in the first 64 MiB of a file. This is enough, because the log of a new cluster is short.
    private static func find(_ wanted: [UInt8], _ path: String) -> Int? {
        let file = try? Data(contentsOf: URL(fileURLWithPath: path), options: .alwaysMapped)
        return file?.withUnsafeBytes { bytes -> Int? in
            let last = min(bytes.count, 64 << 20) - wanted.count
            var start = 0
            while start <= last, let hit = memchr(bytes.baseAddress! + start, Int32(wanted[0]), last + 1 - start) {
                let offset = UnsafeRawPointer(hit) - bytes.baseAddress!
                if memcmp(hit, wanted, wanted.count) == 0 { return offset }
                start = offset + 1
            }
            return nil
        }
    }
}
