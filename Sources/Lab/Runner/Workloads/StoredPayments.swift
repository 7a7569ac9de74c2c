import ServiceLifecycle
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanVerdicts
import SuanpanWorkload
import SuanpanWorkspace

/// The payments that a cluster gets before its load, and the first answers to a sample of them.
final class StoredPayments: Workload {
    /// The sample is spread over so many parts of the payments, and has so many of each.
    private static let parts = 20
    private static let sampled = 500

    private let workspace: Workspace
    private let count: Int
    private var sample: Sample = []

    private typealias Sample = [(payment: Instruction, decision: Decision)]

    init(count: Int, in workspace: Workspace) { (self.count, self.workspace) = (count, workspace) }

    func start() async throws {
        sample = try await cancelWhenGracefulShutdown { [count, workspace] in try await Self.store(count, in: workspace)
        }
    }

    func check(_ record: inout RunRecord, _ checks: Checks) async throws {
        guard checks.mayPerform(.repeats, after: record) else { return }
        record.repeats = try await checks.perform("repeating stored payments", for: .repeats) { [sample, workspace] _ in
            try await Self.sendAgain(sample, in: workspace)
        }
    }

    /// Returns when all payments are accepted.
    private static func store(_ count: Int, in workspace: Workspace) async throws -> Sample {
        var sample: Sample = []
        let population = Population.generate(count: OwnCluster.participants)
        let identity = try Access.bureau(for: [population.instructing[0].participant], workspace)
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
        return sample
    }

    /// Sends the sample again, to the nodes that the cluster has now.
    private static func sendAgain(_ sample: Sample, in workspace: Workspace) async throws -> RunRecord.Repeats {
        let identity = try Access.bureau(for: sample.prefix(1).map(\.payment.id.instructing), workspace)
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
