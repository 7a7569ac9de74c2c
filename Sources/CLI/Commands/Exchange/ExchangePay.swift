import ArgumentParser
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanFX
import SuanpanLocalCluster
import SuanpanText

struct ExchangePay: PaymentRetry {
    static let configuration = CommandConfiguration(
        commandName: "pay", abstract: "Pay in one currency, and let the payee get another one.",
        discussion: """
            A foreign wallet pays a merchant's QR code at the gateway: it scans the code, requests a quote, and pays \
            its price. With --creditor, any participant pays one that has another currency. The rates are in rates.csv.

            The FX provider authorises the source leg, after it has reserved the destination leg for the payee. So the \
            payer's bank gets no authorisation request. If the bank must approve, it submits the payment itself.

            Exit codes: 0 both legs are accepted, 1 the payee gets nothing, 2 unknown. After 2 or Ctrl-C, run the \
            command again with --id and the id that it has shown first. So nobody pays twice.

            Examples:
              suanpan exchange pay --merchant 5005 --amount 88.00
              suanpan qr make --merchant 5001 --amount 250.00 --json > code.json
              suanpan exchange pay "$(cut -d'"' -f4 code.json)"
              suanpan exchange pay --creditor 2 --amount 77.50
            """)
    @Argument(help: "The text of a merchant's QR code, in quotes.") var code: String?
    @Option(help: "Instead of a code: the merchant whose static code is paid.") var merchant: UInt64?
    @Option(help: "Instead of a code: the participant that is paid.") var creditor: ParticipantOption?
    @Option(help: "What the payee gets, as in 88.00, unless the code has it.") var amount: MoneyOption?
    @Option(help: "Its ISO 4217 code, as in CNY (default: the payee's currency).") var currency: CurrencyOption?
    @Option(help: "Who pays: an id, name, BIC or member id (default: the foreign wallet, usually 3003).")
    var debtor: ParticipantOption?
    @Option(help: "Who submits the payment: a participant with a certificate in the workspace (default: the debtor).")
    var instructing: ParticipantOption?
    @Option(help: "What the payer pays, as in 11.36 (default: the quote).") var sourceAmount: MoneyOption?
    @Option(help: "Its ISO 4217 code, as in EUR (default: the debtor's currency).") var sourceCurrency: CurrencyOption?
    @Option(help: "To try again: the id of the source leg, as the first try has shown it.") var id: TransactionID?
    @Option(
        in: DurationOption.responseTimeouts,
        help: "With --creditor: how long the provider may take, as in 30s, if its own response timeout is shorter.")
    var responseTimeout = DurationOption(seconds: 10)
    @OptionGroup var options: PaymentOptions

    var isRepeated: Bool { id != nil }
    var workspace: Workspace { options.workspace }

    func run() async throws {
        guard [code != nil, merchant != nil, creditor != nil].count(where: { $0 }) == 1 else {
            throw FlagError("give one of a QR code, --merchant and --creditor: who is paid?")
        }
        guard let debtor = try await debtor?.id(in: workspace, flag: "--debtor") ?? workspace.state().foreign?.wallet
        else { throw FlagError("missing: --debtor, because this cluster has no foreign wallet") }
        let institution = try await instructing?.id(in: workspace, flag: "--instructing") ?? debtor
        let reader = try options.regulator()
        defer { reader.close() }
        let sourceID = try await reader.id(given: id, debtor: debtor, instructing: institution)
        // A retry has the price of the first try, even if the rate has changed.
        let earlier = isRepeated && sourceAmount == nil ? try await reader.payment(sourceID)?.instruction : nil
        let price = earlier?.order == nil ? nil : earlier?.amount
        guard let creditor = try await creditor?.id(in: workspace, flag: "--creditor") else {
            return try await payCode(as: sourceID, earlier: price, reader)
        }
        let (receiver, order, delivered) = try parties(from: debtor, to: creditor, await reader.allParticipants())
        let paid =
            try sourceAmount?.minorUnits(in: receiver.currency, flag: "--source-amount") ?? price
            ?? quote(order.amount, from: receiver.currency, to: delivered.currency)
        let client = try options.client(of: institution)
        defer { client.close() }
        let payment = Instruction.sourceLeg(
            sourceID, paying: paid,
            currency: receiver.currency, to: receiver.id, for: order, timeout: responseTimeout.duration)
        // After the timeout, the shard may need a moment to end the payment.
        let wait = max(responseTimeout.duration, .tenths(receiver.responseTimeout)) + .seconds(5)
        let plan = await "submitting \(payment.money) for \(delivered), \(options.route(from: debtor, to: creditor))"
        let source = try await options.payOnce(
            payment, plan, with: client, isRepeated: isRepeated, wait: wait,
            hint: "Ctrl-C ends the wait, not the exchange: see 'suanpan exchange list\(workspace.flag)'")
        if source.outcome == .authorisationRequired {
            // The usual advice is to confirm the payment. But the provider is its only authoriser.
            Terminal.note(
                "nothing was paid: participant \(debtor) must send the payment itself, with --instructing \(debtor)")
            return try options.finish(source, text: "\(source.id)  \(source.headline)")
        }
        if source.outcome == .agreementMissing || source.outcome == .agreementExpired {
            // The provider's agreement is its quote, and nobody can sign one.
            Terminal.note("nothing was paid: \(payment.money) is no valid quote. Leave out --source-amount and --id")
            return try options.finish(source, text: "\(source.id)  \(source.headline)")
        }
        if source.exitStatus == ExitStatus.failed { Terminal.note("nothing was paid") }
        try options.finish(source)

        let leg = payment.id.destinationLeg(by: order.provider)
        let end = try? await reader.finalOutcome(of: leg, within: wait)
        if end?.outcome != .accepted {
            Terminal.note(
                "participant \(creditor) is not paid yet. The provider pays it, or refunds the source leg: see "
                    + "'suanpan exchange list\(workspace.flag)'")
        }
        let destination = PaymentReport(leg, end.map { .decided($0) } ?? .unknown, isRepeated: true, in: workspace)
        // The payer can do nothing about the destination leg, so it gets no advice.
        try options.finish(destination, text: "\(leg)  \(destination.headline)")
    }

    @inline(never)
    private func quote(_ amount: UInt64, from: UInt16, to: UInt16) throws -> UInt64 {
        let path = try workspace.gatewayFile().exchange.map { workspace.path($0.rates) } ?? workspace.ratesFile
        let (rates, now) = (RateFile(path: path) { Terminal.note($0) }, Clocks.wall())
        do {
            return try rates.table(at: now).quote(amount: amount, from: from, to: to, at: now).price
        } catch {
            throw LaunchError.failed("\(error): see \(path)")
        }
    }

    /// Which participant of the FX provider gets the source leg, and what the payee gets from whom.
    private func parties(
        from debtor: ParticipantID, to creditor: ParticipantID, _ all: [Participant]
    ) throws -> (receiver: Participant, order: ExchangeOrder, delivered: Money) {
        func participant(_ id: ParticipantID) throws -> Participant {
            if let known = all.first(where: { $0.id == id }) { return known }
            throw LaunchError.unknownParticipant(id, in: workspace)
        }
        func provider(of currency: UInt16) throws -> Participant {
            let known = all.first { $0.kind == .fxProvider && $0.currency == currency && $0.status == .active }
            guard let known else { throw LaunchError.noExchangeProvider(of: currency, in: workspace) }
            return known
        }
        let (payer, payee) = (try participant(debtor), try participant(creditor))
        guard payer.currency != payee.currency else {
            throw LaunchError.failed(
                "participants \(payer.id) and \(payee.id) have the same currency, \(Money.letters(payer.currency)): "
                    + "use 'suanpan pay\(workspace.flag)'")
        }
        try sourceCurrency?.require(payer.currency, of: "debtor \(payer.id)", flag: "--source-currency")
        try currency?.require(payee.currency, of: "creditor \(payee.id)")
        guard let amount else { throw FlagError("missing: --amount, what the payee gets") }
        let order = ExchangeOrder(
            amount: try amount.minorUnits(in: payee.currency), payee: payee.id,
            provider: try provider(of: payee.currency).id)
        return (try provider(of: payer.currency), order, Money(order.amount, currency: payee.currency))
    }
}
