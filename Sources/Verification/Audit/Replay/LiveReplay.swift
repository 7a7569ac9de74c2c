import SuanpanClearingModel

/// A record with the model's decision.
package struct ReplayedRecord: Hashable, Sendable {
    package var id: TransactionID
    /// What this record decided; `nil` if this id was decided earlier, or another id with the same fingerprint.
    package var outcome: Outcome?
    package var ledgerTime: WallTime
    package var window: UInt32
}

/// The position and the outcome of a decision.
package struct ReplayedDecision: Hashable, Sendable {
    package var index: LogIndex
    package var slot: Int
    package var outcome: Outcome
}

/// The money of a participant in its home shard.
package struct ReplayedPosition: Hashable, Sendable {
    package var netDebitCap: UInt64
    /// Deposits less withdrawals.
    package var prefunded: Int128
    package var settled: Int128
    /// Σ credits − Σ debits of all windows that are not settled.
    package var net: Int128
    package var available: Int128
    /// Amounts reserved for payments that await authorisation.
    package var reserved: Int128

    package init(
        netDebitCap: UInt64, prefunded: Int128, settled: Int128, net: Int128, available: Int128, reserved: Int128
    ) {
        self.netDebitCap = netDebitCap
        self.prefunded = prefunded
        self.settled = settled
        self.net = net
        self.available = available
        self.reserved = reserved
    }
}

/// What clients can read of the directory, without the blocks.
package struct ReplayedDirectory: Sendable {
    package var version: DirectoryVersion
    package var participants: [Participant]
    package var permissions: [Permission]
    package var merchants: [Merchant]
    package var profiles: [ParticipantProfile]
    package var overrides: CalendarOverrides
    package var windows: WindowState
    /// Whether the directory takes newer items from the shards, between a disaster recovery and the start of its epoch.
    package var isResyncing: Bool
}

/// Runs the audit's model for all shards on committed entries that the caller provides. It reads no files.
///
/// The caller passes the entries of a shard in log order. It passes entries of the directory before a shard logs their
/// pages or uses its windows. Otherwise the order of the shards does not matter. The payloads are not copied, so they
/// must stay valid.
package final class LiveReplay {
    private let findings = Findings()
    private let streams: StreamBook
    private let directory: DirectoryModel
    private var entries: [EntriesInMemory] = []
    private var models: [ShardModel] = []

    /// - Parameters:
    ///   - fingerprintMask: the bits of fingerprints that the ledgers keep. Tests use it to force collisions.
    ///   - idSpan: the ordinals that one table of ids covers, if a test needs fewer than 2³¹.
    package init(
        topology: ClusterTopology, fingerprintMask: UInt64 = .max, limits: ProductLimits = ProductLimits(),
        idSpan: UInt64? = nil
    ) {
        streams = StreamBook(shardCount: topology.shardCount)
        directory = DirectoryModel(topology: topology, findings: findings)
        for shard in 1..<max(topology.shardCount, 0) + 1 {
            let source = EntriesInMemory()
            let model = ShardModel(
                shard: shard, topology: topology, directory: directory, streams: streams, entries: source,
                findings: findings, limits: limits)
            if fingerprintMask != .max { model.collisions = MaskedFingerprints(mask: fingerprintMask) }
            model.outcomes.mask = fingerprintMask
            model.outcomes.tableSpan = idSpan ?? IDTable.span
            entries.append(source)
            models.append(model)
        }
    }

    private func model(_ shard: ShardID) -> ShardModel { models[Int(shard.rawValue) - 1] }

    /// The first problem; `nil` if there is none. An epoch can end a problem of a stream.
    package var problem: String? {
        findings.report.problems.first ?? streams.faults.first ?? directory.windows.faults(of: models).first
    }

    /// Says that the logs may have lost entries of the epochs before this one. Call it before the surviving entries are
    /// applied. Then shards may have used pages and windows that the directory's log lacks.
    package func announce(_ epoch: Epoch) { directory.windows.announce(epoch) }

    /// Applies one committed data entry.
    package func apply(_ payload: UnsafeRawBufferPointer, shard: ShardID, index: LogIndex, term: Term) {
        do throws(DecodeError) {
            if shard.isDirectory {
                try directory.apply(payload, index: index.rawValue, term: term)
            } else {
                entries[Int(shard.rawValue) - 1].add(payload, at: index.rawValue)
                try model(shard).apply(payload, index: index.rawValue, term: term.rawValue)
                if let fault = directory.windows.fault { findings.problem(fault) }
            }
        } catch {
            findings.problem("shard \(shard), entry \(index) cannot be decoded: \(error)")
        }
    }

    // MARK: Results of the model

    /// The running hash after the last applied entry, as defined in docs/reference/entries.md.
    package func runningHash(of shard: ShardID) -> UInt64 { shard.isDirectory ? 0 : model(shard).runningHash }

    /// The record at a position; `nil` if no applied entry has it.
    package func record(of shard: ShardID, at index: LogIndex, slot: Int) -> ReplayedRecord? {
        let outcomes = model(shard).outcomes
        guard let ordinal = outcomes.ordinal(index: index.rawValue, slot: slot),
            let id = outcomes.id(index: index.rawValue, slot: slot), let head = outcomes.head(index: index.rawValue)
        else { return nil }
        return ReplayedRecord(
            id: TransactionID(id), outcome: Outcome(rawValue: outcomes[ordinal]), ledgerTime: WallTime(head.ledgerTime),
            window: head.window)
    }

    /// The instruction at a position.
    package func instruction(of shard: ShardID, at index: LogIndex, slot: Int) -> Instruction? {
        model(shard).outcomes.instruction(at: (index.rawValue, slot))
    }

    /// The last decision of an id; `nil` if there is none. It is final unless the payment is still reserved.
    package func decision(of id: TransactionID, in shard: ShardID) -> ReplayedDecision? {
        let outcomes = model(shard).outcomes
        guard let ordinal = outcomes.find(IDWords(id)), let place = outcomes.place(of: ordinal),
            let outcome = Outcome(rawValue: outcomes[ordinal])
        else { return nil }
        return ReplayedDecision(index: LogIndex(place.index), slot: place.slot, outcome: outcome)
    }

    /// The ordinal that the next record of a shard gets.
    package func nextOrdinal(of shard: ShardID) -> Ordinal { Ordinal(model(shard).nextOrdinal) }

    /// The record with this ordinal and its decision; `nil` if it decided nothing that the ledger keeps. Of a payment
    /// that needs authorisation there are two: the reservation and its end.
    ///
    /// - Precondition: the ordinal is below `nextOrdinal`.
    package func decided(
        _ ordinal: Ordinal, in shard: ShardID
    ) -> (instruction: Instruction, decision: ReplayedDecision)? {
        let outcomes = model(shard).outcomes
        guard let outcome = Outcome(rawValue: outcomes[ordinal.rawValue]), outcome.isKept,
            let place = outcomes.place(of: ordinal.rawValue), let instruction = outcomes.instruction(at: place)
        else { return nil }
        return (instruction, ReplayedDecision(index: LogIndex(place.index), slot: place.slot, outcome: outcome))
    }

    /// Why the directory, as a shard knows it now, does not allow a payment of known participants; `nil` if it does.
    package func missingRight(of payment: Instruction, in shard: ShardID) -> Outcome? {
        model(shard).missingRight(of: payment)
    }

    /// The permission under which a payment debits a participant with stand-in; `nil` = it is no such payment.
    package func permissionOverStandIn(of payment: Instruction, in shard: ShardID) -> Permission? {
        let model = model(shard)
        let debtor = model.row(payment.id.debtor)
        let instructing = model.row(payment.id.instructing)
        guard debtor != instructing, model.accounts.base[debtor].hasStandIn else { return nil }
        return model.permission(of: instructing, over: debtor).map { model.permissions.base[$0.row] }
    }

    /// The directory after its last applied entry. This copies and sorts all items.
    package var directoryState: ReplayedDirectory { directory.state }

    /// The directory's version after its last change of a participant; `nil` = it has none, or has lost it.
    package func version(of participant: ParticipantID) -> DirectoryVersion? {
        directory.current[.participant(participant)].map { DirectoryVersion($0) }
    }

    /// All changes of blocks up to the directory version that a shard has, oldest first; `nil` = its copy of the
    /// directory is not complete, or has changes that the directory has lost.
    package func blockChanges(knownTo shard: ShardID) -> [AccountBlock]? {
        let model = model(shard)
        guard model.directoryCursor == model.directoryVersion, !directory.hasLost(model.directoryVersion) else {
            return nil
        }
        return directory.blockChanges.prefix { $0.version <= model.directoryVersion }.map(\.block)
    }

    /// The business days that are open in a shard, in ascending order.
    package func openDays(of shard: ShardID) -> [BusinessDay] { model(shard).openDays.map { BusinessDay($0.day) } }

    /// The business days whose payments every replica of a shard knows: the open ones, and the last closed ones.
    ///
    /// - Parameter closed: how many closed days the cluster keeps.
    package func keptDays(of shard: ShardID, closed: Int) -> [BusinessDay] {
        openDays(of: shard) + model(shard).closedDays.sorted().suffix(closed).map { BusinessDay($0) }
    }

    /// Number of payments of a shard that await authorisation now.
    package func reservations(of shard: ShardID) -> Int { shard.isDirectory ? 0 : model(shard).reservations.count }

    /// Number of accepted payments so far, in all shards.
    package var acceptedPayments: UInt64 { models.reduce(0) { $0 + $1.payments } }

    /// The last batches of a stream that were closed by the source, applied by the destination and confirmed at the
    /// source.
    package func stream(
        from source: ShardID, to destination: ShardID
    ) -> (closed: UInt64, applied: UInt64, confirmed: UInt64) {
        let stream = streams.stream(from: Int(source.rawValue), to: Int(destination.rawValue))
        return (stream.closedThrough, stream.appliedThrough, stream.confirmedThrough)
    }

    /// Whether all credits that a shard owes are in closed batches.
    package func hasBatchedAll(_ shard: ShardID) -> Bool { shard.isDirectory || model(shard).openCredits.isEmpty }

    private func account(_ participant: ParticipantID, _ shard: ShardID) -> ShardModel.Account? {
        let model = model(shard)
        let row = model.row(participant)
        return row >= 0 ? model.accounts[row] : nil
    }

    /// Whether a participant's net debit cap was ever lowered, or an epoch took money from it. Only then may it owe
    /// more than allowed.
    package func wasLowered(_ participant: ParticipantID, in shard: ShardID) -> Bool {
        account(participant, shard)?.wasLowered ?? false
    }

    /// The position after the last applied entry; `nil` if the shard does not know the participant.
    package func position(of participant: ParticipantID, in shard: ShardID) -> ReplayedPosition? {
        account(participant, shard).map {
            ReplayedPosition(
                netDebitCap: $0.netDebitCap, prefunded: $0.prefunded, settled: $0.settled, net: $0.net,
                available: $0.available, reserved: $0.reserved)
        }
    }

    /// Compares a ledger's whole state, in its canonical encoding, with the model after the last applied entry. Returns
    /// the difference; `nil` if they agree.
    package func fault(inState state: UnsafeRawBufferPointer, of shard: ShardID) -> String? {
        model(shard).difference(fromState: state)
    }

    /// Compares the bytes of a sorted run with the model, as far as the model has applied its ordinals. Returns the
    /// difference; `nil` if there is none. Damaged blocks and other files are left out.
    package func fault(inRun bytes: UnsafeRawBufferPointer, named name: String) -> String? {
        guard let run = SortedRunName(name), models.indices.contains(run.shard - 1) else { return nil }
        let size = SortedRunName.blockBytes
        return models[run.shard - 1].compare(
            run, bytes: bytes.count, read: { ($0 + 1) * size <= bytes.count ? bytes.slice($0 * size, size) : nil }
        ).fault
    }

    /// Checks that all debits were credited or are in flight, and that no money at the central bank is missing. Returns
    /// `nil` if that is true.
    package func imbalance() -> String? {
        streams.balances(of: models).compactMap(\.fault).first
            ?? directory.windows.cash(of: models).compactMap(\.fault).first
    }

    /// The epoch of the last applied entry of a clearing shard.
    package func clusterVersion(of shard: ShardID) -> ClusterVersion { model(shard).clusterVersion }

    package func epoch(of shard: ShardID) -> Epoch { model(shard).epoch }

    // MARK: Windows

    /// The open window and the last settled one: in the directory, or in the header of a shard's last applied entry.
    package func windows(of shard: ShardID) -> WindowState {
        shard.isDirectory ? directory.windows.state : model(shard).windows
    }

    /// The last window that a shard has added to the money of its participants; 0 = none.
    package func settledThrough(of shard: ShardID) -> WindowID { model(shard).settledThrough }

    /// The report of a closed window; `nil` if the shard has not closed it, or has forgotten it.
    package func report(of shard: ShardID, window: WindowID) -> ReplayedReport? {
        model(shard).reports.first { $0.window == window }
    }
}

/// Finds ids by their day and a part of their fingerprint. Needed when tests shorten the fingerprints so that ids
/// collide.
struct MaskedFingerprints {
    private struct Key: Hashable {
        var day: UInt16
        var fingerprint: UInt64
    }

    private let mask: UInt64
    private var ordinals: [Key: UInt64] = [:]

    init(mask: UInt64) { self.mask = mask }

    /// The record that the index names for this part of the fingerprint, on the id's day.
    subscript(id: IDWords, fingerprint: UInt64) -> UInt64? {
        get { ordinals[Key(day: id.day, fingerprint: fingerprint & mask)] }
        set { ordinals[Key(day: id.day, fingerprint: fingerprint & mask)] = newValue }
    }
}
