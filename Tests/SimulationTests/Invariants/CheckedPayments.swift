import SuanpanClearingModel
import SuanpanEngineTestKit
import SuanpanLedger
import SuanpanLogStore
import SuanpanLogTestKit
import SuanpanSimulation
import SuanpanTestKit

extension MemoryDisk: DiskView {
    package var isHarmed: Bool { false }
}

/// Tells a checker every turn, write and end of the engines in a cluster.
final class Witness {
    let checker: Checker
    /// Nodes whose syncs the checker is not told of.
    var untoldSyncs: Set<NodeID> = []

    init(_ checker: Checker) { self.checker = checker }

    func saw(_ event: EngineCluster.Event, at now: MonotonicTime) {
        checker.now = now
        switch event {
        case .started(let machine): checker.started(machine.replica, engine: machine.engine!, disk: machine.disk)
        case .ended(let machine, let powerLost):
            checker.stopped(machine.node)
            if powerLost { checker.powerLost(machine.node) }
        case .turned(let machine): checker.turned(machine.node, engine: machine.engine!)
        case .performed(let operation, let machine): performed(operation, machine.node)
        case .ran: checker.interval()
        }
    }

    private func performed(_ operation: DiskOperation.Kind, _ node: NodeID) {
        switch operation {
        case .write(let name, let offset, let slabs): checker.wrote(node, file: name, offset: offset, slabs: slabs)
        case .sync(let name): if !untoldSyncs.contains(node) { checker.synced(node, file: name) }
        case .rename(_, let to): checker.renamed(node, to: to)
        case .syncDirectory: checker.directorySynced(node)
        default: break
        }
    }
}

extension EngineCluster {
    /// A cluster that the witness sees from the start.
    static func checked(
        shards: Int = 2, seed: UInt64 = 1, options: LedgerOptions = LedgerOptions()
    ) -> (EngineCluster, Witness) {
        let topology = ClusterTopology.sample(shards: shards, seed: seed)
        let witness = Witness(Checker(topology: topology, fingerprintMask: options.fingerprintMask))
        let cluster = EngineCluster(topology, seed: seed, configure: { $0.ledgerOptions = options }) {
            witness.saw($0, at: $1)
        }
        return (cluster, witness)
    }
}

/// Payments through a checked cluster: every send and every answer goes to the checker.
final class CheckedPayments {
    let scenario: Scenario
    let witness: Witness
    /// The checker is told nothing of what clients do.
    var isSilent = false
    /// Turns that were shown otherwise than they were.
    var shown: UInt64 = 0

    init(
        shards: Int = 2, netDebitCap: UInt64 = 1_000_000, seed: UInt64 = 1, options: LedgerOptions = LedgerOptions()
    ) throws {
        let (cluster, witness) = EngineCluster.checked(shards: shards, seed: seed, options: options)
        self.witness = witness
        scenario = try Scenario(cluster, netDebitCap: netDebitCap)
    }

    var cluster: EngineCluster { scenario.cluster }
    var checker: Checker { witness.checker }
    var participants: [ParticipantID] { scenario.participants }

    func payment(_ number: UInt64, from debtor: Int, to creditor: Int, amount: UInt64 = 100) -> Instruction {
        scenario.payment(number, from: debtor, to: creditor, amount: amount)
    }

    /// Sends until there is an answer.
    @discardableResult
    func decide(_ instruction: Instruction) -> Decision? {
        if !isSilent { checker.sent(instruction) }
        guard let answer = scenario.decide(instruction, atMost: 50_000) else { return nil }
        if !isSilent { checker.decided(instruction, answer) }
        return answer
    }

    @discardableResult
    func query(_ id: TransactionID) -> Decision? {
        let sentAt = cluster.now
        guard let answer = scenario.query(id) else { return nil }
        checker.queried(id, answer, sentAt: sentAt)
        return answer
    }
}
