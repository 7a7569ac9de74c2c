import SuanpanText

/// What all gateways of a cluster do wrong towards their callers.
package struct GatewayFault: Codable, Hashable, Sendable {
    package enum Effect: Codable, Hashable, Sendable {
        /// The connection closes in place of the response to a payment.
        case loseResponse
        /// The response to a payment waits this long.
        case delayResponse(milliseconds: UInt32)
        /// An event comes twice.
        case repeatEvents
        /// A request gets this HTTP status, and has no effect.
        case refuseRequest(status: Int)
    }

    package static let counts = 1...1_000_000
    package static let refusals = [429, 503]

    package let effect: Effect
    /// The fault ends after so many responses or events; `nil` = it hits all of them while it lasts.
    package let count: Int?

    package init(_ effect: Effect, count: Int?) {
        self.effect = effect
        self.count = count
    }

    var kind: Fault.Kind {
        switch effect {
        case .loseResponse: .loseResponse
        case .delayResponse: .delayResponse
        case .repeatEvents: .repeatEvents
        case .refuseRequest: .refuseRequest
        }
    }

    /// How long a response waits, in seconds; 0 for the other effects.
    package var delay: Double {
        if case .delayResponse(let milliseconds) = effect { Double(milliseconds) / 1_000 } else { 0 }
    }

    /// `2 lost responses`, or without a number `lost responses`.
    package func text(count: Int?) -> String {
        let noun =
            switch effect {
            case .loseResponse: "lost response"
            case .delayResponse: "late response"
            case .repeatEvents: "repeated event"
            case .refuseRequest(let status): "HTTP \(status) response"
            }
        return count?.counted(noun) ?? "\(noun)s"
    }
}
