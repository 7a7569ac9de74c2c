import SuanpanClearingModel
import SuanpanWire

/// What the directory replies to one command.
package enum DirectoryReply: Hashable, Sendable {
    /// To a `directoryChange`. If it has failures, the command changed nothing.
    case change(DirectoryChangeReply)
    /// To a `windowOperation`, and to `epochBegins`.
    case window(WindowReply)
    /// To a `clusterMap`.
    case map(MapEditReply)
}

extension DirectoryLedger {
    /// Applies one committed data entry.
    ///
    /// - Parameter replies: is replaced by one reply for each section but `secret`, in their order.
    /// - Precondition: the same as for `ShardLedger.apply`.
    package func apply(
        _ payload: UnsafeRawBufferPointer, index: LogIndex, term: Term, replies: inout [DirectoryReply]
    ) {
        let view: EntryView
        do throws(EntryError) { view = try EntryView.read(payload, group: .directory) } catch {
            preconditionFailure("entry \(index) of the directory is malformed: \(error)")
        }
        precondition(index > appliedIndex && term >= appliedTerm, "entries are applied in log order")
        precondition(view.header.ledgerTime > lastLedgerTime, "ledger time goes forward")
        precondition(view.header.version >= clusterVersion, "the version never falls")
        clusterVersion = view.header.version
        if term.epoch > appliedTerm.epoch {
            resyncsAfter = lastKeptVersion
            version = .start(of: term.epoch)
        }
        appliedIndex = index
        appliedTerm = term
        lastLedgerTime = view.header.ledgerTime
        appliedBytes += UInt64(payload.count)
        replies.removeAll(keepingCapacity: true)
        for section in view.sections(key: hashKey) {
            switch section {
            case .directoryChange(let changes): replies.append(.change(apply(changes)))
            case .windowOperation(let operation):
                let result = book.apply(operation, at: lastLedgerTime)
                replies.append(.window(book.reply(result)))
            case .secret(let secret): apply(secret)
            case .epochBegins(let begins):
                apply(begins)
                replies.append(.window(book.reply(.done)))
            case .clusterMap(let new):
                // Numbers may be skipped: the first map of an epoch is in no log.
                let isNewer = new.number > map?.number ?? 1
                if isNewer { map = new }
                replies.append(.map(MapEditReply(isNewer ? .done : .conflict, number: map?.number ?? 1)))
            default: preconditionFailure("a clearing shard's section in the directory's log")
            }
        }
    }

    /// The first secret counts for ever. It takes a version, so every shard fetches a page that has it.
    private func apply(_ new: ClusterSecret) {
        guard secret == .none else { return refusedSecrets += 1 }
        version = version.next
        secret = new
    }

    /// The errors that a command would have in the current state. Changes nothing.
    package func errors(in changes: [DirectoryChange]) -> [DirectoryChangeReply.Failure] {
        var new = Additions()
        return changes.enumerated().compactMap { position, change in
            error(in: change, &new).map { DirectoryChangeReply.Failure(change: position, error: $0) }
        }
    }

    private func apply(_ changes: [DirectoryChange]) -> DirectoryChangeReply {
        commandCount += 1
        let failures = errors(in: changes)
        guard failures.isEmpty else { return DirectoryChangeReply(version: version, failures: failures) }
        var changedMerchants: [Merchant] = []
        for change in changes {
            switch change {
            case .merchant(let merchant), .ownMerchant(let merchant): changedMerchants.append(merchant)
            case .profile(let profile):
                let id = profile.participant
                profiles.store(ProfileRow(profile, after: profiles[id]), currency: participant(id)!.record.currency)
            default:
                version = version.next
                store(resolved(change), version)
            }
        }
        merchants.merge(changedMerchants)
        compactHistory()
        return DirectoryChangeReply(version: version)
    }

    /// The directory item that a valid change leaves. Default and stand-in have changes of their own, so that an old
    /// copy of the directory cannot end them.
    private func resolved(_ change: DirectoryChange) -> DirectoryChange {
        switch change {
        case .participant(var new):
            new.isInDefault = participant(new.id)?.record.isInDefault ?? false
            new.hasStandIn = participant(new.id)?.record.hasStandIn ?? false
            return .participant(new)
        case .standIn(let id, let hasStandIn):
            var known = participant(id)!.record
            known.hasStandIn = hasStandIn
            return .participant(known)
        case .defaulted(let id, let isInDefault):
            var known = participant(id)!.record
            known.isInDefault = isInDefault
            return .participant(known)
        default: return change
        }
    }

    func store(_ change: DirectoryChange, _ version: DirectoryVersion) {
        switch change {
        case .participant(let participant):
            let one = Versioned(version: version, record: participant)
            let position = participantPositions[participant.id] ?? participants.count
            if position == participants.count { participants.append(one) } else { participants[position] = one }
            participantPositions[participant.id] = position
            history.append(Change(version: version, table: .participants, position: position))
        case .permission(let permission):
            let one = Versioned(version: version, record: permission)
            let position = permissionPositions[PermissionKey(permission)] ?? permissions.count
            if position == permissions.count { permissions.append(one) } else { permissions[position] = one }
            permissionPositions[PermissionKey(permission)] = position
            history.append(Change(version: version, table: .permissions, position: position))
        case .block(let block): store(block, version)
        // Every page of changes contains the calendar, so the history does not need it.
        case .calendar(let overrides): calendar.overrides = overrides
        case .merchant, .ownMerchant, .defaulted, .standIn, .profile:
            preconditionFailure("this change is no record with a version")
        }
    }

    /// Whether this change is still the last change of its directory item.
    func isCurrent(_ change: Change) -> Bool {
        switch change.table {
        case .participants: change.version == participants[change.position].version
        case .permissions: change.version == permissions[change.position].version
        case .blocks: change.version == blockVersions[change.position]
        }
    }

    private func compactHistory() {
        guard history.count > 2 * (participants.count + permissions.count + blocks.rows.count) + 64 else { return }
        history = history.filter(isCurrent)
    }
}

// MARK: - Validation

extension DirectoryLedger {
    /// What the earlier changes of the same command add.
    private struct Additions {
        /// New participants, and known ones that change.
        var participants: [ParticipantID: Participant] = [:]
        var participantCount = 0
        /// The permissions that the directory did not have before.
        var permissions: Set<PermissionKey> = []
        var merchants: Set<MerchantID> = []
        var profiles = ProfileTable()
        /// Whether an account is blocked, and by how many the blocks have grown.
        var isBlocked: [BlockTable.Key: Bool] = [:]
        var blockCount = 0
    }

    private func error(in change: DirectoryChange, _ new: inout Additions) -> DirectoryError? {
        switch change {
        case .participant(let participant):
            if let error = error(in: participant, new) { return error }
            if known(participant.id, new) == nil { new.participantCount += 1 }
            new.participants[participant.id] = participant
        case .permission(let permission):
            if let error = error(in: permission, new) { return error }
            let key = PermissionKey(permission)
            if permissionPositions[key] == nil { new.permissions.insert(key) }
        case .calendar(let overrides):
            // Before the first entry there is no ledger time. `apply` sets it before it checks a command.
            guard lastLedgerTime > .zero else { return nil }
            let farthest = calendar.usualDays(at: lastLedgerTime).upperBound.next
            if max(overrides.heldFrom, overrides.openedThrough) > farthest { return .dayOutOfReach }
        case .merchant(let merchant):
            if let error = error(in: merchant, new) { return error }
            if merchants[merchant.id] == nil { new.merchants.insert(merchant.id) }
        case .ownMerchant(let merchant): return error(inOwn: merchant) ?? error(in: .merchant(merchant), &new)
        case .defaulted(let id, _), .standIn(let id, _): if known(id, new) == nil { return .unknownDebtor }
        case .profile(let profile): return add(profile, to: &new)
        case .block(let block): return add(block, to: &new)
        }
        return nil
    }

    private func add(_ profile: ParticipantProfile, to new: inout Additions) -> DirectoryError? {
        let id = profile.participant
        guard profile.error == nil else { return .invalidProfile }
        guard let currency = known(id, new)?.currency else { return .unknownParticipant }
        for identifier in profile.lastingIdentifiers {
            let key = IdentifierKey(identifier: identifier, currency: currency)
            guard let owner = new.profiles.owners[key] ?? profiles.owners[key], owner != id else { continue }
            return .identifierTaken
        }
        let row = ProfileRow(profile, after: new.profiles[id] ?? profiles[id])
        guard row.identifiers.count <= Limits.profileIdentifiers else { return .tooManyIdentifiers }
        new.profiles.store(row, currency: currency)
        return nil
    }

    private func add(_ block: AccountBlock, to new: inout Additions) -> DirectoryError? {
        guard block.account != 0 else { return .invalidBlock }
        guard known(block.participant, new) != nil else { return .unknownParticipant }
        let wasBlocked = new.isBlocked[block.key] ?? (blocks.row(of: block.key) != nil)
        let isBlocked = block.scope != .lifted
        let added = new.blockCount + (isBlocked ? 1 : 0) - (wasBlocked ? 1 : 0)
        guard blocks.count + added <= Limits.maximumBlocks else { return .tooManyBlocks }
        new.isBlocked[block.key] = isBlocked
        new.blockCount = added
        return nil
    }

    private func known(_ id: ParticipantID, _ new: Additions) -> Participant? {
        new.participants[id] ?? participant(id)?.record
    }

    private func error(in participant: Participant, _ new: Additions) -> DirectoryError? {
        let sponsor = participant.id.sponsor
        if participant.id == .none || (sponsor != nil) != (participant.kind == .indirect) { return .invalidID }
        if CurrencyCode(number: participant.currency) == nil { return .invalidCurrency }
        if participant.netDebitCap > Limits.maximumNetDebitCap { return .amountTooLarge }
        if let before = known(participant.id, new) {
            // The participant's position is in this currency, and permissions may be for all participants of this kind.
            if before.kind != participant.kind || before.currency != participant.currency { return .immutableField }
        } else if participants.count + new.participantCount >= maximumParticipants {
            return .tooManyParticipants
        }
        if let sponsor, known(sponsor, new)?.currency != participant.currency { return .unknownSponsor }
        return nil
    }

    private func error(in permission: Permission, _ new: Additions) -> DirectoryError? {
        guard known(permission.instructing, new) != nil else { return .unknownInstructing }
        switch permission.debtors {
        case .one(let debtor):
            guard debtor != permission.instructing, known(debtor, new) != nil else { return .unknownDebtor }
        case .every(let kind):
            // Regulators make no payments, so a permission to debit all regulators must be a mistake.
            if kind == .regulator { return .unknownDebtor }
        }
        if permission.kinds.isEmpty || !permission.kinds.isSubset(of: .payments) { return .unknownKinds }
        if max(permission.maximumAmount, permission.floorLimit) > Limits.maximumAmount { return .amountTooLarge }
        if max(permission.dailyCap, permission.reservedCap) > Limits.maximumNetDebitCap { return .amountTooLarge }
        let key = PermissionKey(permission)
        if permissionPositions[key] == nil, !new.permissions.contains(key) {
            if permissions.count + new.permissions.count >= Limits.maximumPermissions { return .tooManyPermissions }
        }
        return nil
    }

    /// What only an operator may do to a merchant. The leader has checked that the acquirer is the sender.
    private func error(inOwn merchant: Merchant) -> DirectoryError? {
        guard let acquirer = participant(merchant.acquirer)?.record else { return .unknownAcquirer }
        guard acquirer.status.mayReceive else { return .acquirerSuspended }
        let before = merchants[merchant.id]
        let isOwn = before.map { $0.acquirer == acquirer.id }
        guard isOwn ?? acquirer.id.merchantNumbers.contains(merchant.id.rawValue) else { return .notOwnMerchant }
        if before?.status == .suspended || merchant.status == .suspended { return .merchantSuspended }
        // No block can stop the payments to token 0.
        return merchant.account == 0 ? .invalidMerchant : nil
    }

    private func error(in merchant: Merchant, _ new: Additions) -> DirectoryError? {
        guard merchant.isValid else { return .invalidMerchant }
        guard known(merchant.acquirer, new) != nil else { return .unknownAcquirer }
        if merchants[merchant.id] == nil, !new.merchants.contains(merchant.id) {
            if merchants.rows.count + new.merchants.count >= Limits.maximumMerchants { return .tooManyMerchants }
        }
        return nil
    }
}
