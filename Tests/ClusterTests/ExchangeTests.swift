import Foundation
import SuanpanClearingModel
import SuanpanClient
import Testing

/// The wallet 3003 pays euros to the FX provider's 3004, and its 3005 pays yuan to participant 2.
extension RealProcesses {
    @Test func theFXProviderIsKilledUnderExchangesAndRefunds() async throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 2, banksAuthorise: true, gateways: 2, "--replicas", "1")
        defer { cluster.end() }
        try cluster.addToGateway(2, standsIn: true)
        _ = try cluster.provider()
        let wallet = try await cluster.wallet()
        defer { wallet.close() }
        #expect(try await wallet.exchange(price: 999).outcome == .agreementMissing)

        // Each round pays twice, and refunds CNY 20.00 of two earlier payments. Its kill comes a little later.
        var legs: [String] = []
        for round in 0..<5 {
            let provider = try cluster.provider()
            let commands = legs.suffix(2).map { ["payment", "refund", $0, "--amount", "20.00"] }
            let refunds = try commands.map { try cluster.start($0) }
            for refund in refunds {
                try eventually("the refund is on its way") { refund.error.contains("refunding") || !refund.isRunning }
            }
            let payers = (0..<2).map { _ in Task { try await wallet.exchange() } }
            try await Task.sleep(for: .milliseconds(round * round * 2))
            kill(provider.pid, SIGKILL)
            for (command, child) in zip(commands, refunds) {
                let end = try child.wait()
                if end.code == 0 { continue }
                // The command has called the gateway that was killed.
                try #require(end.code == 2 && !end.error.contains("nothing was refunded"), "\(end)")
                let id = String(try #require(end.error.firstMatch(of: /(\S+)  refunding/)).1)
                try eventually("the refund's retry") { try cluster.run(command + ["--id", id]).code == 0 }
            }
            for payer in payers {
                let (outcome, leg) = try await payer.value
                try #require(outcome == .accepted)
                try eventually("the destination leg") { try cluster.run("payment", "\(leg)").code == 0 }
                legs.append("\(leg)")
            }
            try eventually("another provider") { try cluster.provider().pid != provider.pid }
        }
        // EUR 10.00 − ⌈10.00 × 57.50 ÷ 77.50⌉ = EUR 2.58
        try eventually("the wallet has its refunds") { try cluster.position(of: 3003) == (10_000, 8 * 258) }
        try eventually("participant 2 has its payments") { try cluster.position(of: 2) == (8 * 2_000, 77_500) }
        #expect(try cluster.exchanges() == Array(repeating: "done", count: 10) + ["failed"])

        // A debt is visible until it is paid. The rest of a payment brings the rest of its price.
        try cluster.mustRun(["participants", "set", "3003", "--status", "suspended"])
        try cluster.mustRun(["payment", "refund", legs[0], "--amount", "57.50"])
        let owed = #"suanpan_gateway_provider_owed_minor_units{currency="EUR"} 742"#
        try eventually("the metric of the debt") { try cluster.provider().metrics.contains(owed) }
        let (list, debt) = (try cluster.run("exchange", "list"), "participant 3004 owes EUR 7.42 to participant 3003")
        #expect(list.code == 1 && list.out.contains(debt), "\(list)")
        #expect(list.out.split(separator: "\n").allSatisfy { $0.count <= 80 }, "\(list)")
        try eventually("an audit with the debt") { try cluster.expectValidAudit().contains(debt) }
        let id = String(try #require(list.out.firstMatch(of: /owed +source +(\S+)/)).1)
        try cluster.mustRun(["participants", "set", "3003", "--status", "active"])
        // The provider would try again by itself, within a minute.
        try eventually("no refund is on its way") { try cluster.run("exchange", "resolve", "refund", id).code == 0 }
        try eventually("the debt is paid") { try cluster.position(of: 3003) == (10_000, 7 * 258 + 1_000) }

        // Without its file no provider runs, and nobody pays.
        let file = "\(cluster.path)/gateway/exchanges.sqlite"
        try FileManager.default.moveItem(atPath: file, toPath: file + ".lost")
        for number in 1...2 {
            try eventually("the error") { cluster.text("logs/gateway-\(number).log").contains("sqlite is missing") }
        }
        #expect(try await wallet.exchange(timeout: .seconds(1)).outcome == .creditorTimeout)
        #expect(try cluster.run("exchange", "list").error.contains("is no cache"))

        // A new file learns what the cluster still keeps, and pays nothing twice.
        for ending in ["-wal", "-shm"] { try? FileManager.default.removeItem(atPath: file + ending) }
        try Data().write(to: URL(filePath: file))
        let states = Array(repeating: "done", count: 9) + Array(repeating: "failed", count: 3)
        try eventually("the exchanges again") { try cluster.exchanges() == states }
        #expect(try cluster.position(of: 3003) == (10_000, 7 * 258 + 1_000))

        // Each currency is settled by itself.
        try cluster.mustRun(["window", "cut-off"])
        let settled = try cluster.mustRun(["settle", "--json"])
        #expect(settled.out.contains(#"[{"currency":156,"due":55750},{"currency":978,"due":7194}]"#), "\(settled)")
        #expect(try !cluster.expectValidAudit().contains(" owes "))
    }
}

extension LocalCluster {
    /// The wallet needs no gateway this way, because the test kills them.
    func wallet() async throws -> SuanpanClient {
        let files = "\(path)/certificates"
        return try await SuanpanClient.connect(
            to: [node(1).address], authority: "\(files)/ca.pem", certificate: "\(files)/participant-3003.pem",
            key: "\(files)/participant-3003.key")
    }

    /// Waits until exactly one gateway runs the provider.
    func provider() throws -> (pid: Int32, metrics: String) {
        var running: [(Int32, String)] = []
        try eventually("one provider") {
            running = try (status().gateways ?? []).compactMap { gateway in
                let page = try launch(["curl", "--silent", "--noproxy", "*", gateway.admin + "/metrics"]).wait().out
                return page.contains("\nsuanpan_gateway_provider_running 1") ? gateway.pid.map { ($0, page) } : nil
            }
            return running.count == 1
        }
        return running[0]
    }

    /// The states of all exchanges, sorted.
    func exchanges() throws -> [String] {
        try run("exchange", "list", "--json").out.matches(of: /"state":"(\w+)"/).map { String($0.1) }.sorted()
    }
}

extension SuanpanClient {
    /// CNY 77.50 cost EUR 10.00. Returns the outcome of the source leg, and the id of the destination leg.
    func exchange(
        _ known: TransactionID? = nil, price: UInt64 = 1_000, timeout: Duration = .seconds(30)
    ) async throws -> (outcome: SuanpanClearingModel.Outcome?, leg: TransactionID) {
        let new = try await newID(debtor: ParticipantID(3003), instructing: ParticipantID(3003))
        let id = known ?? new
        let order = ExchangeOrder(amount: 7_750, payee: ParticipantID(2), provider: ParticipantID(3005))
        _ = try await submit(
            .sourceLeg(id, paying: price, currency: 978, to: ParticipantID(3004), for: order, timeout: timeout))
        return (try await finalOutcome(of: id, within: .seconds(40)).outcome, id.destinationLeg(by: order.provider))
    }
}
