import Foundation
import SuanpanClearingModel
import SuanpanGatewayModel
import SuanpanToolTestKit
import Testing

/// Rounds of concurrent requests to two gateways, before and after midnight. Each round has a fault, and ends with a
/// comparison of the ledger, the store, and all that callers were told.
///
/// The seed chooses requests and faults, but not how the threads interleave. Every history has every fault.
final class History {
    enum Format: CaseIterable { case json, csv, pacs008 }

    /// One try of a customer's order. The same order may be sent again with another day.
    struct Order: Hashable {
        let format: Format
        let number: Int
        let payer, payee, amount: Int
        var day: BusinessDay
        /// Each order has its own, even if it takes the id of another order.
        var account: String

        var reference: String { format == .pacs008 ? XMLBank.uetr(number) : "order-\(number)" }
        var id: String { "\(payer)-\(payer)-\(day.compactText)-\(reference)" }
        var transaction: TransactionID { PaymentID(id)!.transaction }
        var decimal: String { "\(amount / 100).\(amount / 10 % 10)\(amount % 10)" }
        var isAuthorised: Bool { format == .pacs008 || format == .json && (payee != 3002 || number % 2 == 0) }
        var json: String {
            GatewayCaller.order(amount, to: payee, account: account, isAuthorised ? #""authorisedBy":"creditor","# : "")
        }
    }

    /// What a caller was told of an order.
    enum Verdict: Hashable {
        case accepted
        /// With the outcome, if the format has it.
        case rejected(String?)
        /// Another order has the id.
        case conflict
    }

    private enum Fault: CaseIterable {
        case none, lostClusterReplies, lostResponses, failingMessages, failingBindings, restart
    }

    private static let payers = [3001, 21]
    /// This payee responds by itself. The gateways stand in for the other one, 3002.
    static let bank = 20
    /// A member of the gateways that is no party to the orders of the others.
    static let stranger = 18

    let network: TestNetwork
    private(set) var orders: [Order] = []
    /// What the stranger has sent in the names of others.
    private(set) var forgeries: [Order] = []
    var verdicts: [Order: Set<Verdict>] = [:]
    /// The orders of this round.
    var touched: [Order] = []

    private var random: SeededRandom
    private var day: BusinessDay
    private var lastNumber = 0
    private var open: [(request: GatewayCaller.Pending, read: (GatewayCaller.Reply) throws -> Void)] = []

    /// - Parameter network: its clock is at most five minutes before midnight.
    init(_ network: TestNetwork, seed: UInt64) {
        self.network = network
        random = SeededRandom(seed: seed)
        day = network.firstDay
    }

    func run() throws {
        try payInEachFormat()
        for fault in Fault.allCases.shuffled(using: &random) { try round(fault) }
        try loseAMessage()
        try crossMidnight()
        try payInEachFormat()
        for fault in Fault.allCases.shuffled(using: &random) { try round(fault) }
        // The first day closes, and the open requests time out.
        try network.advance(minutes: 125)
        try round(pick(Fault.allCases))
        try checkTheEnd()
    }

    // MARK: - Steps

    private func round(_ fault: Fault) throws {
        let (order, gateway) = (newOrder(.json, to: 3002), pick([1, 2]))
        func traffic(meanwhile: () -> Void = {}) throws {
            // Requests of one sender that arrive together may share a commit and a submission.
            for _ in 1...3 { try send([newOrder(.json, from: order.payer)], at: gateway) }
            try send([order], at: gateway)
            for _ in 1...6 { try sendAnything() }
            try intrude()
            usleep(pick([0, 1_000, 5_000, 20_000]))
            meanwhile()
            try collect()
        }
        switch fault {
        case .none: try traffic()
        case .lostClusterReplies:
            try network.withBridge { [count = pick([1, 3, 6])] in $0.repliesToLose = count }
            try traffic()
        case .lostResponses:
            try traffic { for (request, _) in open where pick([true, false]) { request.task.cancel() } }
        case .failingMessages: try network.store.failingWrites(to: .messages) { try traffic() }
        case .failingBindings: try network.store.failingWrites(to: .bindings) { try traffic() }
        case .restart: try traffic { network.stop(gateway: gateway) }
        }
        // After any fault, a retry comes to an end. Then each gateway gets another order under its id.
        try finish(order, at: gateway)
        for number in 1...2 { try send([rival(of: order)], at: number) }
        try collect()
        try check()
    }

    /// So no history passes because nothing is paid, and the store has the files of the day.
    private func payInEachFormat() throws {
        for format in Format.allCases {
            let order = newOrder(format, to: 3002, isCovered: true)
            try finish(order, at: pick([1, 2]))
            try #require(verdicts[order] == [.accepted], "\(order)")
        }
    }

    /// A retry stores a lost message again, even at a gateway that remembers it.
    private func loseAMessage() throws {
        let (order, gateway) = (newOrder(.json, to: 3002, isCovered: true), pick([1, 2]))
        try finish(order, at: gateway)
        try check()
        try #require(try network.store.loseMessages(with: order.account) > 0)
        try finish(order, at: gateway)
        try check()
    }

    /// A transfer waits for its creditor at midnight. Its sender repeats it with the new date, and the creditor
    /// approves whatever it gets.
    private func crossMidnight() throws {
        let first = newOrder(.pacs008, to: Self.bank, isCovered: true)
        try eventually("the reservation") {
            try send([first], at: 1)
            try collect()
            return try status(of: [first])[first.transaction] != nil
        }
        try network.advance(minutes: 5)
        day = day.next
        for number in 1...2 { try send([redated(first)], at: number) }
        try collect()
        try respond(to: [first, redated(first)], approves: true)
        try collect()
        try check()
    }

    private func finish(_ order: Order, at gateway: Int) throws {
        let earlier = verdicts.removeValue(forKey: order) ?? []
        try eventually("an outcome of \(order)") {
            try send([order], at: gateway)
            try collect()
            return verdicts[order] != nil
        }
        verdicts[order]?.formUnion(earlier)
    }

    // MARK: - Orders

    private func pick<Element>(_ choices: [Element]) -> Element { choices.randomElement(using: &random)! }

    private func newOrder(_ format: Format, from payer: Int? = nil, to payee: Int? = nil, isCovered: Bool = false)
        -> Order
    {
        lastNumber += 1
        let excess = isCovered ? 0 : pick([0, 0, 0, Int(TestNetwork.netDebitCap)])
        return Order(
            format: format, number: lastNumber, payer: payer ?? pick(Self.payers),
            payee: payee ?? pick([3002, 3002, Self.bank]), amount: excess + 100 + lastNumber, day: day,
            account: "ACCOUNT\(lastNumber)X")
    }

    private func rival(of order: Order) -> Order {
        var rival = order
        lastNumber += 1
        rival.account = "RIVAL\(lastNumber)X"
        return rival
    }

    /// In JSON, the sender chooses the id, so another date would be another order.
    private func redated(_ order: Order) -> Order {
        var order = order
        if order.format != .json { order.day = day }
        return order
    }

    // MARK: - Requests

    private func sendAnything() throws {
        let old = pick(pick([orders, orders.suffix(10)]))
        let gateway = pick([1, 2])
        switch random.below(6) {
        case 0: try send([old], at: gateway)
        case 1: try send([rival(of: old)], at: gateway)
        case 2:
            let requests = orders.filter { $0.payee == Self.bank && $0.isAuthorised }.suffix(10)
            try respond(to: requests.shuffled(using: &random).suffix(4), approves: pick([true, true, false]))
        case 3:
            let new = (0...random.below(3)).map { _ in newOrder(old.format, from: old.payer) }
            try send((new + [redated(old)]).shuffled(using: &random), at: gateway)
        default:
            // Both gateways get the same orders at once, perhaps with different dates.
            let (format, payer) = (pick(Format.allCases), pick(Self.payers))
            var new = (0...random.below(3)).map { _ in newOrder(format, from: payer) }
            if pick([true, false]) { for at in new.indices { new[at].day = network.firstDay } }
            try send(new, at: gateway)
            try send(new.map(redated), at: 3 - gateway)
        }
    }

    /// Sends orders of one payer and one format.
    private func send(_ sent: [Order], at gateway: Int) throws {
        orders += sent.filter { !orders.contains($0) }
        touched += sent
        let caller = try network.gateway(as: sent[0].payer, number: gateway)
        if sent[0].format == .json, sent.count > 1 || random.below(4) == 0 {
            let body = Bulk.payments(sent.map { ($0.id, $0.json) })
            let request = caller.start(.POST, "/v1/payments?wait=\(wait(for: sent))", body)
            return open.append((request, { try self.read(bulk: $0, about: sent, self.read(json:about:)) }))
        }
        open.append((start(sent, by: caller), { try self.read($0, about: sent) }))
    }

    /// The bank may respond only in a later round.
    private func wait(for sent: [Order]) -> Int { sent.contains { $0.payee == Self.bank } ? 0 : pick([0, 1, 1]) }

    private func start(_ sent: [Order], by caller: GatewayCaller) -> GatewayCaller.Pending {
        let (first, wait) = (sent[0], wait(for: sent))
        switch first.format {
        case .json: return caller.start(.PUT, "/v1/payments/\(first.id)?wait=\(wait)", first.json)
        case .csv:
            let rows = sent.map { "\($0.day.compactText),\($0.reference),\($0.payee),\($0.account),A,\($0.decimal)\n" }
            let file = "date,reference,creditor,account,name,amountDecimal\n" + rows.joined()
            return caller.start(.POST, "/v1/batches?wait=\(wait)&participant=\(first.payer)", file)
        case .pacs008:
            let bank = XMLBank(caller: GatewayCaller(gateway: caller.gateway, participant: first.payer, day: first.day))
            let transfers = sent.map {
                bank.transfer("T\($0.number)", uetr: $0.number, $0.decimal, to: $0.payee)
                    .replacing("62220001", with: $0.account)
            }
            return caller.start(.POST, "/v1/iso20022?wait=\(wait)", bank.pacs008(transfers))
        }
    }

    private func respond(to requests: [Order], approves: Bool) throws {
        touched += requests
        let bank = try network.gateway(as: Self.bank, number: pick([1, 2]))
        let body = #"{"approved": \#(approves)}"#
        if !requests.isEmpty, pick([true, false]) {
            let request = bank.start(.POST, "/v1/authorisations", Bulk.responses(requests.map { ($0.id, body) }))
            return open.append((request, { try self.read(bulk: $0, about: requests, self.read(response:about:)) }))
        }
        for order in requests {
            let request = bank.start(.PUT, "/v1/payments/\(order.id)/authorisation", body)
            open.append((request, { try self.read(response: $0, about: order) }))
        }
    }

    /// The stranger tries to pay, to read, to decline and to cancel. Nobody else declines with `accountBlocked`.
    private func intrude() throws {
        let stranger = try network.gateway(as: Self.stranger, number: pick([1, 2]))
        let (forged, known) = (newOrder(pick(Format.allCases)), pick(orders))
        let asked = pick(orders.filter { $0.payee == Self.bank }.suffix(6) + [known])
        let decline = #"{"approved": false, "reason": "accountBlocked"}"#
        forgeries.append(forged)
        let requests = [
            start([forged], by: stranger), start([known], by: stranger),
            stranger.start(.GET, "/v1/payments/\(known.id)"),
            stranger.start(.PUT, "/v1/payments/\(asked.id)/authorisation", decline),
            stranger.start(.PUT, "/v1/payments/\(asked.id)/cancellation"),
        ]
        for request in requests { open.append((request, requireRefusal)) }

        // The first item of each bulk request is the stranger's own business.
        let (own, hidden) = (stranger.id("own-\(forged.number)"), newOrder(.json))
        forgeries.append(hidden)
        let ownOrder = GatewayCaller.order(1, to: 4100, #""authorisedBy": "debtor","#)
        for (path, body) in [
            ("payments", Bulk.payments([(own, ownOrder), (hidden.id, hidden.json), (known.id, known.json)])),
            ("authorisations", Bulk.responses([(own, decline), (asked.id, decline)])),
        ] {
            let request = stranger.start(.POST, "/v1/\(path)?wait=0", body)
            open.append((request, { if $0.status != 503 { try $0.items().dropFirst().forEach(self.requireRefusal) } }))
        }
    }

    /// Waits for the open requests. A caller that has hung up learns nothing.
    private func collect() throws {
        for (request, read) in exchange(&open, with: []) {
            let reply = try request.reply()
            if !request.task.isCancelled { try read(reply) }
        }
    }
}
