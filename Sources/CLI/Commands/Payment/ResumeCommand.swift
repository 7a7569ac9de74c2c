import ArgumentParser
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClientCore
import SuanpanCommandSupport
import SuanpanGatewayModel

struct ResumeCommand: PaymentRetry {
    static let configuration = CommandConfiguration(
        commandName: "resume", abstract: "Resume a purchase whose payment has failed.",
        discussion: """
            'suanpan payment ID' says why the payment has failed, and what the payer can do. When that is done, \
            this pays under a new id. With --from, the payer uses another account. With --amount, the payer \
            pays less: that ends the purchase, and any rest is a new one.

            A purchase is paid once, even if two programs resume it at the same time. If it has been resumed before, \
            the command continues with the last payment for it.

            Exit codes: 0 paid, now or before, 1 not paid, 2 unknown or awaiting authorisation.

            Examples:
              suanpan pay --id 17-1-$(TZ=UTC-8 date +%Y%m%d)-3 --creditor 2 \\
                --amount 900.00 || echo "it needs authorisation"
              suanpan payment resume 17-1-$(TZ=UTC-8 date +%Y%m%d)-3
            """)
    @Argument(help: "A failed payment: \(PaymentID.form).") var id: PaymentID
    @Option(help: "Pay from another account: BANK:ACCOUNT, as in 18:42.") var from: CustomerAccount?
    @Option(help: "A smaller amount, as in 30.00 (default: that of the failed payment).") var amount: MoneyOption?
    @Option(help: "The number of the agreement, if the payer has signed a new one.") var agreement: UInt64?
    @Option(in: DurationOption.waits, help: "How long to wait for a bank's response, as in 5s.")
    var wait = DurationOption(seconds: 10)
    @OptionGroup var options: PaymentOptions

    var isRepeated: Bool { true }

    func run() async throws {
        let workspace = options.workspace
        let first = id.transaction
        let bank = try await from?.bank.id(in: workspace, flag: "--from")
        let client = try options.client(of: first.instructing)
        defer { client.close() }
        if id.check != nil { try await id.require(querying { try await client.payment(first) }?.instruction) }
        let purchase = Purchase(first: first, client: client, maximumWait: wait.duration)
        if let result = try await purchase.liveResult(for: first) { return try report(id, earlier: result) }
        let failed = try await querying { try await client.payment(first) }
        guard let record = failed?.instruction, record.kind?.isPayment == true else {
            throw Failure(.notResumable, "\(id) was cancelled, or is no payment: it cannot be resumed")
        }
        if from != nil, first.debtor == first.instructing {
            throw Failure.usage("--from: no customer pays \(id), but participant \(first.debtor) itself")
        }
        if agreement != nil, record.kind != .agreementDebit {
            throw Failure.usage("--agreement: \(id) is no agreementDebit, so it has no agreement")
        }
        let next = try await client.newID(debtor: bank ?? first.debtor, instructing: first.instructing)
        var payment = record.resumed(as: next, from: try from?.account.token(at: next.debtor, in: workspace))
        if let agreement { payment.agreement = agreement }
        if let amount {
            guard record.amount > 0, record.order == nil, record.sourceLegID == nil else {
                throw Failure.usage("--amount: \(id) has no amount, or the quoted price of an exchange: leave it out")
            }
            payment.amount = try amount.minorUnits(in: record.currency, flag: "--amount", range: 1...record.amount)
        }
        if failed?.decision.outcome == .authorisationRequired {
            // Without its authorisation request, the payee's side could not decline the payment.
            guard payment.authorisedBy != .creditor else {
                throw Failure(
                    .notResumable,
                    "\(id) is authorised by the payee's side, and a payment has one authoriser: "
                        + "participant \(first.debtor) must send it itself")
            }
            payment.requestAuthorisation()
        }
        if let (last, result) = try await purchase.register(payment) {
            return try report(PaymentID(last), earlier: result)
        }
        if payment.digest != (0, 0, 0, 0) {
            // A message belongs to one id, and a gateway declines a payment whose message is missing.
            payment.digest = (0, 0, 0, 0)
            Terminal.note("names and texts of \(id) are not sent again: only 'resumes' at a gateway does that")
        }
        try await options.finish(options.pay(payment, as: nil, with: client, isRepeated: false, wait: wait.duration))
        if payment.kind == .sign {
            Terminal.note("'suanpan payment \(payment.id)' has the number of the agreement")
        }
    }

    /// Reports a payment that this command has not sent.
    private func report(_ id: PaymentID, earlier result: RecordResult) throws {
        let report = PaymentReport(id, result, isRepeated: true, in: options.workspace)
        if report.outcome == .accepted { Terminal.note("the purchase was paid before: nothing was paid now") }
        try options.finish(report)
    }
}
