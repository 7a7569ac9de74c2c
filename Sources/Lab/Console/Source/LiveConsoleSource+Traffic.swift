import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanClientCore
import SuanpanCommandSupport
import SuanpanSupervisor
import SuanpanWire
import SuanpanWorkload

/// Watches payments, and sends some.
extension LiveConsoleSource {
    /// How many records of each shard are read again for a page that has just opened.
    private static let recentRecords: UInt64 = 20

    package nonisolated func meters() async throws -> [NodeID: NodeMeters] {
        let pages = try await Nodes(of: workspace, topology()).metrics()
        return pages.mapValues { NodeMeters($0) }
    }

    package nonisolated func follow(withRecent: Bool, _ receive: @Sendable ([PaymentNotification]) async -> Bool)
        async throws
    {
        let client = try await subscriber()
        let filter: FeedFilter = [.instructed, .authorisations]
        var silent = Set(client.clearingShards)
        var start: FeedCursor?
        for try await batch in client.events(filter: filter) {
            guard await receive(batch.events) else { return }
            // The first batch of each shard says where its log ends.
            silent.remove(batch.shard)
            guard withRecent, silent.isEmpty else { continue }
            start = batch.cursor
            break
        }
        guard var start else { return }
        for shard in client.clearingShards {
            start[shard] = Ordinal(max(start[shard].rawValue, Self.recentRecords) - Self.recentRecords)
        }
        for try await batch in client.events(filter: filter, from: start) {
            guard await receive(batch.events) else { return }
        }
    }

    package func outcomes(of ids: [TransactionID]) async throws -> [Decision] {
        try await query { try await $0.query(ids) }
    }

    // MARK: - Commands

    package nonisolated func pay() async throws -> TransactionID {
        let population = try simulated()
        let institution = population.instructing[0].participant
        let client = try workspace.admin.asParticipant(institution, timeout: .seconds(5))
        defer { client.close() }
        let id = try await querying {
            try await client.newID(debtor: population.banks[0].participant, instructing: institution)
        }
        var payment = Instruction(
            id: id, kind: .gatewayPayment, amount: 5_200, currency: Population.currency, creditor: institution)
        payment.requestAuthorisation()
        // The trace of the id says what became of it, also if nobody knows yet.
        _ = try await RecordResult { try await client.pay(payment) }
        return id
    }

    package nonisolated func load(_ plan: LoadPlan) async throws -> LoadResult {
        _ = try simulated()
        var load = try await configureLoad(plan)
        load.mix = .clearing
        return try await LoadRunner.run(load)
    }

    /// The console moves only the money of generated participants.
    private nonisolated func simulated() throws -> Population {
        let state = try workspace.state()
        guard state.hasBanks, state.participants > 0 else {
            throw Failure(
                .notAllowed,
                "the console pays only in a cluster with generated participants and simulated banks: use "
                    + "'suanpan pay' or 'suanpan load'")
        }
        return Population.generate(count: state.participants)
    }
}
