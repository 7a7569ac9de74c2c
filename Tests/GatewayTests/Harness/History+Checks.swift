import SuanpanClearingModel
import SuanpanClient
import SuanpanDigests
import SuanpanGatewayModel
import Testing

extension History {
    typealias Reply = GatewayCaller.Reply

    // MARK: - What callers are told

    func read(_ reply: Reply, about sent: [Order]) throws {
        if sent[0].format == .json { return try read(json: reply, about: sent[0]) }
        // A file is refused as a whole if a row may have been paid, contradicts a payment, or has a closed day.
        if [429, 503].contains(reply.status) || sent[0].format == .csv && [409, 422].contains(reply.status) { return }
        try #require([200, 202].contains(reply.status), "\(reply)")
        if sent[0].format == .csv {
            // A row ends with id, status, outcome, reason and window.
            let rows = reply.body.split(whereSeparator: \.isNewline).dropFirst().map {
                $0.split(separator: ",", omittingEmptySubsequences: false).suffix(5).map(String.init)
            }
            try #require(rows.map { $0[0] } == sent.map(\.id), "\(reply)")
            for (order, row) in zip(sent, rows) { note(row[1], outcome: row[2], of: order) }
        } else {
            try #require(XMLBank.texts(in: reply.body, at: "OrgnlUETR") == sent.map(\.reference), "\(reply)")
            for (order, code) in zip(sent, XMLBank.texts(in: reply.body, at: "TxSts")) {
                note(["ACSP": "accepted", "RJCT": "rejected"][code], outcome: nil, of: order)
            }
        }
    }

    func read(json reply: Reply, about order: Order) throws {
        if [429, 503].contains(reply.status) { return }
        if reply.summary == "409 idConflict" { return verdicts[order, default: []].formUnion([.conflict]) }
        try #require([200, 202].contains(reply.status) && order.isShown(in: reply.json), "\(order): \(reply)")
        note(reply["status"], outcome: reply["outcome"], of: order)
    }

    /// The bank responds to an id, whichever order has it. It may not have been asked.
    func read(response reply: Reply, about order: Order) throws {
        if [404, 429, 503].contains(reply.status) { return }
        let shown = orders.first { $0.id == order.id && $0.isShown(in: reply.json) }
        try read(json: reply, about: #require(shown, "\(order): \(reply)"))
    }

    func read(bulk reply: Reply, about sent: [Order], _ read: (Reply, Order) throws -> Void) throws {
        if [429, 503].contains(reply.status) { return }
        try #require(reply.itemIDs == sent.map(\.id), "\(reply)")
        for (item, order) in try zip(reply.items(), sent) { try read(item, order) }
    }

    func requireRefusal(_ reply: Reply) throws {
        try #require([403, 404, 503].contains(reply.status), "the stranger got \(reply)")
    }

    private func note(_ status: String?, outcome: String?, of order: Order) {
        if status == "accepted" { verdicts[order, default: []].insert(.accepted) }
        if status == "rejected" { verdicts[order, default: []].insert(.rejected(outcome)) }
    }

    // MARK: - Invariants

    /// What the ledger has under the ids of these orders.
    func status(of orders: [Order]) throws -> [TransactionID: PaymentStatus] {
        try blocking { [ledger = network.ledger] in
            var found: [TransactionID: PaymentStatus] = [:]
            for id in Set(orders.map(\.transaction)) { found[id] = try await ledger.payment(id) }
            return found
        }
    }

    /// Checks the orders of this round, and returns those that are paid.
    @discardableResult
    func check() throws -> [Order] {
        let numbers = Set(exchange(&touched, with: []).map(\.number))
        let orders = orders.filter { numbers.contains($0.number) }
        let (ledger, stored) = try (status(of: orders), network.store.digests())
        var paid: [Order] = []
        for order in orders {
            let (record, outcome) = (
                ledger[order.transaction]?.instruction, ledger[order.transaction]?.decision.outcome
            )
            let token = network.key.token(of: order.account, at: ParticipantID(UInt32(order.payee)))
            let isOwn = record?.creditorAccount == token
            let isPaid = isOwn && outcome == .accepted
            if isPaid { paid.append(order) }
            let isStored = record?.messageDigest.map(stored.contains) == true
            try #require(!isOwn || isStored, "the ledger has \(order), but the store lacks its message")
            try #require(outcome != .accountBlocked, "the stranger has declined \(order)")
            for verdict in verdicts[order] ?? [] {
                let isTrue =
                    switch verdict {
                    case .accepted: isPaid
                    // The ledger keeps no trace of a record that comes after its day.
                    case .rejected(nil), .rejected("dayClosed"): !isPaid && !(isOwn && outcome == .reserved)
                    case .rejected(let name): isOwn && outcome?.name == name
                    case .conflict: record != nil && !isOwn
                    }
                try #require(isTrue, "\(order) was \(verdict), but the ledger has \(outcome?.name ?? "nothing")")
            }
        }
        // A UETR is paid once. In a file, the same reference with another account is another order.
        for tries in Dictionary(grouping: paid, by: { $0.format == .csv ? $0.account : $0.reference }).values {
            try #require(tries.count == 1, "an order is paid twice")
        }
        for order in paid {
            for number in 1...2 {
                let reply = try get("/v1/payments/\(order.id)", as: order.payee, at: number)
                try #require(reply.result == "accepted" && order.isShown(in: reply.json), "\(order): \(reply)")
            }
        }
        return paid
    }

    /// Cancels what is still open, without a gateway, which might mend something. Then checks all orders, the payers'
    /// positions, and the payees' events at both gateways and at a new one.
    func checkTheEnd() throws {
        let client = try network.connect(as: TestNetwork.members)
        defer { client.close() }
        try blocking { [ids = Set(orders.map(\.transaction))] in for id in ids { _ = try await client.void(id) } }
        touched = orders
        let paid = try check()
        try #require(try status(of: forgeries).isEmpty, "the stranger's orders have reached the ledger")
        for (payer, own) in Dictionary(grouping: paid, by: \.payer) {
            try #require(try network.debits(of: UInt32(payer)) == own.reduce(0) { $0 + $1.amount })
        }
        for (payee, own) in Dictionary(grouping: paid, by: \.payee) {
            for number in 1...3 { try checkCredits(own, of: payee, at: number) }
        }
        #expect(try network.withBridge { $0.lostReplies } > 0)
    }

    private func checkCredits(_ paid: [Order], of payee: Int, at gateway: Int) throws {
        var credits: [GatewayCaller.Object] = []
        var after = ""
        try eventually("\(paid.count) credits of \(payee) at gateway \(gateway)") {
            let page = try get("/v1/events?wait=1" + after, as: payee, at: gateway)
            let events = try #require(page.json["events"] as? [GatewayCaller.Object], "\(page)")
            credits += events.filter { $0["type"] as? String == "credit" }.compactMap {
                $0["payment"] as? [String: Any]
            }
            after = "&after=\(page["next"] ?? "")"
            return credits.count >= paid.count
        }
        try #require(credits.count == paid.count)
        for order in paid {
            let isCredited = credits.contains(where: order.isShown)
            try #require(isCredited, "gateway \(gateway) has no credit with the account of \(order)")
        }
    }

    private func get(_ path: String, as participant: Int, at gateway: Int) throws -> Reply {
        var reply = Reply(status: 0, body: "")
        try eventually("a response to \(path)") {
            reply = try network.gateway(as: participant, number: gateway).get(path)
            return reply.status != 503
        }
        return reply
    }
}

extension History.Order {
    fileprivate func isShown(in payment: GatewayCaller.Object) -> Bool {
        (payment["creditor"] as? GatewayCaller.Object)?["account"] as? String == account
            && payment["id"] as? String == id && payment["amount"] as? String == "\(amount)"
    }
}
