import ArgumentParser
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanGatewayModel
import SuanpanProducts
import SuanpanText
import SuanpanWorkspace

struct RefundCommand: PaymentRetry {
    static let configuration = CommandConfiguration(
        commandName: "refund", abstract: "Refund an accepted payment, in part or in full.",
        discussion: """
            It calls a gateway with the payee's key. The refunds of a payment never exceed its amount. They are \
            possible for \(Limits.refundDays) business days. The cluster itself may keep the payment for a shorter \
            time. Then say what it was, with --payee and --paid, and the gateway compares that with its own events. If \
            it lacks them too, the refund is marked as unverified, and passes no block.

            Exit codes: 0 accepted, 1 rejected or refused, 2 unknown. After 2 or Ctrl-C, run the command again with \
            --id and the id that it has shown. So the money is refunded only once.

            Examples:
              suanpan pay --id 17-1-$(TZ=UTC-8 date +%Y%m%d)-2 --creditor 3002 \\
                --amount 52.00
              suanpan payment refund 17-1-$(TZ=UTC-8 date +%Y%m%d)-2 --amount 10.00
            """)
    @Argument(help: "The payment: \(PaymentID.form).") var payment: PaymentID
    @Option(help: "How much to refund, as in 10.00 (default: the whole payment).") var amount: MoneyOption?
    @Option(help: "The ISO 4217 code, as in CNY (default: the payment's currency).") var currency: CurrencyOption?
    @Option(help: "To try again: the id of the refund, as the first try has shown it.") var id: PaymentID?
    @Option(help: "Who was paid (default: the payment's creditor).") var payee: ParticipantOption?
    @Option(help: "How much was paid, if the cluster no longer keeps the payment.") var paid: MoneyOption?
    @Option(help: GatewayClient.addressHelp) var gateway: String?
    @OptionGroup var options: PaymentOptions

    var isRepeated: Bool { id != nil }
    private var workspace: Workspace { options.workspace }

    /// Inlined into `run`, it crashes the optimiser of Swift 6.3 ("While splitting coroutine").
    @inline(never)
    private func checkOptions() throws {
        if let currency { _ = try amount?.minorUnits(in: currency.number) }
        if paid != nil, payee == nil { throw Failure.usage("--paid goes with --payee") }
    }

    func run() async throws {
        try checkOptions()
        do {
            try await refund(by: creditor())
        } catch {
            // If the outcome is unknown, money may have moved. An earlier try with the same --id may have moved it too.
            let code = (error as? ExitCode)?.rawValue ?? (error as? Failure)?.exitCode
            if id == nil, code != ExitStatus.unknown { Terminal.note("nothing was refunded") }
            throw error
        }
    }

    private func refund(by payee: ParticipantID) async throws {
        try id?.require(debtor: payee, instructing: payee)
        let gateway = try GatewayClient(as: payee, options, address: gateway)
        defer { gateway.close() }
        let (total, currency) = try await original(paidTo: payee, at: gateway)
        try self.currency?.require(currency, of: "the payment")
        let units = try amount?.minorUnits(in: currency) ?? total
        let (money, whole) = (Money(units, currency: currency), Money(total, currency: currency))
        var order = GatewayOrder(units, currency: currency)
        order.original = "\(payment)"
        order.originalAmount = "\(total)"
        order.confirmUnverified = paid != nil
        let name = if let id { "\(id)" } else { try await gateway.newID(debtor: payee, instructing: payee) }
        let route = await options.route(from: payee, to: payment.transaction.debtor)
        // Ctrl-C may end the command at any time, so the user must know the id before the refund is sent.
        Terminal.note("\(name)  refunding \(money), \(route); to retry, give this --id")
        let refund: GatewayPayment
        do {
            refund = try await gateway.submit(order, to: "refunds", as: name, wait: options.timeout.duration)
        } catch let refusal as GatewayClient.Refusal {
            throw switch refusal.pointer {
            case "#/original": Failure(.notRefundable, refusal.reason)
            case "#/originalAmount": Failure.usage("--paid: \(refusal.reason)")
            case "#/amount" where units > total: Failure(.refused, "only \(whole) were paid: refund less")
            default: refusal.failure
            }
        }
        if refund.outcome == .refundExceeded {
            Terminal.note(
                "all refunds of this payment together may give back \(whole)"
                    + (paid == nil ? "" : ", and each one must have the same --paid"))
        }
        // The ledger looks at the payee's money first, and then at the earlier refunds. So money may not be enough.
        let deposit =
            "if earlier refunds have left this much, deposit money with 'suanpan participants fund \(payee) "
            + "\(money.decimal)', and refund again" + (id == nil ? "" : ", without --id")
        let payout = "the payment names no payer's account, and its bank has blocks: send a payout to the account"
        let advice: [Outcome?: String] = [.insufficientFunds: deposit, .accountMissing: payout]
        try refund.finish(options.output, advice: advice[refund.outcome])
    }

    /// What was paid, as the user or the gateway says.
    private func original(paidTo payee: ParticipantID, at gateway: GatewayClient) async throws
        -> (amount: UInt64, currency: UInt16)
    {
        let currency = try await gateway.currency(of: payee)
        if let paid { return (try paid.minorUnits(in: currency, flag: "--paid"), currency) }
        do {
            guard let found = try await gateway.payment("\(payment)"), found.amount > 0 else {
                throw Failure(.notRefundable, "\(payment) has paid nothing to participant \(payee): check the id")
            }
            return (found.amount, found.currency)
        } catch let refusal as GatewayClient.Refusal where refusal.kind == .expired {
            throw Self.forgotten
        }
    }

    /// Whose key refunds. An id does not name its creditor, so a workspace with several keys asks the cluster.
    private func creditor() async throws -> ParticipantID {
        if let payee { return try await payee.id(in: workspace, flag: "--payee") }
        let own = workspace.certificates.participants
        if own.count == 1 { return own[0] }
        let original = payment.transaction
        let seesAll = own.isEmpty || own.contains(original.instructing)
        for viewer in seesAll ? [original.instructing] : own {
            let client = try options.client(of: viewer)
            defer { client.close() }
            do {
                guard let found = try await querying({ try await client.payment(original) }) else { continue }
                try payment.require(found.instruction)
                if found.decision.outcome == .accepted, let payee = found.instruction?.creditor, payee != .none {
                    return payee
                }
            } catch ClientError.outcomeUnknown(.expired) {
                throw Self.forgotten
            }
            guard let other = try? await client.payment(insteadOf: original) else { break }
            throw Failure(
                .notRefundable,
                "\(payment) has failed, and \(other) has paid instead: run 'suanpan payment refund \(other)'")
        }
        throw Failure(
            .notRefundable,
            "only an accepted payment can be refunded: see 'suanpan payment \(payment.description.shellWord)'")
    }

    private static let forgotten = Failure(
        .expired,
        "the cluster no longer keeps the payments of this business day: give --payee and --paid from your own books")
}
