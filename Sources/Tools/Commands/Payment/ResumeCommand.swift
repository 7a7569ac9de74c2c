import ArgumentParser
import ClearingModel
import Client
import CommandSupport
import LocalCluster
import SuanpanClient
import Wire

struct ResumeCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "resume", abstract: "Resume a purchase whose payment has failed.",
        discussion: """
            'suanpan payment ID' says why the payment has failed, and what the payer can do. When that is done, \
            this pays under a new id. With --from, the payer uses another account.

            A purchase is paid once, even if two programs resume it at the same time. If it has been resumed before, \
            the command continues with the last payment for it.

            Exit codes: 0 paid, now or before, 1 not paid, 2 unknown or awaiting authorisation.

            Examples:
              suanpan pay --id 17-1-$(TZ=UTC-8 date +%Y%m%d)-3 --creditor 2 \\
                --amount 900.00 || echo "it needs authorisation"
              suanpan payment resume 17-1-$(TZ=UTC-8 date +%Y%m%d)-3
            """)
    @OptionGroup var location: WorkspaceOptions
    @Argument(help: "A failed payment: DEBTOR-INSTRUCTING-YYYYMMDD-SEQUENCE") var id: String
    @Option(help: "Pay from another account: BANK:ACCOUNT, as in 18:42.") var from: String?
    @Option(help: "The number of the agreement, if the payer has signed a new one.") var agreement: UInt64?
    @Option(help: "How long to wait for a bank's response, as in 5s.") var wait = "10s"
    @Option(help: "How long to wait for the cluster's reply.") var timeout = DurationOption(seconds: 10)
    @Flag(help: "Print JSON.") var json = false

    func run() throws {
        let workspace = location.workspace
        let first = try parseID(id)
        let account = try from.map { try CustomerAccount($0, flag: "from", in: workspace) }
        let maximumWait = try parseWait(wait)
        let client = try Access.asParticipant(first.instructing, workspace, timeoutSeconds: timeout.seconds)
        defer { client.close() }
        let purchase = Purchase(first: first, client: client, workspace: workspace, maximumWait: maximumWait)
        if let result = try purchase.liveResult(for: first) { return try report(first, earlier: result) }
        let failed = try findRecord(of: first, in: workspace)
        guard failed.payment.kind?.isPayment == true else {
            throw LaunchError.failed("\(first) was cancelled, or is no payment: it cannot be resumed")
        }
        if account != nil, first.debtor == first.instructing {
            throw FlagError("--from: no customer pays \(first), but participant \(first.debtor) itself")
        }
        if agreement != nil, failed.payment.kind != .agreementDebit {
            throw FlagError("--agreement: \(first) is no agreementDebit, so it has no agreement")
        }
        let next = try client.newID(debtor: account?.bank ?? first.debtor, instructing: first.instructing)
        var payment = failed.payment.resumed(as: next, from: account?.number)
        if let agreement { payment.agreement = agreement }
        if failed.decision.outcome == .authorisationRequired {
            // Without its authorisation request, the payee's side could not decline the payment.
            guard payment.authorisedBy != .creditor else {
                throw LaunchError.failed(
                    "\(first) is authorised by the payee's side, and a payment has one authoriser: "
                        + "participant \(first.debtor) must send it itself")
            }
            payment.requestAuthorisation()
        }
        if let (last, result) = try purchase.register(next) { return try report(last, earlier: result) }
        let result = try client.pay(payment, maximumWait: maximumWait)
        try PaymentText.report(next, result, to: payment.creditor, isRepeated: false, json: json, in: workspace)
        if payment.kind == .sign {
            Terminal.note("'suanpan agreement show\(workspace.flag)' has the number of the agreement")
        }
    }

    /// Reports a payment that this command has not sent.
    private func report(_ id: TransactionID, earlier result: RecordResult) throws {
        if case .decided(let decision) = result, decision.outcome == .accepted {
            Terminal.note("the purchase was paid before: nothing was paid now")
        }
        try PaymentText.report(id, result, isRepeated: true, json: json, in: location.workspace)
    }
}
