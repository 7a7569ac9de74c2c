import DequeModule

/// The issuer behind a simulated card network. It knows every token, and bills in euros. It is sans-IO.
package struct SimulatedIssuer: Sendable {
    /// The issuer declines a payment above this amount, in minor units, for insufficient funds.
    package static let largestPayment: UInt64 = 1_000_000
    /// Field 10: the first digit says how many of the others are decimals. So CNY 1.00 costs EUR 0.131.
    private static let rate = "71310000"
    private static let memory = 100_000

    /// What each of the latest requests has moved, by the id in field 48. A refund is negative, and a reversal makes 0.
    package private(set) var bookings: [String: Int] = [:]
    private var order: Deque<String> = []

    package init() {}

    /// `nil` = the message needs no response.
    package mutating func respond(to message: CardMessage) -> CardMessage? {
        if message.kind == .network { return message.response(code: "00") }
        guard let id = message[.payment], let amount = message.number(.amount) else {
            return message.response(code: "30")
        }
        switch message.kind {
        case .request:
            // A known id is a duplicate: its reversal has overtaken the request, or a link has lost its file.
            guard bookings[id] == nil else { return message.response(code: "94") }
            guard amount <= Self.largestPayment else { return message.response(code: "51") }
            book(Int(amount), id)
            var approval = message.response(code: "00")
            approval?.set(.billingAmount, (amount * 131 + 999) / 1_000)
            approval?[.billingRate] = Self.rate
            approval?[.billingCurrency] = "978"
            approval?[.approvalCode] = message[.trace]
            return approval
        case .reversal: book(0, id)
        case .refund: book(-Int(amount), id)
        default: break
        }
        return message.response(code: "00")
    }

    private mutating func book(_ amount: Int, _ id: String) {
        if bookings.updateValue(amount, forKey: id) == nil { order.append(id) }
        if order.count > Self.memory { bookings[order.removeFirst()] = nil }
    }
}
