import SuanpanClearingModel
import SuanpanClient
import SuanpanFX
import SuanpanGatewayModel
import SuanpanHTTP
import SuanpanProducts
import SuanpanText
import Synchronization

/// The routes of a foreign wallet: it scans a merchant's QR code, requests a quote, and pays its price.
final class Exchanges: GatewayPart {
    let context: GatewayContext
    let lookups: Lookups
    let submitter: Submitter
    let bills: Bills
    let providerStatus = Mutex(FXProvider.Status())

    init(context: GatewayContext, lookups: Lookups, submitter: Submitter, bills: Bills) {
        self.context = context
        self.lookups = lookups
        self.submitter = submitter
        self.bills = bills
    }

    /// `POST /v1/quotes`
    func quote(_ call: Call) async throws -> HTTPResponse {
        struct Request: RequestBody {
            let code: String
            let amount: UInt64?

            init(_ fields: inout Fields) {
                fields.require("code")
                code = fields.value("code", "the text of a merchant's QR code") { (text: String) in text } ?? ""
                amount = fields.amount("amount")
            }
        }
        struct Offer: Encodable {
            let merchant, name, city, amount, currency, price, fee, priceCurrency, expires: String
            let bill: String?
        }
        let wallet = try call.participant(call.query("participant"))
        let request = try call.body(Request.self)
        let scanned = try await bills.verified(request.code)
        let (shop, code) = (scanned.shop, scanned.code)
        let amount = try await bills.refusing { try code.amount(entered: request.amount) }
        let currency = try await call.member(wallet).client.position(of: wallet).currency
        let now = context.clock()
        let quote = try Self.quote(amount, from: currency, to: code.currency.number, rates(at: now), at: now)
        return HTTPResponse(
            json: Offer(
                merchant: "\(shop.id)", name: shop.name, city: shop.city, amount: "\(amount)",
                currency: code.currency.letters, price: "\(quote.price)", fee: "\(quote.fee)",
                priceCurrency: quote.rate.from.letters, expires: "\(quote.expires.date)T\(quote.expires.timeOfDay)Z",
                bill: code.bill?.name.text))
    }

    /// `PUT /v1/exchanges/{id}`
    func payExchange(_ call: Call) async throws -> HTTPResponse {
        let id = try call.id()
        let wait = try call.wait()
        let client = try call.member(id.transaction.instructing).client
        let end = ContinuousClock.now + wait
        let isNew = try call.confirmsNew()
        let order = try call.body(WalletOrder.self)
        let scanned = try await bills.verified(order.code, for: id.transaction)
        let code = scanned.code
        _ = try await bills.refusing { try code.amount(entered: order.amount) }
        let from = order.priceCurrency.number
        let to = code.currency.number
        guard let source = try await provider(of: from), let destination = try await provider(of: to) else {
            throw Problem(QuoteError.noRate(from: from, to: to))
        }
        let unclaimed = try order.submission(
            id, paying: scanned.shop, in: code.currency, bill: code.bill?.name.text,
            through: (source, destination), key: key)
        // The provider decides, by ledger time. This check only tells the reason, and keeps the id and the bill free.
        // A retry gets its old outcome, however old its quote is.
        let now = context.clock()
        if let refusal = rates(at: now).refusal(
            ofPrice: order.price, amount: order.amount, from: from, to: to, at: now),
            try await client.payment(id.transaction) == nil
        {
            throw Problem(refusal)
        }
        let claimed = try await bills.refusing {
            try await client.claimBill(of: scanned, for: unclaimed.record, wait: wait)
        }
        let submission = try Submission(claimed, unclaimed.message, key: key).confirmedAsNew(isNew)
        return try await response(for: submitter.submit(submission, wait: wait), until: end)
    }

    /// `GET /v1/exchanges/{id}`
    func showExchange(_ call: Call) async throws -> HTTPResponse {
        let source = try await lookups.payment(call.id(), for: call)
        guard source.record.order != nil || source.outcome == .voided else { throw Problem.noSuchPayment }
        return await response(for: source, until: .now)
    }

    /// Waits for the destination leg. The ledger has it, so it does not matter which gateway runs the provider.
    private func response(for source: PaymentView, until end: ContinuousClock.Instant) async -> HTTPResponse {
        var status = PaymentView.Status.pending
        if source.status == .accepted, let order = source.record.order, let client = members[order.provider]?.client {
            let id = source.record.id.destinationLeg(by: order.provider)
            if .now < end { _ = try? await client.finalOutcome(of: id, within: ContinuousClock.now.duration(to: end)) }
            if let found = try? await client.payment(id), let record = found.instruction {
                // Two source legs may give the same id. Then it pays the payee of only one.
                let isOwn = record.sourceLegID == source.record.id
                status = isOwn ? PaymentView(record, found.decision, message: nil).status : .rejected
            }
        }
        let view = ExchangeView(source, destination: status)
        return HTTPResponse(json: view, status: [.accepted, .rejected].contains(view.status) ? .ok : .accepted)
            .with(reason: source.status == .accepted ? view.status.rawValue : source.reason)
    }

    private func rates(at time: WallTime) -> RateTable { context.exchange?.rates.table(at: time) ?? RateTable() }

    /// The provider's participant with this currency.
    private func provider(of currency: UInt16) async throws -> ParticipantID? {
        for id in context.exchange?.participants ?? []
        where try await members[id]?.client.position(of: id).currency == currency {
            return id
        }
        return nil
    }

    @inline(never)
    private static func quote(_ amount: UInt64, from: UInt16, to: UInt16, _ rates: RateTable, at time: WallTime) throws
        -> Quote
    {
        do { return try rates.quote(amount: amount, from: from, to: to, at: time) } catch { throw Problem(error) }
    }
}

extension Problem {
    fileprivate init(_ error: QuoteError) {
        switch error {
        case .noRate: self.init(pointer: "#/code", "\(error)")
        case .tooLarge: self.init(pointer: "#/amount", "\(error)")
        case .expired, .wrongPrice: self.init(.priceNotQuoted, pointer: "#/price", "\(error)")
        }
    }
}
