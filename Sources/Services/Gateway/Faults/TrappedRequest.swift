import SuanpanClearingModel
import SuanpanClient
import SuanpanFaults
import SuanpanGatewayModel
import SuanpanHTTP

/// A request of the program of a chaos run, while it is served. Only the actor `Traps` uses its variables.
final class TrappedRequest: @unchecked Sendable {
    /// What a program gets in place of the usual response.
    enum Effect: Equatable {
        /// One item has 202. `pending` is for a payment that a bank must authorise, and is `unknown` for any other.
        case unknown, pending
        /// One item has a problem with this HTTP status.
        case problem(Int)
        /// The whole request gets this HTTP status, and has no effect.
        case refusal(Int)
        /// A proxy's page with this HTTP status comes in place of the response.
        case proxy(Int)
        case lost(ResponseLoss)
        case late

        var hitsAllItems: Bool {
            switch self {
            case .unknown, .pending, .problem: false
            case .refusal, .proxy, .lost, .late: true
            }
        }

        /// Whether the program gets the true response, or a part of it.
        var needsResponse: Bool { if case .lost(let loss) = self { loss.showsPart } else { self == .late } }

        /// The result of the item that it hits; `nil` = the usual one.
        func result(unknown: PaymentView) -> PaymentResult? {
            switch self {
            case .pending where unknown.record.needsAuthorisation: .success(unknown.reserved)
            case .unknown, .pending, .proxy: .success(unknown)
            case .problem(let status), .refusal(let status): .failure(Problem(HTTPError.injected(status)))
            case .lost, .late: needsResponse ? nil : .success(unknown)
            }
        }
    }

    /// The owners of payments, answers and events find the request here, whatever its route and format.
    @TaskLocal static var current: TrappedRequest?

    let http: HTTPRequest
    let caller: Authority
    let gateway: Gateway
    let traps: Traps
    let isConnected: @Sendable () -> Bool
    var kind = ProgramRequest.Kind.other
    /// By the payment that each has hit. A poll's effect has `TransactionID.none`.
    var effects: [TransactionID: Effect] = [:]
    /// Whether it has set a trap for one of its items.
    var hasSetTrap = false
    /// The credits in the page of a poll for events.
    var credits: [Event] = []

    init(
        _ http: HTTPRequest, from caller: Authority, at gateway: Gateway, traps: Traps,
        isConnected: @escaping @Sendable () -> Bool
    ) {
        self.http = http
        self.caller = caller
        self.gateway = gateway
        self.traps = traps
        self.isConnected = isConnected
    }

    /// At most one effect hits the whole request.
    var effectOnAll: (key: TransactionID, value: Effect)? { effects.first { $0.value.hitsAllItems } }
}

extension PaymentView {
    fileprivate var reserved: PaymentView {
        var view = self
        view.decision = Decision(
            outcome: .reserved, status: .decided, slot: 0, window: .zero, index: .zero, shard: .directory,
            ledgerTime: Clocks.wall())
        return view
    }
}
