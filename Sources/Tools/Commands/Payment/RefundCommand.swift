import ArgumentParser
import ClearingModel
import Client
import CommandSupport
import LocalCluster
import SuanpanClient
import Text
import Wire

struct RefundCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "refund", abstract: "Refund an accepted payment, in part or in full.",
        discussion: """
            The creditor submits the refund. The refunds of a payment never exceed its amount. They are possible for \
            \(Limits.refundDays) business days. The cluster itself may keep the payment for a shorter time. Then it \
            cannot check the payment: say what it was, with --payee and --paid.

            Exit codes: 0 accepted, 1 rejected or refused, 2 unknown. After 2 or Ctrl-C, run the command again with \
            --id and the id that it has shown. So the money is refunded only once.

            Examples:
              suanpan pay --id 17-1-$(TZ=UTC-8 date +%Y%m%d)-2 --creditor 2 --amount 52.00
              suanpan payment refund 17-1-$(TZ=UTC-8 date +%Y%m%d)-2 --amount 10.00
            """)
    @OptionGroup var location: WorkspaceOptions
    @Argument(help: "The payment: DEBTOR-INSTRUCTING-YYYYMMDD-SEQUENCE") var payment: String
    @Option(help: "How much to refund, as in 10.00 (default: the whole payment).") var amount: MoneyOption?
    @Option(help: "The ISO 4217 code, as in CNY (default: the payment's currency).") var currency: CurrencyOption?
    @Option(help: "To try again: the id of the refund, as the first try has shown it.") var id: String?
    @Option(help: "Who was paid, if the cluster no longer keeps the payment.") var payee: ParticipantOption?
    @Option(help: "How much was paid, if the cluster no longer keeps the payment.") var paid: MoneyOption?
    @Option(help: "How long to wait for the cluster's reply.") var timeout = DurationOption(seconds: 10)
    @Flag(help: "Print JSON.") var json = false

    func run() throws {
        let payment = try parseID(payment)
        let given = try id.map { try parseID($0) }
        try checkNumbers()
        do {
            try refund(payment, as: given, in: location.workspace)
        } catch {
            // If the outcome is unknown, money may have moved. An earlier try with the same --id may have moved it too.
            if given == nil, (error as? ExitCode)?.rawValue != ExitStatus.unknown {
                Terminal.note("nothing was refunded")
            }
            throw error
        }
    }

    /// - Parameter given: the id of the first try; `nil` = this is the first try.
    private func refund(_ payment: TransactionID, as given: TransactionID?, in workspace: Workspace) throws {
        let original = try original(payment, in: workspace)
        try currency?.require(original.currency, of: "the payment")
        let amount = try amount?.minorUnits(in: original.currency)
        let payee = original.creditor
        let client = try Access.asParticipant(payee, workspace, timeoutSeconds: timeout.seconds)
        defer { client.close() }
        let refundID = try workspace.query { try client.id(given: given, debtor: payee, instructing: payee) }
        let refund = Instruction.refund(amount ?? original.amount, of: original, id: refundID)
        let names = ParticipantNames(of: json ? [] : [payee, refund.creditor], in: workspace)
        let plan = "refunding \(refund.money), \(names.label(payee)) → \(names.label(refund.creditor))"
        let result = try payOnce(refund.id, plan, in: workspace) { try client.pay(refund) }
        try report(refund, result, in: workspace)
    }

    private func report(_ refund: Instruction, _ result: RecordResult, in workspace: Workspace) throws {
        if case .decided(let decision) = result,
            decision.outcome == .refundExceeded || decision.outcome == .insufficientFunds
        {
            // The outcome is known. So no error may hide it.
            let isTooMuch = (try? isTooMuch(refund, in: workspace)) ?? false
            // The ledger looks at the payee's money first, and then at the earlier refunds. So the usual advice, to try
            // again later, may be wrong.
            if decision.outcome == .insufficientFunds, !json {
                Terminal.out("\(refund.id)  \(PaymentText.describe(decision))")
                if !isTooMuch {
                    let deposit =
                        "suanpan participants fund \(refund.id.debtor) \(refund.money.decimal)\(workspace.flag)"
                    Terminal.out(
                        "deposit money with '\(deposit)', and refund again" + (id == nil ? "" : ", without --id"))
                }
                throw ExitCode(ExitStatus.failed)
            }
        }
        try PaymentText.report(refund.id, result, isRepeated: id != nil, json: json, in: workspace)
    }

    private func checkNumbers() throws(FlagError) {
        if let currency { _ = try amount?.minorUnits(in: currency.number) }
        guard (payee == nil) == (paid == nil) else { throw FlagError("give --payee and --paid together") }
    }

    /// The payment, as the cluster says. If the cluster no longer keeps it, the user must know it.
    private func original(_ id: TransactionID, in workspace: Workspace) throws -> Instruction {
        let client = try Access.asRegulator(workspace, timeoutSeconds: timeout.seconds)
        defer { client.close() }
        let decision = try workspace.query { try client.query([id])[0] }
        if decision.status == .expired { return try forgotten(id, client, in: workspace) }
        guard decision.status == .decided, decision.outcome == .accepted else {
            if let other = try client.payment(insteadOf: id, in: workspace) {
                throw LaunchError.failed(
                    "\(id) has failed, and \(other) has paid instead: "
                        + "run 'suanpan payment refund \(other)\(workspace.flag)'")
            }
            throw LaunchError.failed(
                "only an accepted payment can be refunded, and this is what the cluster says of \(id): "
                    + PaymentText.describe(decision))
        }
        // With a wrong amount, the refunds could be more than the payment.
        guard payee == nil else {
            throw FlagError("the cluster still knows who was paid, and how much: leave out --payee and --paid")
        }
        let payment = try findRecord(of: id, in: workspace).payment
        guard payment.kind?.isPayment == true, payment.amount > 0 else {
            throw LaunchError.failed("nobody was paid with \(id), so there is nothing to refund")
        }
        return payment
    }

    private func forgotten(
        _ id: TransactionID, _ client: SuanpanClient, in workspace: Workspace
    ) throws -> Instruction {
        let warning =
            "the cluster cannot check this payment, because it no longer keeps the payments of its business day"
        guard let payee = try payee?.id(in: workspace, flag: "--payee"), let paid else {
            throw LaunchError.failed(
                "\(warning): give --payee and --paid from your own books")
        }
        let currency = try client.currency(of: payee, in: workspace)
        let payment = Instruction(
            id: id, kind: .payout, amount: try paid.minorUnits(in: currency, flag: "--paid"), currency: currency,
            creditor: payee)
        Terminal.note("\(warning): it assumes that participant \(payee) was paid \(payment.money)")
        return payment
    }

    /// Whether the refund is more than what is left of the payment, as far as the cluster keeps the earlier refunds. If
    /// so, says why.
    private func isTooMuch(_ refund: Instruction, in workspace: Workspace) throws -> Bool {
        guard let body = refund.refund else { return false }
        let (payee, paid) = (refund.id.debtor, body.originalAmount)
        let home = try workspace.topology().slots.home(of: payee)
        let past = try PastPayments.read(
            of: payee, .debits, from: [home], in: workspace, into: [Instruction]()
        ) { refunds, lines in
            for line in lines where line.payment.refund?.original == body.original {
                refunds.append(line.payment)
            }
        }
        func money(_ minorUnits: UInt64) -> Money { Money(minorUnits, currency: refund.currency) }
        if let other = past.collected.compactMap(\.refund).first(where: { $0.originalAmount != paid }) {
            Terminal.note(
                "an earlier refund says that \(money(other.originalAmount)) were paid, and this one says \(money(paid))"
            )
            return true
        }
        let sum = past.collected.reduce(0) { $0 + $1.amount }
        guard sum <= paid, refund.amount > paid - sum else { return false }
        let rest = (past.isExpired ? "at most " : "") + "\(money(paid - sum))"
        Terminal.note("\(money(sum)) of \(money(paid)) were refunded before, so \(rest) are left")
        return true
    }
}
