import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanVerdicts
import SuanpanWorkload
import SuanpanWorkspace

/// The payments that a cluster gets before its load, and the first answers to a sample of them.
struct StoredPayments {
    /// The sample is spread over so many parts of the payments, and has so many of each.
    private static let parts = 20
    private static let sampled = 500

    private let workspace: Workspace
    private let identity: ClientIdentity
    private var sample: [(payment: Instruction, decision: Decision)] = []

    /// Returns when all payments are accepted.
    init(count: Int, in workspace: Workspace) async throws {
        let population = Population.generate(count: Testbed.participants)
        self.workspace = workspace
        identity = try Access.bureau(for: [population.instructing[0].participant], workspace)
        let client = try SuanpanClient(topology: try workspace.topology(), identities: [identity])
        defer { client.close() }
        let payments = NumberedPayments(population, day: try await client.payableDay(of: ShardID(1)), ascending: 0..<0)
        for part in 0..<Self.parts {
            let numbers = count * part / Self.parts..<count * (part + 1) / Self.parts
            let first = numbers.prefix(Self.sampled).map(payments.payment)
            let rest = numbers.dropFirst(Self.sampled)
            for (payment, completion) in zip(first, try await client.submit(first, within: .seconds(Run.timeout))) {
                guard case .decided(let decision) = completion.result, decision.outcome == .accepted else {
                    throw Failure(.experiment, "a payment to be stored was not accepted: \(completion.result)")
                }
                sample.append((payment, decision))
            }
            guard !rest.isEmpty else { continue }
            let counts = try await BatchSender.send(rest, batch: 4_000, to: client.topology, as: identity) {
                payments.payment($0)
            }
            try Task.checkCancellation()
            guard counts[.accepted] == rest.count else {
                throw Failure(.experiment, "a payment to be stored was not accepted: \(counts.lastOther)")
            }
        }
    }

    /// Sends the sample again, to the nodes that the cluster has now.
    func sendAgain() async throws -> RunRecord.Repeats {
        let client = try SuanpanClient(topology: try workspace.topology(), identities: [identity])
        defer { client.close() }
        var same = 0
        for first in stride(from: 0, to: sample.count, by: Self.sampled) {
            let part = sample[first...].prefix(Self.sampled)
            let completions = try await client.submit(part.map(\.payment), within: .seconds(Run.timeout))
            same += zip(part, completions).count { old, new in
                guard case .decided(var decision) = new.result, decision.status == .duplicate else { return false }
                decision.statusCode = old.decision.statusCode
                return decision == old.decision
            }
        }
        return RunRecord.Repeats(sent: sample.count, same: same)
    }
}
