import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanHTTP
import SuanpanWorkspace

/// The load with which a plan measures a gateway. It records no outcomes.
extension GatewayLoad {
    /// A closed loop in which one bank pays another. Returns the number of accepted payments, when the gateway has
    /// stored their events.
    ///
    /// - Parameter items: the payments in each request.
    package func saturate(items: Int, seconds: Double) async throws -> Int {
        struct Page: Decodable { let events: [Event] }
        let end = ContinuousClock.now + .seconds(seconds)
        let accepted = try await withThrowingTaskGroup(of: Int.self) { group in
            // A caller may have only four bulk requests open.
            for _ in 0..<(items == 1 ? 64 : 3) {
                group.addTask {
                    var count = 0
                    repeat { count += try await self.pay(items: items).count } while .now < end
                    return count
                }
            }
            var sum = 0
            for try await count in group { sum += count }
            return sum
        }
        guard accepted > 0, let last = try await pay(items: 1).first else {
            throw Failure(.experiment, "the gateway accepts no payments")
        }
        // All events come from the payer's shard, in order.
        for bank in Self.banks.prefix(2) {
            let isStored = try await waitUntil(every: .milliseconds(20), for: .seconds(Run.timeout + seconds)) {
                let page: Page = try await reply(to: HTTPRequest(.GET, "/v1/events?last=1"), as: bank)
                return page.events.contains { $0.payment.id == last }
            }
            guard isStored else { throw Failure(.experiment, "the gateway does not store the events of bank \(bank)") }
        }
        return accepted + 1
    }

    /// Sends one request. Returns the ids of the accepted payments.
    private func pay(items: Int) async throws -> [String] {
        struct State: Decodable { let id, status: String }
        struct Item: Decodable { let payment: State? }
        struct Items: Decodable { let results: [Item] }
        let debtor = Self.banks[0]
        let customer = #""account":"\#(Self.personalData.account)100000","name":"\#(Self.personalData.name)""#
        let fields = #"""
            "amount":"100","currency":"CNY","text":"Invoice 100000","debtor":{\#(customer)},
            "creditor":{"participant":\#(Self.banks[1]),\#(customer)}
            """#
        let ids = (0..<items).map { _ in nextID(of: debtor) }
        let list = ids.map { #"{"id":"\#($0)",\#(fields)}"# }.joined(separator: ",")
        let request = HTTPRequest(
            items == 1 ? .PUT : .POST, "/v1/payments\(items == 1 ? "/\(ids[0])" : "")?wait=10",
            headers: ["Content-Type": "application/json"],
            body: items == 1 ? "{\(fields)}" : #"{"payments":[\#(list)]}"#)
        let payments: [State] =
            if items == 1 {
                [try await reply(to: request, as: debtor)]
            } else {
                try await (reply(to: request, as: debtor) as Items).results.compactMap(\.payment)
            }
        return payments.filter { $0.status == "accepted" }.map(\.id)
    }

    private func reply<Reply: Decodable>(to request: HTTPRequest, as bank: ParticipantID) async throws -> Reply {
        if let reply: Reply = try await call(request, as: bank, at: 0) { return reply }
        throw Failure(.experiment, observed.errors.last ?? "the gateway does not respond")
    }
}
