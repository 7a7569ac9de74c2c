import ClearingModel
import Client
import LocalCluster
import Participants
import Settlement
import SuanpanClient
import Text
import Wire

extension DirectoryContents {
    /// An organisation has a participant for each currency. Together they exchange one for the other.
    var exchangeProviders: [Participant] { participants.filter { $0.kind == .fxProvider } }

    /// The participants that simulated banks may play. An FX provider that approves a source leg must also pay the
    /// payee, so 'suanpan simulate fx-provider' plays it.
    var banks: [ParticipantID] { participants.filter { $0.kind != .fxProvider }.map(\.id) }
}

/// Subscribes to all payments that the FX providers make and get, from the oldest one that the cluster keeps.
struct ExchangeWatch {
    /// Its certificate names all FX providers.
    let client: SuanpanClient
    private let payments: PastPayments<ExchangeBook>

    init(_ workspace: Workspace) throws {
        let reader = try Access.asRegulator(workspace, timeoutSeconds: 5)
        defer { reader.close() }
        let providers = try workspace.query { try DirectoryContents(reader).exchangeProviders }
        guard !providers.isEmpty else { throw LaunchError.noExchangeProvider(in: workspace) }
        client = try SuanpanClient(
            topology: reader.topology, identities: [Access.bureau(for: providers.map(\.id), workspace)],
            timeoutSeconds: 2)
        payments = PastPayments(
            of: .none, .all, from: client.clearingShards, in: workspace, client,
            into: ExchangeBook(providers: providers)
        ) { book, lines in book.receive(lines) }
    }

    func close() { client.close() }

    /// Waits for the notifications of everything that was decided before. Ctrl-C ends the wait with an error.
    func catchUp() throws { try payments.catchUp() }

    /// Throws an error if the subscription was refused.
    func requireSubscription() throws { try payments.requireSubscription() }

    var exchanges: [Exchange] { payments.use { $0.exchanges } }

    /// Learns from the reply to a record of a provider. No subscription notifies a provider that a payer has cancelled
    /// its source leg, or that a business day is over.
    func receive(_ result: RecordResult, of record: Instruction) {
        switch result {
        case .decided(let decision): payments.use { $0.receive([FeedLine(decision, record)]) }
        case .expired: payments.use { $0.markExpired(record) }
        // These results do not say how the record has ended.
        case .conflict, .refused, .unknown: break
        }
    }

    /// What the providers have to do now.
    func takeSteps() -> [ExchangeBook.Step] {
        let now = Clocks.wall()
        return payments.use { $0.takeSteps(at: now) }
    }
}

extension LaunchError {
    /// - Parameter currency: the currency that nobody has; `nil` = there is no FX provider at all.
    static func noExchangeProvider(of currency: UInt16? = nil, in workspace: Workspace) -> LaunchError {
        .failed(
            "the cluster has no active FX provider" + (currency.map { " for \(Money.letters($0))" } ?? "")
                + ": 'suanpan participants import FILE\(workspace.flag)' adds one, as a participant of the kind "
                + "fxProvider for each currency")
    }
}
