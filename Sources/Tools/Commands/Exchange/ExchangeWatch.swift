import ClearingModel
import Client
import LocalCluster
import Participants
import SuanpanClient
import Synchronization
import Text

/// Follows all payments that the FX providers make and get, from the oldest one that the cluster keeps.
final class ExchangeWatch: Sendable {
    /// Its certificate names all FX providers.
    let client: SuanpanClient
    private let book: Mutex<ExchangeBook>

    private init(_ client: SuanpanClient, _ book: ExchangeBook) {
        self.client = client
        self.book = Mutex(book)
    }

    /// Calls `body` when the watch knows everything that was decided before, and keeps it current meanwhile.
    static func run<Result: Sendable>(
        in workspace: Workspace, _ body: @escaping @Sendable (ExchangeWatch) async throws -> Result
    ) async throws -> Result {
        let reader = try Access.asRegulator(workspace, timeout: .seconds(5))
        defer { reader.close() }
        // An organisation has a participant for each currency. Together they exchange one for the other.
        let providers = try await workspace.query { try await reader.allParticipants() }.filter {
            $0.kind == .fxProvider
        }
        guard !providers.isEmpty else { throw LaunchError.noExchangeProvider(in: workspace) }
        let client = try SuanpanClient(
            topology: reader.topology, identities: [Access.bureau(for: providers.map(\.id), workspace)],
            timeout: .seconds(2))
        defer { client.close() }
        let (book, _, cursor) = try await client.pastPayments(
            of: .none, .all, from: client.clearingShards, in: workspace, into: ExchangeBook(providers: providers)
        ) { book, lines in book.receive(lines) }
        let watch = ExchangeWatch(client, book)
        return try await withThrowingTaskGroup { group in
            group.addTask { try await body(watch) }
            group.addTask {
                for try await batch in client.events(filter: .all, from: cursor) {
                    watch.book.withLock { $0.receive(batch.events) }
                }
                throw CancellationError()
            }
            defer { group.cancelAll() }
            return try await group.next()!
        }
    }

    var exchanges: [Exchange] { book.withLock { $0.exchanges } }

    /// Learns from the reply to a record of a provider. No subscription notifies a provider that a payer has cancelled
    /// its source leg, or that a business day is over.
    func receive(_ result: RecordResult, of record: Instruction) {
        switch result {
        case .decided(let decision): book.withLock { $0.receive([FeedLine(decision, record)]) }
        case .expired: book.withLock { $0.markExpired(record) }
        // These results do not say how the record has ended.
        case .conflict, .refused, .unknown: break
        }
    }

    /// What the providers have to do now.
    func takeSteps() -> [ExchangeBook.Step] {
        let now = Clocks.wall()
        return book.withLock { $0.takeSteps(at: now) }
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
