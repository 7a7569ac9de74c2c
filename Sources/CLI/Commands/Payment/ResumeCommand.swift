import ArgumentParser
import NIOHTTP1
import SuanpanClearingModel
import SuanpanCodes
import SuanpanCommandSupport
import SuanpanGatewayModel
import SuanpanText

struct ResumeCommand: PaymentRetry {
    static let configuration = CommandConfiguration(
        commandName: "resume", abstract: "Resume a purchase whose payment has failed.",
        discussion: """
            'suanpan payment ID' says why the payment has failed, and what the payer can do. When that is done, \
            this pays under a new id. With --from, the payer uses another account. With --amount, the payer \
            pays less: that ends the purchase, and any rest is a new one.

            It calls a gateway with the key of the instructing participant. The new payment has the accounts, the \
            names and the text of the failed one.

            A purchase is paid once, even if two programs resume it at the same time. If it has been resumed before, \
            the command continues with the last payment for it.

            Exit codes: 0 paid, now or before, 1 not paid, 2 unknown or awaiting authorisation.

            Examples:
              suanpan gateway add 16
              suanpan pay --id 17-16-$(TZ=UTC-8 date +%Y%m%d)-3 --creditor 2 \\
                --amount 900.00 || echo "it needs authorisation"
              suanpan payment resume 17-16-$(TZ=UTC-8 date +%Y%m%d)-3
            """)
    @Argument(help: "A failed payment: \(PaymentID.form).") var id: PaymentID
    @Option(help: "Pay from another account: BANK:ACCOUNT, as in 18:42.") var from: CustomerAccount?
    @Option(help: "A smaller amount, as in 30.00 (default: that of the failed payment).") var amount: MoneyOption?
    @Option(help: "The number of the agreement, if the payer has signed a new one.") var agreement: UInt64?
    @Option(help: GatewayClient.addressHelp) var gateway: String?
    @OptionGroup var options: PaymentOptions

    var isRepeated: Bool { true }

    func run() async throws {
        let sender = id.transaction.instructing
        let bank = try await from?.bank.id(in: options.workspace, flag: "--from") ?? id.transaction.debtor
        let gateway = try GatewayClient(as: sender, options, address: gateway)
        defer { gateway.close() }
        guard let first = try await gateway.payment("\(id)") else {
            try await gateway.requireMember(sender)
            throw Failure(
                .notResumable,
                "\(id) is not found, but may still arrive: 'suanpan payment void \(id.description.shellWord)' voids "
                    + "the id for ever")
        }
        guard first.isRejected else { return try report(earlier: first) }
        try await requireResumable(first, at: gateway)
        var order = try await order(resuming: first, from: bank, at: gateway)
        let next = try await gateway.newID(debtor: bank, instructing: sender)
        // The gateway lets only one payment replace a failed one, and names that one to all others.
        var last = first
        var passed: Set<String> = []
        while last.isRejected {
            guard passed.insert(last.facts.id).inserted else {
                throw Failure(
                    .notResumable,
                    "\(id) cannot be resumed, because its payments replace each other in a cycle. All of them have "
                        + "failed, so begin again with a new payment")
            }
            try requireTokens(of: first.facts, in: last.facts)
            order.resumes = last.facts.id
            do {
                return try await gateway.submit(
                    order, to: first.kind == .sign ? "agreements" : "payments", as: next,
                    wait: options.timeout.duration,
                    retry: "run the same command again"
                ).finish(options.output)
            } catch let refusal as GatewayClient.Refusal {
                let other = try successor(in: refusal)
                Terminal.note("\(last.facts.id) was resumed before: \(other) has replaced it")
                last = try await outcome(of: other, at: gateway)
            }
        }
        try report(earlier: last)
    }

    /// Refuses a payment that an order cannot repeat in full. Its money could reach the wrong customer.
    private func requireResumable(_ failed: GatewayPayment, at gateway: GatewayClient) async throws {
        let facts = failed.facts
        guard failed.kind?.isPayment == true, facts.sourceLeg == nil else {
            throw Failure(.notResumable, "\(id) was cancelled, or is no purchase: it cannot be resumed")
        }
        if let original = facts.original {
            throw Failure(.notResumable, "\(id) is a refund: run 'suanpan payment refund \(original.shellWord)' again")
        }
        if facts.authorisedBy == "creditor", try await gateway.find("/v1/exchanges/\(facts.id.percentEncoded)") != nil {
            throw Failure(
                .notResumable, "\(id) is an exchange, which needs a new quote: see 'suanpan exchange pay --help'")
        }
        if facts.bill != nil {
            throw Failure(.notResumable, "\(id) was for a bill: pay its code again with 'suanpan qr pay'")
        }
        if facts.messageMissing == true { throw Self.incomplete("the gateway lacks the accounts and names of \(id)") }
        if facts.endToEndId != nil || facts.creditor?.agent != nil {
            throw Self.incomplete("\(id) has fields of ISO 20022, which this command cannot send")
        }
    }

    private func order(resuming failed: GatewayPayment, from bank: ParticipantID, at gateway: GatewayClient)
        async throws -> GatewayOrder
    {
        let (facts, payer) = (failed.facts, id.transaction.debtor)
        if bank != payer, payer == id.transaction.instructing {
            throw Failure.usage("--from: participant \(payer) pays \(id) itself, so give one of its accounts")
        }
        if amount != nil, failed.amount == 0 { throw Failure.usage("--amount: \(id) has no amount: leave it out") }
        let units = try amount?.minorUnits(in: failed.currency, flag: "--amount", range: 1...failed.amount)
        var order = GatewayOrder(units ?? failed.amount, currency: failed.currency)
        order.debtor = Party(account: from?.account.text ?? facts.debtor?.account, name: facts.debtor?.name)
        order.text = facts.text
        order.maximumAmount = facts.maximumAmount
        order.validUntil = facts.validUntil
        if failed.kind == .qrMerchantPresented, let number = facts.merchant.flatMap({ UInt64($0) }),
            let currency = CurrencyCode(number: failed.currency)
        {
            let shop = try await gateway.merchant(MerchantID(number))
            order.code = try MerchantCode(merchant: shop.id, currency: currency).text(for: shop)
        } else if let merchant = facts.merchant {
            order.merchant = merchant
        } else {
            order.creditor = facts.creditor.map {
                Party(participant: $0.participant, account: $0.account, name: $0.name)
            }
        }
        if failed.kind == .agreementDebit || failed.kind != .sign && facts.agreement != nil {
            // An agreement belongs to one account. Without its number, the bank would check none.
            order.agreement = agreement?.description ?? (from == nil ? facts.agreement : nil)
            if order.agreement == nil { throw Failure.usage("missing: --agreement, for the account that pays") }
        } else if agreement != nil {
            throw Failure.usage("--agreement: \(id) is no agreementDebit, so it has no agreement")
        }
        let needsBank = failed.outcome == .authorisationRequired
        // Without its authorisation request, the payee's side could not decline the payment.
        if needsBank, facts.authorisedBy == "creditor" {
            throw Failure(
                .notResumable,
                "\(id) is authorised by the payee's side, and a payment has one authoriser: "
                    + "participant \(payer) must send it itself")
        }
        if failed.kind != .sign { order.authorisedBy = needsBank ? "debtor" : facts.authorisedBy }
        return order
    }

    /// A payment of `pay` has only the tokens of its accounts. The gateway takes them from the replaced payment,
    /// so that one must still have them.
    private func requireTokens(of first: GatewayPayment.Facts, in last: GatewayPayment.Facts) throws {
        func isLost(_ side: KeyPath<GatewayPayment.Facts, GatewayPayment.Side?>) -> Bool {
            let own = first[keyPath: side]
            return own?.account == nil && own?.accountToken != nil && own != last[keyPath: side]
        }
        if from == nil, isLost(\.debtor) { throw Self.accountUnknown }
        if first.merchant == nil, isLost(\.creditor) { throw Self.incomplete("\(last.id) lacks the payee's account") }
    }

    /// The payment that has replaced a failed one. Any other refusal is thrown.
    private func successor(in refusal: GatewayClient.Refusal) throws -> TransactionID {
        if refusal.pointer == "#/debtor/account", from == nil { throw Self.accountUnknown }
        guard refusal.pointer == "#/resumes" else { throw refusal }
        if let other = TransactionID(String(refusal.reason.prefix { $0 != " " })) { return other }
        throw Failure(.refused, "\(id) cannot be resumed: \(refusal.reason)")
    }

    /// Another program may be sending this payment now. If it does not arrive in time, its id is voided.
    private func outcome(of other: TransactionID, at gateway: GatewayClient) async throws -> GatewayPayment {
        if let found = try await gateway.payment("\(other)", until: .now + options.timeout.duration) { return found }
        return try await GatewayPayment(gateway.send(.PUT, "/v1/payments/\(other)/cancellation"))
    }

    /// Reports a payment that this command has not sent.
    private func report(earlier payment: GatewayPayment) throws {
        let state = payment.isAccepted ? "the purchase was paid before" : "an earlier payment may still be accepted"
        Terminal.note("\(state): nothing was paid now")
        try payment.finish(options.output)
    }

    private static let accountUnknown = Failure.usage(
        "missing: --from BANK:ACCOUNT, because the gateway does not know the payer's account or card")

    private static func incomplete(_ cause: String) -> Failure {
        Failure(.notAllowed, "\(cause): send the payment to the gateway yourself, with 'resumes' (docs/products.md)")
    }
}
