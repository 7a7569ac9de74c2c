import ArgumentParser
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanGatewayModel
import SuanpanText
import SuanpanWorkload

struct AgreementSign: PaymentRetry {
    static let configuration = CommandConfiguration(
        commandName: "sign", abstract: "Sign an agreement and make its first payment, atomically.",
        discussion: """
            The bank responds with the number of the agreement. 'suanpan pay --agreement NUMBER --authorise' debits \
            the payer under it.

            Exit codes: 0 accepted, 1 rejected or refused, 2 unknown or awaiting authorisation. After 2 or Ctrl-C, run \
            the command again with --id and the id that it has shown. So nobody signs or pays twice.

            Example:
              suanpan agreement sign --debtor 17 --amount 25.00 --maximum 500.00
            """)
    @Option(help: "The payer's bank: an id, name, BIC or member id.") var debtor: ParticipantOption
    @Option(help: "The payer's account at this bank (default: none, as in 'suanpan pay').")
    var account: AccountOption?
    @Option(help: "The institution that may debit: a participant with a certificate in the workspace.")
    var instructing = ParticipantOption.first
    @Option(help: "Who gets the first payment (default: the institution).")
    var creditor: ParticipantOption?
    @Option(help: "The first payment, as in 25.00 (default: only sign).") var amount: MoneyOption?
    @Option(help: "The largest amount of a later payment, as in 500.00 (default: no limit).") var maximum: MoneyOption?
    @Option(help: "The last day of the agreement, as in 20271231 (default: it has no end).") var until: BusinessDay?
    @Option(help: "The ISO 4217 code, as in CNY (default: the debtor's currency).") var currency: CurrencyOption?
    @Option(help: "To try again: the id of the signing, as the first try has shown it.") var id: PaymentID?
    @Option(in: DurationOption.waits, help: "How long to wait for the bank's response, as in 5s.")
    var wait = DurationOption(seconds: 10)
    @OptionGroup var options: PaymentOptions

    var isRepeated: Bool { id != nil }

    func run() async throws {
        let workspace = options.workspace
        let debtor = try await debtor.id(in: workspace, flag: "--debtor")
        let institution = try await instructing.id(in: workspace, flag: "--instructing")
        let creditor = try await creditor?.id(in: workspace, flag: "--creditor") ?? institution
        let client = try options.client(of: institution)
        defer { client.close() }
        let currency = try await options.currency(currency, of: debtor)
        let amount = try amount?.minorUnits(in: currency) ?? 0
        let maximum = try maximum?.minorUnits(in: currency, flag: "--maximum") ?? 0
        let id = try await client.id(given: id, debtor: debtor, instructing: institution)
        if let until, until < id.day { throw Failure.usage("--until \(until.compactText): this day is over") }
        var signing = Instruction.sign(
            id, paying: amount, currency: currency, to: creditor, maximumAmount: maximum, validUntil: until ?? .none,
            timeout: .tenths(LoadAuthorisations.usualTimeout))
        signing.debtorAccount = try account?.token(at: debtor, in: workspace) ?? 0
        let plan = "signing an agreement" + (amount == 0 ? "" : ", and paying \(signing.money)")
        let report = try await options.payOnce(
            signing, as: self.id, plan, with: client, isRepeated: isRepeated, wait: wait.duration,
            hint: "Ctrl-C ends the wait, not the signing")
        guard report.outcome == .accepted else { return try options.finish(report) }
        // Only the record of the bank's approval has the number. The outcome is known, so no error may hide it.
        guard let number = try? await client.payment(id)?.instruction?.agreement else {
            Terminal.note("'suanpan payment \(id)' has the number of the agreement")
            return try options.finish(report)
        }
        try options.finish(report, adding: ["agreement": number], text: "\(report.text)\nagreement \(number) is signed")
    }
}
