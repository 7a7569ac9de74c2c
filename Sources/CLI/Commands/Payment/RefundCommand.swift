import ArgumentParser
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanGatewayModel
import SuanpanOversight
import SuanpanProducts
import SuanpanText
import SuanpanWorkspace

struct RefundCommand: PaymentRetry {
    static let configuration = CommandConfiguration(
        commandName: "refund", abstract: "Refund an accepted payment, in part or in full.",
        discussion: """
            The creditor submits the refund. The refunds of a payment never exceed its amount. They are possible for \
            \(Limits.refundDays) business days. The cluster itself may keep the payment for a shorter time. Then it \
            is read from the archive. If that lacks it too, say what it was, with --payee and --paid. Such a refund is \
            marked as unverified, and passes no block.

            Exit codes: 0 accepted, 1 rejected or refused, 2 unknown. After 2 or Ctrl-C, run the command again with \
            --id and the id that it has shown. So the money is refunded only once.

            Examples:
              suanpan pay --id 17-1-$(TZ=UTC-8 date +%Y%m%d)-2 --creditor 2 --amount 52.00
              suanpan payment refund 17-1-$(TZ=UTC-8 date +%Y%m%d)-2 --amount 10.00
            """)
    @Argument(help: "The payment: \(PaymentID.form).") var payment: PaymentID
    @Option(help: "How much to refund, as in 10.00 (default: the whole payment).") var amount: MoneyOption?
    @Option(help: "The ISO 4217 code, as in CNY (default: the payment's currency).") var currency: CurrencyOption?
    @Option(help: "To try again: the id of the refund, as the first try has shown it.") var id: PaymentID?
    @Option(help: "Who was paid, if the cluster no longer keeps the payment.") var payee: ParticipantOption?
    @Option(help: "How much was paid, if the cluster no longer keeps the payment.") var paid: MoneyOption?
    @OptionGroup var options: PaymentOptions
    @OptionGroup var archive: ArchiveOption

    var isRepeated: Bool { id != nil }
    private var workspace: Workspace { options.workspace }

    /// Inlined into `run`, it crashes the optimiser of Swift 6.3 ("While splitting coroutine").
    @inline(never)
    private func checkOptions() throws {
        if let currency { _ = try amount?.minorUnits(in: currency.number) }
        guard (payee == nil) == (paid == nil) else { throw Failure.usage("give --payee and --paid together") }
    }

    func run() async throws {
        try checkOptions()
        do {
            try await refund(original())
        } catch {
            // If the outcome is unknown, money may have moved. An earlier try with the same --id may have moved it too.
            if id == nil, (error as? ExitCode)?.rawValue != ExitStatus.unknown { Terminal.note("nothing was refunded") }
            throw error
        }
    }

    private func refund(_ original: Instruction) async throws {
        try currency?.require(original.currency, of: "the payment")
        let amount = try amount?.minorUnits(in: original.currency) ?? original.amount
        let payee = original.creditor
        let client = try options.client(of: payee)
        defer { client.close() }
        let refundID = try await querying { try await client.id(given: id, debtor: payee, instructing: payee) }
        var refund = Instruction.refund(amount, of: original, id: refundID)
        refund.isUnverifiedRefund = paid != nil
        let plan = await "refunding \(refund.money), \(options.route(from: payee, to: refund.creditor))"
        let report = try await options.payOnce(refund, as: id, plan, with: client, isRepeated: isRepeated, wait: .zero)
        if report.outcome == .refundExceeded {
            Terminal.note(
                "all refunds of this payment together may give back \(original.money)"
                    + (paid == nil ? "" : ", and each one must have the same --paid"))
        }
        guard report.outcome == .insufficientFunds else { return try options.finish(report) }
        // The ledger looks at the payee's money first, and then at the earlier refunds. So money may not be enough.
        let deposit = "suanpan participants fund \(payee) \(refund.money.decimal)"
        let advice =
            amount > original.amount
            ? "only \(original.money) were paid: refund less"
            : "if earlier refunds have left this much, deposit money with '\(deposit)', and refund again"
                + (id == nil ? "" : ", without --id")
        try options.finish(report, text: "\(report.name)  \(report.headline)\n\(advice)")
    }

    /// The payment, as the cluster or the archive has it. If neither does, the user must know it.
    private func original() async throws -> Instruction {
        let client = try options.regulator()
        defer { client.close() }
        let found: Instruction?
        do {
            found = try await querying {
                try await client.refundable(payment.transaction) { line in
                    try payment.require(line.payment)
                    return true
                } archived: {
                    try await archive.fallback(for: client, in: workspace)?.outcome(of: payment.transaction)
                }
            }
        } catch let refusal as RefundRefusal {
            throw Failure(.notRefundable, await explanation(of: refusal, client))
        }
        guard let original = found else { return try await forgotten(client) }
        // With a wrong amount, the refunds could be more than the payment.
        guard payee == nil else {
            throw Failure.usage("it is still known who was paid, and how much: leave out --payee and --paid")
        }
        return original
    }

    private func explanation(of refusal: RefundRefusal, _ client: SuanpanClient) async -> String {
        switch refusal {
        case .paidNobody: return "nobody was paid with \(payment), so there is nothing to refund"
        case .isRefund: return "\(payment) is a refund itself: make a new payment"
        case .notAccepted(let decision):
            if let other = try? await client.payment(insteadOf: payment.transaction) {
                return "\(payment) has failed, and \(other) has paid instead: run 'suanpan payment refund \(other)'"
            }
            return "only an accepted payment can be refunded, and this is what the cluster says of \(payment): "
                + (decision?.text ?? "not found")
        }
    }

    private func forgotten(_ client: SuanpanClient) async throws -> Instruction {
        let warning =
            "the cluster cannot check this payment, because it no longer keeps the payments of its business day"
        guard let payee = try await payee?.id(in: workspace, flag: "--payee"), let paid else {
            throw Failure(.expired, "\(warning): give --payee and --paid from your own books")
        }
        let currency = try await client.currency(of: payee)
        let original = Instruction(
            id: payment.transaction, kind: .payout, amount: try paid.minorUnits(in: currency, flag: "--paid"),
            currency: currency,
            creditor: payee)
        Terminal.note("\(warning): it assumes that participant \(payee) was paid \(original.money)")
        return original
    }
}
