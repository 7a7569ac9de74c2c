import ClearingModel
import Client
import ClientConnection
import CommandSupport
import Foundation
import LocalCluster
import Workload

/// Sends one payment that asks the debtor's bank. Shows question and answer, where three nodes have the payment on
/// disk, and who has heard of it. Then sends the same payment again, and a changed payment with the same id.
struct DemoPayment {
    let cluster: ScratchCluster
    let subscribers: DemoSubscribers

    private var institution: ParticipantID { cluster.population.instructing[0].participant }

    func run() throws {
        let topology = cluster.topology
        let client = try Access.asParticipant(institution, cluster.directory)
        defer { client.close() }
        let debtor = cluster.population.banks[0].participant
        let (payment, question, end) = try payWithQuestion(client, from: debtor)
        let shard = topology.slots.route(payment.id)
        Terminal.out("One payment: institution \(institution) takes 52.00 from an account at bank \(debtor).")
        Terminal.out(
            "  id        \(payment.id)   (debtor-instructing-day-sequence; routes to shard \(shard) without a look-up)")
        Terminal.out("  question  to bank \(debtor): may this be paid? Until the answer, 52.00 are reserved")
        let milliseconds = (end.ledgerTime.rawValue - question.ledgerTime.rawValue) / 1_000
        Terminal.out(
            "  answer    yes after \(milliseconds) ms: \(PaymentText.name(end)) in shard \(end.shard), "
                + "index \(end.index), slot \(end.slot)")
        for node in topology.placement(of: shard)!.nodes {
            let place = try locate(payment.accepting, node)
            Terminal.out("  on disk   node \(node), \(topology.node(node)!.dataCentre): \(place)")
        }
        let told = Deadline(seconds: 5).await(every: 5) { subscribers.told }
        Terminal.out("  told      \(told ?? "not everybody within 5 s")")
        var altered = payment
        altered.amount += 1
        let answers = try [payment, altered].map { answer(try client.submit([$0])[0].result) }
        Terminal.out("  again     \(answers[0]); with 52.01 instead: \(answers[1])\n")
    }

    /// Pays 52.00 from this bank, after a question to the bank. If the simulated bank says no, pays again under another
    /// id, but not for ever.
    private func payWithQuestion(
        _ client: SuanpanClient, from debtor: ParticipantID
    ) throws -> (payment: Instruction, question: Decision, end: Decision) {
        var outcomes: [String] = []
        while outcomes.count < 5 {
            var payment = try newPayment(client, from: debtor, to: institution)
            payment.flags = Instruction.debtorAuthorises
            payment.timeoutOrReason = LoadAuthorisations.usualTimeout
            let question = try submit(payment, client, expecting: .reserved)
            guard let end = Deadline(seconds: 10).await(every: 5, { subscribers.end }) else {
                throw LaunchError.failed("nobody has heard how payment \(payment.id) ended")
            }
            if end.outcome?.isAccepted == true { return (payment, question, end) }
            outcomes.append(PaymentText.name(end))
        }
        throw LaunchError.failed(
            "no payment of bank \(debtor) was accepted (\(outcomes.joined(separator: ", "))): see \(cluster.bankLog)")
    }

    /// Pays from the largest bank of these shards to another institution. The amount is small, so no bank is asked.
    func pay(in shards: [ShardID]) throws -> Instruction {
        let client = try Access.asParticipant(institution, cluster.directory)
        defer { client.close() }
        let banks = cluster.population.banks.map(\.participant)
        let debtor = banks.first { shards.contains(cluster.topology.slots.home(of: $0)) } ?? banks[0]
        let payment = try newPayment(client, from: debtor, to: cluster.population.instructing[1].participant)
        _ = try submit(payment, client, expecting: .accepted)
        return payment
    }

    /// A payment of 52.00.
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
        payment.agreement = Agreement.earlierNumber(account: payment.debtorAccount)
        return payment
    }

    /// Sends a payment, which the subscribers follow.
    private func submit(
        _ payment: Instruction, _ client: SuanpanClient, expecting outcome: Outcome
    ) throws -> Decision {
        subscribers.follow(payment)
        let result = try client.submit([payment])[0].result
        guard case .decided(let decision) = result, decision.outcome == outcome else {
            let text = PaymentText.text(payment.id, result, isRepeated: false, in: cluster.directory)
            throw LaunchError.failed("the payment is not \(outcome.name): \(text)")
        }
        return decision
    }

    private func answer(_ result: RecordResult) -> String {
        switch result {
        case .decided(let decision):
            PaymentText.name(decision) + (decision.status == .duplicate ? ", decided before" : "")
        case .conflict: "refused (AM05)"
        case .refused(let code): "not decided: \(code.reason)"
        case .unknown, .expired: "unknown"
        }
    }

    /// Finds the payment's 128 bytes in a replica's log. A follower may write them a moment later than the leader.
    private func locate(_ payment: Instruction, _ node: NodeID) throws -> String {
        let data = cluster.directory.dataDirectory(node)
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
