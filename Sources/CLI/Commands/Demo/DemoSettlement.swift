import SuanpanAdmin
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanSettlement
import SuanpanSupervisor
import SuanpanText
import SuanpanWire
import SuanpanWorkspace

extension Demo {
    /// Cuts off the window with all payments of the demo, and settles it. Then compares the central bank's books with
    /// the ledger.
    func settle() async throws {
        display.begin(.settlement, "netting the window; the central bank moves the money")
        let operatorClient = try workspace.admin.asOperator()
        defer { operatorClient.close() }
        let window = try await operatorClient.windows().open
        _ = try await operatorClient.windows(.cutOff(window.next))
        var last: Settlement?
        _ = try await Settler(workspace.admin).run(follows: false) { settlement, _ in last = settlement }
        guard let settlement = last else {
            throw Failure(.experiment, "another command has settled window \(window)")
        }
        // The generated participants have one currency.
        let positions = settlement.positions
        let gross = Money(settlement.sums.first?.debits ?? 0, currency: Population.currency)
        let net = Money(positions.reduce(0) { $0 + $1.net }, currency: Population.currency)
        try await compare(positions)
        display.end(.settlement, ["\(gross) in \(positions.count.grouped) net positions; their sum is \(net)"])
    }

    /// Waits until the ledger has the same money as the central bank, for the participants with the largest positions.
    private func compare(_ positions: [NetPosition]) async throws {
        let client = try workspace.admin.asRegulator()
        defer { client.close() }
        let accounts = try workspace.centralBank().accounts
        let largest = positions.sorted { $0.net.magnitude > $1.net.magnitude }.prefix(20)
        for position in largest {
            let money = accounts.first { $0.participant == position.participant }?.balance ?? 0
            // A shard applies the settlement a moment later.
            let isSame = try await waitUntil(every: .milliseconds(5), for: .seconds(5)) {
                let ledger = try await client.position(of: position.participant)
                return ledger.prefunded + ledger.settled == money
            }
            guard isSame else {
                let balance = Money(money, currency: Population.currency)
                throw Failure(
                    .experiment,
                    "participant \(position.participant) has \(balance) at the central bank, but not in the ledger")
            }
        }
    }
}
