import ArgumentParser
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanGatewayModel
import SuanpanProducts
import SuanpanText

struct PayCommand: PaymentRetry {
    private static let example = """
        Example:
          suanpan pay --debtor 17 --creditor 2 --amount 52.00 --currency CNY
        """
    static let configuration = CommandConfiguration(
        commandName: "pay", abstract: "Submit one payment, and show its outcome.",
        usage: """
            suanpan pay --debtor WHO --creditor WHO --amount AMOUNT [<options>]
            suanpan pay --id ID --creditor WHO --amount AMOUNT [<options>]
            """,
        discussion: """
            With --authorise, the debtor's bank must approve the payment, and the command waits up to --timeout for \
            the outcome. If the cluster has no simulated banks, 'suanpan simulate bank' starts some.

            The id is the idempotency key: the same --id gets the same outcome, and pays once. If its reference is a \
            text, and has paid the same creditor and amount under another date, nothing is sent without --confirm-new.

            Exit codes: 0 accepted, 1 rejected or refused, 2 unknown or awaiting authorisation. A refusal with --id is \
            2, because an earlier try may have been accepted.

            \(example)
              suanpan cluster up --card-link --detach
              suanpan pay --debtor 3006 --card tok_visitor --creditor 2 --amount 52.00
            """)
    @Option(help: "Who pays: an id, name, BIC or member id.") var debtor: ParticipantOption?
    @Option(help: "Who submits the payment: a participant with a certificate in the workspace (default: 1).")
    var instructing: ParticipantOption?
    @Option(help: "Who is paid: an id, name, BIC or member id.") var creditor: ParticipantOption?
    @Option(help: "The amount, with all decimals of its currency, as in 52.00.") var amount: MoneyOption?
    @Option(help: "The ISO 4217 code, as in CNY (default: the debtor's currency).") var currency: CurrencyOption?
    @Option(
        help: """
            agreementDebit, gatewayPayment, payout, qrMerchantPresented or qrConsumerPresented (default: \
            agreementDebit with --agreement, otherwise gatewayPayment).
            """,
        completion: .list(PayCommand.kinds.map { "\($0)" }), transform: PayCommand.kind)
    var kind: InstructionKind?
    @Option(help: "For an agreementDebit: the number of the agreement. The debtor's bank is asked to check it.")
    var agreement: UInt64?
    @Option(help: "Instead of --debtor and --instructing, the whole id: \(PaymentID.form).")
    var id: PaymentID?
    @Flag(help: "With --id: this is a new order, although another date has its reference.") var confirmNew = false
    @Option(help: "The payer's account. A bank with blocked accounts needs it. A test account needs --authorise.")
    var account: AccountOption?
    @Option(help: "Pay with a foreign card: its token, as in tok_visitor. The debtor is its card network.")
    var card: String?
    @Flag(help: "Request authorisation from the debtor's bank.") var authorise = false
    @Flag(help: "Request authorisation from the creditor's side instead.") var authoriseCreditor = false
    @Option(
        in: DurationOption.responseTimeouts,
        help: "How long the authoriser may take, as in 3s. Its own response timeout applies if that is longer.")
    var responseTimeout: DurationOption?
    @OptionGroup var options: PaymentOptions

    var isRepeated: Bool { id != nil }

    private static let kinds = InstructionKind.allCases.filter(\.isPlain)

    private static func kind(_ name: String) throws -> InstructionKind {
        if let kind = kinds.first(where: { "\($0)" == name }) { return kind }
        throw ValidationError("choose one of \(kinds.map { "\($0)" }.joined(separator: ", "))")
    }

    func run() async throws {
        try checkOptions()
        let workspace = options.workspace
        let debtor = try await debtor?.id(in: workspace, flag: "--debtor")
        let creditor = try await creditor?.id(in: workspace, flag: "--creditor")
        guard let debtor = id?.transaction.debtor ?? debtor, let creditor, let amount else {
            throw Failure.usage("missing: \(missing.joined(separator: ", "))\n\(Self.example)")
        }
        let named = try await instructing?.id(in: workspace, flag: "--instructing")
        let instructing = id?.transaction.instructing ?? named ?? ParticipantID(1)
        let client = try options.client(of: instructing)
        defer { client.close() }
        let currency = try await options.currency(currency, of: debtor)
        let minorUnits = try amount.minorUnits(in: currency)
        var ledgerID = try await client.id(given: id, debtor: debtor, instructing: instructing)
        if id == nil, try workspace.isLocal() {
            let day = try await client.testDay(of: client.topology.slots.home(of: debtor))
            ledgerID = TransactionID(debtor: debtor, instructing: instructing, day: day, sequence: ledgerID.sequence)
        }
        var payment = Instruction(
            id: ledgerID,
            // A bank declines an agreement debit that names no agreement.
            kind: kind ?? (agreement == nil ? .gatewayPayment : .agreementDebit), amount: minorUnits,
            currency: currency, creditor: creditor)
        payment.agreement = agreement ?? 0
        payment.debtorAccount = try account?.token(at: debtor, in: workspace) ?? 0
        if let card {
            let reader = try options.regulator()
            defer { reader.close() }
            guard
                try await reader.allParticipants().contains(where: { $0.id == debtor && $0.kind == .crossBorderGateway }
                )
            else { throw Failure.usage("--card: participant \(debtor) is no card network; a new cluster's is 3006") }
            payment.debtorAccount = try workspace.accountKey().token(of: card, at: debtor)
            if try workspace.cards()?.network == debtor, try workspace.supervisedCards() == nil {
                Terminal.note("this payment needs a card link: 'suanpan cluster up --card-link' starts one")
            }
        }
        // The ledger keeps no agreements, so only the bank can tell whether this one was signed, and still holds.
        var needsBank = payment.kind == .agreementDebit && debtor != instructing
        // The first try may have come from a program that does not ask.
        if needsBank, id != nil, let first = try await client.payment(payment.id)?.instruction {
            needsBank = first.authorisedBy == .debtor
        }
        if needsBank, authoriseCreditor {
            throw Failure.usage("the debtor's bank authorises an agreementDebit: leave out --authorise-creditor")
        }
        if authorise || authoriseCreditor || card != nil || needsBank {
            payment.requestAuthorisation(
                by: authoriseCreditor ? .creditor : .debtor, timeout: responseTimeout?.duration ?? .zero)
        }
        if let id {
            try await requireOpenDay(of: id, with: client)
            if !confirmNew { try await requireNewOrder(payment, as: id, with: client) }
        }
        // If Ctrl-C ends the command early, the user can type it again with this id, and nobody is paid twice.
        // A name may have moved since an earlier try, so a retry shows who it is.
        if id == nil || self.creditor?.text != "\(creditor)" {
            let route = await options.route(from: debtor, to: creditor)
            Terminal.note("\(id ?? PaymentID(payment.id))  submitting \(payment.money), \(route)")
        }
        // The wait outlasts the authoriser's time, and the rejection that follows it. A card network has ten seconds.
        let authorisation = max(responseTimeout?.duration ?? .zero, .seconds(card == nil ? 0 : 10))
        let wait = options.givenTimeout?.duration ?? max(options.timeout.duration, authorisation + .seconds(2))
        try await options.finish(options.pay(payment, as: id, with: client, isRepeated: isRepeated, wait: wait))
    }

    /// A payment of a later day could be neither made nor cancelled.
    private func requireOpenDay(of id: PaymentID, with client: SuanpanClient) async throws {
        let (day, now) = (id.transaction.day, Clocks.wall())
        guard day > client.topology.calendar.lastDay(soonAfter: now),
            try await day > client.lastPayableDay(of: client.topology.slots.route(id.transaction), at: now)
        else { return }
        throw Failure.usage("--id \(id): business day \(day.compactText) is not open yet, so nothing was sent")
    }

    /// Refuses a text reference that stands for the same order under another date, unless this id has an outcome.
    private func requireNewOrder(_ payment: Instruction, as id: PaymentID, with client: SuanpanClient) async throws {
        guard id.check != nil else { return }
        let days = client.topology.days(keptBeside: payment.id.day, at: Clocks.wall())
        let others = (days.lowerBound.rawValue...days.upperBound.rawValue).compactMap {
            PaymentID(
                debtor: payment.id.debtor, instructing: payment.id.instructing, day: BusinessDay($0),
                reference: id.reference)
        }.filter { $0 != id }
        let standing = try await client.standing(among: others.map(\.transaction))
        let first = others.last { standing[$0.transaction]??.instruction?.isSameOrder(as: payment) == true }
        guard let first, try await client.payment(payment.id) == nil else { return }
        throw Failure(
            .possibleDuplicate,
            "nothing was sent: the same reference, creditor and amount were sent as \(first). Retry with that --id, "
                + "or add --confirm-new if this is a new order")
    }

    private func checkOptions() throws(Failure) {
        if id != nil, debtor != nil || instructing != nil {
            throw Failure.usage(
                "--id names the debtor and the instructing participant: leave out --debtor and --instructing")
        }
        if confirmNew, id == nil { throw Failure.usage("--confirm-new goes with --id") }
        if agreement != nil, kind ?? .agreementDebit != .agreementDebit {
            throw Failure.usage("--agreement goes with --kind agreementDebit")
        }
        if let currency { _ = try amount?.minorUnits(in: currency.number) }
        if let card, card.isCardNumber || !card.isAccountNumber {
            throw Failure.usage("--card: give the card network's token, as in tok_visitor, and never a card number")
        }
        if card != nil, account != nil { throw Failure.usage("give --card or --account, not both") }
        if card != nil, authoriseCreditor {
            throw Failure.usage("the issuer authorises --card: leave out --authorise-creditor")
        }
        if authorise, authoriseCreditor { throw Failure.usage("give --authorise or --authorise-creditor, not both") }
        if responseTimeout != nil, !authorise, !authoriseCreditor, agreement == nil, kind != .agreementDebit {
            throw Failure.usage("--response-timeout goes with --authorise or --authorise-creditor")
        }
    }

    /// The flags that the payment still needs.
    private var missing: [String] {
        let flags = [
            ("--debtor", debtor == nil && id == nil),
            ("--creditor", creditor == nil), ("--amount", amount == nil),
        ]
        return flags.filter { $0.1 }.map { $0.0 }
    }
}
