import ClearingModel
import CommandSupport
import LocalCluster
import Participants
import Settlement
import SuanpanClient
import Text
import Wire

/// Cuts off the window with all payments of the demo, and settles it. Then compares the central bank's books with the
/// ledger.
struct DemoSettlement {
    let cluster: ScratchCluster

    func run() throws {
        let operatorClient = try Access.asOperator(cluster.workspace)
        defer { operatorClient.close() }
        let began = Deadline.now()
        let window = try operatorClient.windows().windows.open
        _ = try operatorClient.windows(.cutOff(window.next))
        let settlement = try settle()
        let milliseconds = (Deadline.now() - began) / 1_000_000
        // The generated participants have one currency.
        let sum = settlement.sums.first ?? SettlementRow(participant: .none, currency: Population.currency)
        let positions = settlement.positions
        let net = Money(positions.reduce(0) { $0 + $1.net }, currency: sum.currency)
        let (gross, due) = (Money(sum.debits, currency: sum.currency), Money(sum.due, currency: sum.currency))
        Terminal.out(
            "\nSettlement: window \(window) was cut off on all "
                + "\(cluster.topology.shardCount) shards, and settled in \(milliseconds) ms.")
        Terminal.out("  gross         \(sum.debitCount.grouped) payments, \(gross)")
        Terminal.out("  netting       \(positions.count.grouped) multilateral net positions sum to \(net)")
        Terminal.out("  central bank  collected \(due) from the net debtors")
        let count = try compare(positions)
        Terminal.out("  reconciled    central bank and ledger agree on the \(count) largest positions")
    }

    private func settle() throws -> Settlement {
        let settler = try Settler(cluster.workspace)
        defer { settler.close() }
        let settled = try Deadline(seconds: 30).await(every: 5) { () -> Settlement? in
            if Interrupts.count > 0 { throw LaunchError.interrupted }
            if case .settled(let settlement, _) = try settler.step() { return settlement }
            return nil
        }
        guard let settled else { throw LaunchError.failed("the window was not settled within 30 s") }
        return settled
    }

    /// Waits until the ledger has the same money as the central bank, for the participants with the largest positions.
    /// Returns their number.
    private func compare(_ positions: [NetPosition]) throws -> Int {
        let client = try Access.asRegulator(cluster.workspace)
        defer { client.close() }
        let accounts = try cluster.workspace.centralBank().accounts
        let largest = positions.sorted { $0.net.magnitude > $1.net.magnitude }.prefix(20)
        for position in largest {
            let money = accounts.first { $0.participant == position.participant.rawValue }?.money ?? 0
            // A shard applies the settlement a moment later.
            let isSame = try Deadline(seconds: 5).await(every: 5) { () -> Bool? in
                let ledger = try client.position(of: position.participant)
                return ledger.prefunded + ledger.settled == money ? true : nil
            }
            guard isSame != nil else {
                let balance = Money(money, currency: Population.currency)
                throw LaunchError.failed(
                    "participant \(position.participant) has \(balance) at the central bank, but not in the ledger")
            }
        }
        return largest.count
    }
}
