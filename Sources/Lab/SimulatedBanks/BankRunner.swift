import NIOCore
import NIOPosix
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanTestAccounts

package struct BankConfiguration: Sendable {
    package var topology: ClusterTopology
    /// The certificates of the banks. The banks are all participants that they name.
    package var identities: [ClientIdentity]
    /// See `ClientConfiguration.cities`.
    package var cities: [String?] = []
    /// Where the banks keep the agreements that payers sign.
    package var agreementFile: String
    package var behaviour = BankBehaviour()
    /// `nil` = test accounts are accounts like all others.
    package var testAccounts: TestAccountTokens?
    /// Whether the banks also are notified of every payment that they pay or receive, as real banks do to book it.
    package var subscribesToBookings = false
    /// Whether the banks also respond to the requests that were pending before they started. For that, the nodes scan
    /// all retained payments.
    package var isFromStart = false
    /// The banks end after this time. With `nil`, they end when their task is cancelled.
    package var seconds: Double?
    /// The participants for which somebody else responds by now. Called for each batch of requests.
    package var leftOut: @Sendable () -> Set<ParticipantID> = { [] }
    /// Called when the subscriptions to all shards are confirmed.
    package var ready: @Sendable () -> Void = {}
    /// Called with a line of progress after each second in which something has happened, and when the banks have to
    /// wait. `ready` and `live` are called on the event loop of the banks.
    package var live: @Sendable (String) -> Void = { _ in }

    package init(topology: ClusterTopology, identities: [ClientIdentity], agreementFile: String) {
        self.topology = topology
        self.identities = identities
        self.agreementFile = agreementFile
    }
}

package enum BankRunner {
    /// Runs banks on an event loop of their own. When the task is cancelled, the banks take no more requests, and end
    /// once their last responses have results.
    ///
    /// - Throws: `ClientError.refused` if the cluster refuses a subscription.
    package static func run(_ configuration: BankConfiguration) async throws -> BankResult {
        guard !configuration.identities.isEmpty else { throw Failure(.experiment, "there is no bank to simulate") }
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        defer { group.shutdownGracefully { _ in } }
        let loop = group.next()
        let finished = loop.makePromise(of: BankResult.self)
        let started = loop.submit {
            let engine = try BankEngine(configuration, loop: loop, finished: finished)
            engine.begin()
            return NIOLoopBound(engine, eventLoop: loop)
        }
        started.cascadeFailure(to: finished)
        // The driver refers to the engine only weakly. `started` keeps it alive until the end.
        return try await withTaskCancellationHandler {
            try await started.and(finished.futureResult).get().1
        } onCancel: {
            started.whenSuccess { $0.value.interrupt() }
        }
    }
}

extension [Participant] {
    /// The participants that simulated banks may play. An FX provider that approves a source leg must also pay the
    /// payee, and only its card link responds for a card network.
    package var banks: [ParticipantID] { filter { $0.kind != .fxProvider && $0.kind != .crossBorderGateway }.map(\.id) }
}
