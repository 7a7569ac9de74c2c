import SuanpanAudit
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanFX
import SuanpanFaults
import SuanpanFiles
import SuanpanText
import SuanpanWire
import SuanpanWorkload
import SuanpanWorkspace
import Synchronization

/// What a load and an audit need to know about a cluster.
extension Workspace {
    /// - Parameter asBureau: whether the load has one certificate for all institutions, if it can be issued here.
    package func loadConfiguration(plan: LoadPlan, asBureau: Bool = false, banks: BankTable? = nil) async throws
        -> LoadConfiguration
    {
        let state = try state()
        try admin.requireRunning()
        let client = try admin.asRegulator()
        defer { client.close() }
        var population =
            state.participants > 0 ? Population.generate(count: state.participants) : try await population(client)
        // Generated payments have no messages, which the participants of a gateway expect.
        let atGateway = GatewayParticipants(self).now
        population.participants.removeAll { atGateway.contains($0.id) }
        population.instructing.removeAll { atGateway.contains($0.participant) }
        population.banks.removeAll { atGateway.contains($0.participant) }
        var table: BankTable? = banks
        if let banks {
            let known: [Participant] = try await client.allParticipants().filter { !atGateway.contains($0.id) }
            try table?.takeTimeouts(of: known)
            (population.banks, population.participants) = (banks.shares, known)
        }
        guard !population.instructing.isEmpty, !population.banks.isEmpty else {
            throw Failure(
                .experiment, "no participants for a load: it needs a bank and an institution without a gateway")
        }
        let institutions = population.instructing.map(\.participant)
        var configuration = LoadConfiguration(
            topology: try topology(),
            identities: try asBureau && certificates.canIssue
                ? Access.bureaus(for: certificates.participants.filter { !atGateway.contains($0) }, self)
                : Access.identities(institutions, self),
            population: population, plan: plan)
        configuration.banks = table
        configuration.firstDay = try await client.payableDay(of: ShardID(1))
        let floorLimits: [UInt64] = population.permissions.map(\.floorLimit).filter { $0 > 0 }
        configuration.largestDebit = state.hasBanks ? Population.smallAmount : floorLimits.min() ?? .max
        let running = try supervision()?.children.filter(\.isRunning) ?? []
        configuration.processes = running.filter { $0.node != nil || $0.name.hasPrefix("bank") }.map(\.pid)
        // The console polls the file, and the last seconds of a load follow each other at once.
        let latest: Mutex<[LoadInterval]> = Mutex([])
        configuration.second = { [loadFile] second in
            let seconds: [LoadInterval] = latest.withLock {
                $0 = $0.suffix(3) + [second]
                return $0
            }
            if FileStore.exists(loadFile) { try? FileStore.write(JSON.bytes(seconds), to: loadFile, mode: 0o644) }
        }
        return configuration
    }

    /// Lets visitors pay, as far as the FX provider and the card link run. Experiments do without them, because their
    /// verdicts and figures are about the nodes.
    package func addVisitors(to load: inout LoadConfiguration) throws {
        guard let foreign = try state().foreign else { return }
        let running = try supervision()?.children.filter(\.isRunning) ?? []
        if running.contains(where: { $0.name == "card-link" }) { load.abroad.cardNetwork = foreign.cardNetwork }
        // The wallet's certificate would add to the connections that were asked for.
        guard load.connections == nil, running.contains(where: { $0.child.gateway != nil }) else { return }
        load.identities += Access.identities([foreign.wallet], self)
        let rates = RateFile(path: ratesFile)
        let currency = ForeignParticipants.currency
        load.abroad.wallet = LoadAbroad.Wallet(
            foreign.wallet, currency: currency, receiver: foreign.foreignProvider, provider: foreign.domesticProvider
        ) { amount in
            let now = Clocks.wall()
            return try? rates.table(at: now).quote(amount: amount, from: currency, to: Population.currency, at: now)
                .price
        }
    }

    /// The participants in the directory. All banks send equally many payments, and so do all institutions with a
    /// certificate.
    private func population(_ client: SuanpanClient) async throws -> Population {
        var population = Population.generate(count: Population.minimumCount)
        population.participants = []
        population.permissions = []
        for item in try await client.list(.participants) + client.list(.permissions) {
            if case .participant(let one) = item, one.status == .active { population.participants.append(one) }
            if case .permission(let one) = item, one.status == .active { population.permissions.append(one) }
        }
        let certified = certificates.participants
        let institutions = population.participants.map(\.id).filter { id in
            certified.contains(id)
                && population.permissions.contains { $0.instructing == id && $0.debtors == .every(.bank) }
        }
        // A bank with stand-in uses a gateway, and so takes no generated payments.
        let banks = population.participants.filter { $0.kind == .bank && !$0.hasStandIn }.map(\.id)
        guard !institutions.isEmpty, !banks.isEmpty else {
            throw Failure(
                .experiment,
                "no participants for a load: it needs active banks, and an institution with a certificate and a "
                    + "permission over 'every bank'")
        }
        population.instructing = institutions.map { .init(participant: $0, share: 1 / Double(institutions.count)) }
        population.banks = banks.map { .init(participant: $0, share: 1 / Double(banks.count)) }
        return population
    }

    /// Changes the directory, and waits until the shards know it.
    func changeDirectory(_ changes: [DirectoryChange]) async throws {
        _ = try await admin.shards(behind: admin.change(changes))
    }

    /// Replays the logs of all nodes, and compares them with the journals of a load and of its subscribers.
    package func audit(
        journal: String?, notifications: String? = nil, scope: AuditScope = AuditScope(),
        progress: @escaping @Sendable (String, Double) -> Void = { _, _ in }
    ) async throws -> AuditReport {
        let topology = try topology()
        let directories = Dictionary(uniqueKeysWithValues: topology.nodes.map { ($0.id, dataDirectory($0.id)) })
        // Under another topology, a correct log would look invalid.
        try requireUnchanged(topology)
        return try await auditOnThread { isCancelled in
            Auditor.run(
                topology: topology, directories: directories, journal: journal, notifications: notifications,
                scope: scope, isCancelled: isCancelled, progress: progress)
        }
    }

    /// What the nodes that run say of their replicas now.
    package func reportedStates() async -> [ReportedState] {
        ((try? await admin.reports()) ?? []).flatMap { node in
            node.shards.compactMap { shard in
                shard.runningHash.flatMap { UInt64($0, radix: 16) }.map {
                    ReportedState(
                        cluster: node.cluster, node: NodeID(node.node), shard: ShardID(shard.id),
                        term: Term(shard.term), applied: LogIndex(shard.applied), runningHash: $0)
                }
            }
        }
    }

    /// Replays a backup, and compares it with those states that are of its cluster.
    package func audit(
        backup: String, states: [ReportedState], journal: String?, notifications: String? = nil,
        scope: AuditScope = AuditScope(), progress: @escaping @Sendable (String, Double) -> Void = { _, _ in }
    ) async throws -> AuditReport {
        try await auditOnThread { isCancelled in
            Auditor.run(
                backup: backup, states: states, journal: journal, notifications: notifications, scope: scope,
                isCancelled: isCancelled, progress: progress)
        }
    }
}

extension Participant {
    /// A bank that an experiment admits, with the highest cap.
    static func bank(_ id: ParticipantID, responseTimeout: UInt16) -> Participant {
        Participant(
            id: id, kind: .bank, currency: Population.currency, netDebitCap: Limits.maximumNetDebitCap,
            responseTimeout: responseTimeout)
    }
}

extension BankTable {
    /// Takes each bank's timeout from the directory. Throws an error if the table contradicts that.
    fileprivate mutating func takeTimeouts(of participants: [Participant]) throws(Failure) {
        let known: [ParticipantID: Participant] = Dictionary(participants.map { ($0.id, $0) }) { first, _ in first }
        for (position, bank) in banks.enumerated() {
            let remedy: String = "'suanpan participants import' takes the same file"
            guard let listed = known[bank.id], listed.kind == .bank, listed.status == .active else {
                throw .configuration("\(name): the cluster has no active bank \(bank.id) without a gateway: \(remedy)")
            }
            guard bank.responseTimeout ?? listed.responseTimeout == listed.responseTimeout else {
                let timeout: Int = Int(listed.responseTimeout) * 100
                throw .configuration(
                    "\(name): in the cluster, bank \(bank.id) has a timeout of \(timeout) ms: \(remedy)")
            }
            banks[position].responseTimeout = listed.responseTimeout
        }
    }
}

/// Runs an audit on a thread of its own. If the task is cancelled, the audit ends early, and this throws.
private func auditOnThread(
    _ audit: @escaping @Sendable (_ isCancelled: @escaping () -> Bool) -> AuditReport
) async throws -> AuditReport {
    let isCancelled = Atomic(false)
    let report = try await withTaskCancellationHandler {
        try await onThread { audit { isCancelled.load(ordering: .relaxed) } }
    } onCancel: {
        isCancelled.store(true, ordering: .relaxed)
    }
    try Task.checkCancellation()
    return report
}
