import SuanpanClearingModel
import SuanpanWire

extension ShardLedger {
    /// Applies one committed data entry: its windows, its sections, its records, and its flush mark.
    ///
    /// - Parameter decisions: is replaced by one decision for each record, in order. The status `needsDuplicateCheck`
    ///   means that an earlier record has the same fingerprint. Then `index` is the ordinal of the earlier record,
    ///   `outcome` is its outcome, and the new record changed nothing.
    /// - Precondition: `EntryView.read` accepts the payload, and `index` is larger than `appliedIndex`. The header
    ///   continues ledger time, ordinals and windows as `EntrySequence` does. Otherwise the log is not the log on which
    ///   the replicas agreed. Then the process stops, because its ledger could become different from the others.
    package func apply(_ payload: UnsafeRawBufferPointer, index: LogIndex, term: Term, decisions: inout [Decision]) {
        let view: EntryView
        do throws(EntryError) { view = try EntryView.read(payload, group: .clearing) } catch {
            preconditionFailure("entry \(index) of shard \(shard) is malformed: \(error)")
        }
        let header = view.header
        precondition(index > appliedIndex && term >= appliedTerm, "entries are applied in log order")
        precondition(header.ledgerTime > lastLedgerTime, "ledger time goes forward")
        precondition(header.firstOrdinal == nextOrdinal, "ordinals have no gap")
        precondition(
            header.horizon >= horizon && header.horizon.rawValue % UInt64(options.runRecords) == 0,
            "the horizon goes forward, from the start of one memtable to that of another")
        precondition(header.version >= clusterVersion, "the version never falls")
        clusterVersion = header.version
        if term.epoch > epoch { begin(term.epoch, in: header.windows.open) }
        horizon = header.horizon
        appliedIndex = index
        appliedTerm = term
        lastLedgerTime = header.ledgerTime
        appliedBytes += UInt64(payload.count)
        if !corrections.isEmpty { corrections = [] }
        respondedSample.removeAll(keepingCapacity: true)

        if header.timeShift != 0 { shiftTimeouts(by: header.timeShift) }
        enter(header.windows)
        view.forEachSection(apply)
        closeAndSettle()
        applyRecords(view, decisions: &decisions)
        nextOrdinal = nextOrdinal + header.recordCount
        if header.isFlush { closeBatches() }

        mix(index.rawValue)
        mix(term.rawValue)
        mix(header.ledgerTime.rawValue)
        mix(directoryCursor.rawValue)
    }

    /// Applies the payload in a slab, and keeps the slab alive until this is done.
    package func apply(_ payload: Slab, index: LogIndex, term: Term, decisions: inout [Decision]) {
        withExtendedLifetime(payload) { apply(payload.bytes, index: index, term: term, decisions: &decisions) }
    }

    /// An entry may have hundreds of credit sections, so they do not go through an `EntrySection`.
    private func apply(_ type: SectionType, _ body: UnsafeRawBufferPointer) throws(WireError) {
        switch type {
        case .creditBatch: apply(try CreditBatch(decoding: body, key: hashKey))
        case .creditConfirmation: apply(try CreditConfirmation.decode(body))
        case .directoryUpdate: apply(try DirectoryUpdate.decode(body))
        case .openDay, .closeDay, .reopen: apply(try Marker(type: type, body: body))
        case .directoryChange, .secret, .windowOperation, .clusterMap, .epochBegins:
            preconditionFailure("a section of the directory in a clearing shard's log")
        }
    }

    func mix(_ word: UInt64) { runningHash = Self.mixed(runningHash, word) }

    @inline(__always)
    static func mixed(_ hash: UInt64, _ word: UInt64) -> UInt64 {
        let product = (hash ^ word) &* 0x9E37_79B9_7F4A_7C15
        return product ^ product >> 32
    }
}

// MARK: - Directory and days

extension ShardLedger {
    private func apply(_ update: DirectoryUpdate) {
        guard update.after == directoryCursor, update.clusterVersion <= clusterVersion else {
            ignored.updates += 1
            return
        }
        // A page from a node that is behind has an old calendar. With it, a day that operators hold open would close.
        if update.newest >= newestDirectory {
            newestDirectory = update.newest
            calendar = update.calendar
        }
        learn(update.secret)
        let known = accounts.count
        for participant in update.participants { accounts.upsert(participant, shard: shard, slots: slots) }
        for permission in update.permissions { permissions.upsert(permission) }
        for row in update.blocks { blocks.store(row.record) }
        accountsAdded(from: known)
        accounts.link(from: known)
        directoryCursor = update.through
        if directoryCursor >= newestDirectory { directoryVersion = directoryCursor }
    }

    /// Makes room for the accounts from slot `first` on.
    func accountsAdded(from first: Int) {
        openCredits.addCells(accounts, from: first, shard: shard)
        positions.resize(to: accounts.count, filling: Position())
    }

    private func apply(_ marker: Marker) {
        guard admits(marker) else {
            ignored.markers += 1
            return
        }
        switch marker {
        case .reopen(let reason): epochStarts[epochStarts.count - 1].reopened |= reason.rawValue
        case .openDay(let day):
            let ordinals = nextOrdinal..<Ordinal(Ordinal.count)
            let opened: Day = Day(
                day, openedAt: appliedIndex, ordinals: ordinals, cells: options.ceilings, secret: secret)
            days = days + [opened]
            newestDay = day
            products.dayOpened(day, at: nextOrdinal)
        case .closeDay(let day):
            RareEvent.dayClosed.happened()
            let closed: Day = days.first { $0.day == day }!
            days = days.filter { $0 !== closed }
            closed.ordinals = closed.ordinals.lowerBound..<nextOrdinal
            closed.ceilings = Ceilings(count: 0, factor: 1)
            closed.caps = CapUsage(secret)
            closedDays = (closedDays + [closed]).sorted { $0.day < $1.day }
            // The statements of a window are made from the days of its payments.
            while closedDays.count > options.retainedClosedDays, closedDays[0].lastWindow <= windowState.settled {
                // A reservation keeps an earlier day open. `isExpired` needs the kept days without a gap.
                if let open = days.first, open.day < closedDays[0].day { break }
                closedDays = Array(closedDays.dropFirst())
            }
        }
    }
}
