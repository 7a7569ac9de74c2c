import SuanpanClearingModel

/// The directory as replayed from group 0. It knows every change by its version, and checks the pages that shards
/// logged.
final class DirectoryModel {
    /// The changes by version. Of the changes before a restored state it has only those that are still in force.
    private var changes: [UInt64: DirectoryItem] = [:]
    private(set) var version: UInt64 = 0
    /// The last version of each earlier epoch that the replay has seen.
    private var ends: [Epoch: UInt64] = [:]
    /// From the first entry of an epoch until its `epochBegins`.
    private var isResyncing = false
    private var epoch: Epoch { DirectoryVersion(version).epoch }
    /// The version of the state from which the replay started.
    private var restoredVersion: UInt64 = 0
    /// The version of the last change of each record.
    private(set) var current: [DirectoryItem.Key: UInt64] = [:]
    /// For each earlier change, the version of the next change of the same record.
    private var replaced: [UInt64: UInt64] = [:]
    private var participantCount = 0
    private var permissionCount = 0
    private var blocks = BlockList()
    /// The rows of lifted blocks, by the version that emptied them.
    private var emptyRows: [Int] = []
    /// The changes of blocks as the operators sent them, since the replay began.
    private(set) var blockChanges: [(version: UInt64, block: AccountBlock)] = []
    /// Merchants have no versions, and are on no page.
    private var merchants: [MerchantID: Merchant] = [:]
    /// Profiles have no versions either.
    private var profiles: [ParticipantID: ParticipantProfile] = [:]
    /// Every BIC, member id and code prefix that a profile ever had, by its `key`, and its participant.
    private var owners: [String: ParticipantID] = [:]
    private var identifierCounts: [ParticipantID: Int] = [:]
    /// The calendars with the versions from which they are in force. The calendars before a restored state are unknown.
    private var calendars: [(since: UInt64, calendar: ClearingCalendar)]
    private var calendar: ClearingCalendar { calendars.last!.calendar }

    private var secret = ClusterSecret.none
    /// Pages of this version and of later ones have the secret.
    private var secretSince = UInt64.max

    /// `nil` = the first map, which is in no entry.
    private(set) var map: MapBytes?

    /// The windows do not belong to any version.
    let windows: WindowBook

    private var ledgerTime: UInt64 = 0
    let cluster: ClusterID
    private let maximumParticipants: Int
    private let findings: Findings

    init(topology: ClusterTopology, findings: Findings) {
        calendars = [(0, topology.calendar)]
        cluster = topology.cluster
        maximumParticipants = topology.maximumParticipants
        windows = WindowBook(topology: topology, findings: findings)
        self.findings = findings
    }

    /// Sorts all items.
    var state: ReplayedDirectory {
        let records = current.values.sorted().compactMap { changes[$0] }
        return ReplayedDirectory(
            version: DirectoryVersion(version),
            participants: records.compactMap { if case .participant(let one) = $0 { one } else { nil } },
            permissions: records.compactMap { if case .permission(let one) = $0 { one } else { nil } },
            merchants: merchants.values.sorted { $0.id < $1.id },
            profiles: profiles.values.sorted { $0.participant < $1.participant }, overrides: calendar.overrides,
            windows: windows.state, isResyncing: isResyncing)
    }

    /// Applies one entry of the directory's log.
    func apply(_ payload: UnsafeRawBufferPointer, index: UInt64, term: Term) throws(DecodeError) {
        let head = try EntryHead(payload)
        guard head.records == 0, head.firstOrdinal == 0, head.windows == .first else {
            throw DecodeError("an entry of the directory has no records, ordinal 0 and only window 1")
        }
        if head.ledgerTime <= ledgerTime {
            findings.problem(
                "directory, entry \(index): ledger time \(head.ledgerTime) does not continue \(ledgerTime)")
        }
        ledgerTime = head.ledgerTime
        if term.epoch > epoch {
            ends[epoch] = version
            version = DirectoryVersion.start(of: term.epoch).rawValue
            isResyncing = true
            windows.announce(epoch)
        }
        for (type, body) in head.sections {
            var reader = ByteReader(body)
            switch type {
            case 16: apply(try reader.directoryChanges(), at: WallTime(ledgerTime))
            case 17:
                let new = try reader.secret()
                try reader.end("a secret")
                if new == .none { throw DecodeError("a secret of zeros") }
                apply(new, index: index)
            case 18: try windows.apply(body)
            case 19: apply(try MapBytes(body), index: index)
            case 20: try beginEpoch(&reader)
            default: throw DecodeError("a section of type \(type) in the directory's log")
            }
        }
    }

    /// Applies `epochBegins`: every record gets a new version, in the order of the old ones.
    private func beginEpoch(_ reader: inout ByteReader) throws(DecodeError) {
        let known = WindowState(open: try reader.window(), settled: try reader.window())
        let shared = try reader.secret()
        let rows = try reader.count("rows of blocks", atMost: Limits.maximumBlocks)
        try reader.end("the beginning of an epoch")
        guard known.isPossible else { throw DecodeError("an epoch with windows \(known.open) and \(known.settled)") }
        guard isResyncing else { return }
        isResyncing = false
        windows.begin(epoch, known)
        version += 1
        if secret == .none, shared != .none {
            secret = shared
            secretSince = version
        }
        let added = Array(stride(from: blocks.rows.count + emptyRows.count, to: rows, by: 1))
        emptyRows += added
        for item in current.values.sorted().compactMap({ changes[$0] }) + added.map({ .blockRow($0, nil) }) {
            version += 1
            keep(item)
        }
    }

    /// The record has the present version.
    private func keep(_ item: DirectoryItem) {
        changes[version] = item
        if let before = current.updateValue(version, forKey: item.key) { replaced[before] = version }
    }

    /// Whether this log lacks a version, and a later epoch explains that.
    func hasLost(_ other: UInt64) -> Bool {
        let own = DirectoryVersion(other).epoch
        return own < windows.announced && other > lastVersion(of: own)
    }

    private func lastVersion(of other: Epoch) -> UInt64 {
        other == epoch ? version : ends[other] ?? DirectoryVersion.start(of: other).rawValue
    }

    /// A map says where replicas belong, and no outcome depends on that. But some of its parts must never change.
    private func apply(_ new: MapBytes, index: UInt64) {
        let old = map ?? new
        if new.cluster != cluster || new.bootstrapID != old.bootstrapID || new.firstPlacements != old.firstPlacements {
            findings.problem("directory, entry \(index): map \(new.number) has changed what must never change")
        }
        if new.number > map?.number ?? 1 { map = new }
    }

    /// The first secret is final. A leader logs one only if there is none.
    private func apply(_ new: ClusterSecret, index: UInt64) {
        guard secret == .none else {
            return findings.problem("directory, entry \(index): a second secret; the first one stays")
        }
        secret = new
        version += 1
        secretSince = version
    }

    /// Applies one command, either completely or not at all.
    private func apply(_ items: [DirectoryItem], at time: WallTime) {
        var pending: [DirectoryItem.Key: DirectoryItem] = [:]
        var participants = participantCount
        var permissions = permissionCount
        var added: Set<MerchantID> = []
        var blocked = Set(blocks.numbers.keys)
        var owners = owners
        var counts = identifierCounts
        for item in items {
            guard isAllowed(item, pending, at: time) else { return }
            if case .calendar = item { continue }
            if case .merchant(let one, _) = item {
                if merchants[one.id] == nil { added.insert(one.id) }
                guard merchants.count + added.count <= Limits.maximumMerchants else { return }
                continue
            }
            if case .profile(let one) = item {
                let id = one.participant
                for identifier in Self.identifiers(of: one) {
                    let owner = owners.updateValue(id, forKey: Self.key(identifier, of: participant(id, pending)!))
                    if owner == nil { counts[id, default: 0] += 1 }
                    guard owner ?? id == id, counts[id, default: 0] <= 16 else { return }
                }
                continue
            }
            if case .defaulted = item { continue }
            if case .standIn = item { continue }
            if case .block(let one) = item {
                if one.scope == .lifted { blocked.remove(item.key) } else { blocked.insert(item.key) }
                guard blocked.count <= Limits.maximumBlocks else { return }
                continue
            }
            if pending.updateValue(item, forKey: item.key) == nil, current[item.key] == nil {
                if case .participant = item { participants += 1 } else { permissions += 1 }
            }
            guard participants <= maximumParticipants, permissions <= Limits.maximumPermissions else { return }
        }
        participantCount = participants
        permissionCount = permissions
        for case .merchant(let one, _) in items { merchants[one.id] = one }
        for case .profile(let one) in items { profiles[one.participant] = one }
        self.owners = owners
        identifierCounts = counts
        for item in items {
            if case .merchant = item { continue }
            if case .profile = item { continue }
            version += 1
            if case .calendar(let overrides) = item {
                var next = calendar
                next.overrides = overrides
                calendars.append((version, next))
                continue
            }
            let left = if case .block(let one) = item { place(one) } else { record(after: item) as DirectoryItem? }
            if let left { keep(left) }
        }
    }

    /// Changes the row of a block, and returns it; `nil` if the change lifts a block that does not exist.
    private func place(_ change: AccountBlock) -> DirectoryItem? {
        blockChanges.append((version, change))
        let block = change.scope == .lifted ? nil : change
        let own = blocks.numbers[DirectoryItem.block(change).key]
        guard own != nil || block != nil else { return nil }
        let number = own ?? emptyRows.popLast() ?? blocks.rows.count
        blocks.put(block, in: number)
        if block == nil { emptyRows.append(number) }
        return .blockRow(number, block)
    }

    /// The record that a change leaves. Default and stand-in begin and end only by changes of their own.
    private func record(after item: DirectoryItem) -> DirectoryItem {
        guard case .participant(let id) = item.key else { return item }
        let before = participant(id, [:])
        var after = if case .participant(let one) = item { one } else { before! }
        after.isInDefault = if case .defaulted(_, let flag) = item { flag } else { before?.isInDefault ?? false }
        after.hasStandIn = if case .standIn(_, let flag) = item { flag } else { before?.hasStandIn ?? false }
        return .participant(after)
    }

    private func participant(_ id: ParticipantID, _ pending: [DirectoryItem.Key: DirectoryItem]) -> Participant? {
        let key = DirectoryItem.Key.participant(id)
        let item = pending[key] ?? current[key].flatMap { changes[$0] }
        if case .participant(let one)? = item { return one }
        return nil
    }

    private func isAllowed(
        _ item: DirectoryItem, _ pending: [DirectoryItem.Key: DirectoryItem], at time: WallTime
    ) -> Bool {
        switch item {
        case .defaulted(let id, _), .standIn(let id, _): return participant(id, pending) != nil
        case .block(let one): return one.account != 0 && participant(one.participant, pending) != nil
        case .blockRow: return false
        case .calendar(let overrides):
            return max(overrides.heldFrom, overrides.openedThrough) <= calendar.usualDays(at: time).upperBound.next
        case .participant(let one):
            guard one.id != .none, CurrencyCode(number: one.currency) != nil, one.netDebitCap <= 1 << 60,
                one.responseTimeout <= 6_000
            else { return false }
            if let before = participant(one.id, pending) {
                guard before.kind == one.kind, before.currency == one.currency else { return false }
            }
            guard let sponsor = one.id.sponsor else { return one.kind != .indirect }
            return one.kind == .indirect && participant(sponsor, pending)?.currency == one.currency
        case .permission(let one):
            guard participant(one.instructing, pending) != nil else { return false }
            switch one.debtors {
            case .one(let debtor):
                guard debtor != one.instructing, participant(debtor, pending) != nil else { return false }
            case .every(let kind):
                guard kind != .regulator else { return false }
            }
            return !one.kinds.isEmpty && one.kinds.isSubset(of: .payments)
                && max(one.maximumAmount, one.floorLimit) <= 1_000_000_000_000
                && max(one.dailyCap, one.reservedCap) <= 1 << 60
        case .merchant(let one, let isByAcquirer):
            if isByAcquirer, !mayBeChangedByAcquirer(one) { return false }
            return one.id != .zero && one.category <= 9_999 && Self.isLine(one.name, atMost: 60)
                && Self.isLine(one.city, atMost: 30) && participant(one.acquirer, pending) != nil
                && [0, 2].contains(one.country.utf8.count) && one.country.utf8.allSatisfy { (65...90).contains($0) }
                && one.latinName.utf8.count <= 25 && one.latinCity.utf8.count <= 15
                && (one.latinName + one.latinCity).utf8.allSatisfy { (32...126).contains($0) }
        case .profile(let one): return Self.isValid(one) && participant(one.participant, pending) != nil
        }
    }

    private func mayBeChangedByAcquirer(_ merchant: Merchant) -> Bool {
        guard let status = participant(merchant.acquirer, [:])?.status, status != .onboarding, status != .suspended,
            merchant.status != .suspended, merchant.account != 0
        else { return false }
        if let old = merchants[merchant.id] { return old.acquirer == merchant.acquirer && old.status != .suspended }
        let (owner, number) = merchant.id.rawValue.quotientAndRemainder(dividingBy: 1_000_000)
        return owner == merchant.acquirer.rawValue && (1...1_000).contains(number)
    }

    /// A code prefix is unique in the network, and the other identifiers are unique in a currency.
    private static func key(_ identifier: String, of owner: Participant) -> String {
        identifier.count == 2 ? identifier : "\(identifier) \(owner.currency)"
    }

    private static func isValid(_ profile: ParticipantProfile) -> Bool {
        // The shape of a code has A for each capital letter, 9 for each digit, and ? for any other byte.
        func shape(_ code: String) -> [Character] {
            code.utf8.map { (65...90).contains($0) ? "A" : (48...57).contains($0) ? "9" : "?" }
        }
        let bic = shape(profile.bic)
        let system = shape(profile.clearingSystem)
        let member = shape(profile.memberID)
        let name = profile.name.unicodeScalars.map(\.value)
        let address = Array(profile.repairURL.utf8)
        let forbidden: [UInt8] = [34, 60, 62, 64, 92]
        guard profile.codePrefix.isEmpty || shape(profile.codePrefix) == ["9", "9"], profile.codePrefix.first != "0",
            address.isEmpty || address.starts(with: "https://".utf8) && (9...200).contains(address.count),
            address.allSatisfy({ (33...126).contains($0) && !forbidden.contains($0) })
        else { return false }
        return isLine(profile.name, atMost: 560) && name.count <= 140
            && !name.contains { (0x2028...0x202E).contains($0) || (0x2066...0x2069).contains($0) }
            && !(bic + system + member).contains("?")
            && (bic.isEmpty || [8, 11].contains(bic.count) && bic[4...5] == ["A", "A"])
            && system.isEmpty == member.isEmpty && system.count <= 5 && member.count <= 35
    }

    private static func identifiers(of profile: ParticipantProfile) -> [String] {
        [String((profile.bic + "XXX").prefix(11)), profile.clearingSystem + ":" + profile.memberID, profile.codePrefix]
            .filter { !["XXX", ":", ""].contains($0) }
    }

    /// Whether a text has 1 to so many bytes, all of them valid UTF-8, and no control characters.
    private static func isLine(_ text: String, atMost bytes: Int) -> Bool {
        // Invalid bytes were read as U+FFFD.
        let isControl = { (value: UInt32) in value < 0x20 || value >= 0x7F && value < 0xA0 || value == 0xFFFD }
        return (1...bytes).contains(text.utf8.count) && !text.unicodeScalars.contains { isControl($0.value) }
    }

    /// Checks a page that a shard logged. Returns `nil` if it agrees with the directory at version `newest`.
    func fault(in page: DirectoryPage) -> String? {
        var sent: Set<UInt64> = []
        for (itemVersion, item) in page.items where !hasLost(itemVersion) && itemVersion <= version {
            // A restored state lacks changes that later changes had replaced. So an old change may be unknown here.
            let decided = changes[itemVersion]
            if decided != item, decided != nil || itemVersion > restoredVersion {
                return
                    "version \(DirectoryVersion(itemVersion)) is \(item), the directory decided "
                    + (decided.map { "\($0)" } ?? "nothing")
            }
            sent.insert(itemVersion)
        }
        if hasLost(page.newest) { return nil }
        let newest = DirectoryVersion(page.newest)
        guard page.newest <= lastVersion(of: newest.epoch) else {
            return "it was made from version \(newest), the directory's log goes only to \(DirectoryVersion(version))"
        }
        if page.newest >= restoredVersion,
            calendars.last(where: { $0.since <= page.newest })?.calendar != page.calendar
        {
            return "its calendar is not the cluster's"
        }
        if page.secret != secret, page.secret != .none || page.newest >= secretSince {
            return "its secret is not the cluster's"
        }
        // A change may be missing only if a later change of the same record had replaced it when the page was made.
        // The beginning of an epoch replaces all earlier changes.
        let after = max(page.after, DirectoryVersion.start(of: newest.epoch).rawValue)
        for missing in stride(from: after, to: page.through, by: 1) where !sent.contains(missing + 1) {
            guard let item = changes[missing + 1], replaced[missing + 1] ?? .max > page.newest else { continue }
            return "version \(DirectoryVersion(missing + 1)) is missing: \(item)"
        }
        return nil
    }

    /// Loads the directory's state from a checkpoint. It contains every record with the version of its last change.
    func restore(_ state: UnsafeRawBufferPointer) throws(DecodeError) {
        var reader = ByteReader(state)
        try reader.stateHead(shard: 0, shardCount: 0, cluster: cluster)
        _ = try reader.take(24, "a directory's place")
        let newest: UInt64 = try reader.take()
        isResyncing = try reader.take(UInt64.self) != .max
        _ = try reader.take(16, "a directory's counts")
        let calendar = try reader.calendar()
        secret = try reader.secret()
        try windows.restore(&reader)
        let count = try reader.count(
            "directory records", atMost: Limits.maximumParticipants + Limits.maximumPermissions)
        var restored: [UInt64: DirectoryItem] = [:]
        for _ in 0..<count {
            let version: UInt64 = try reader.take()
            guard version <= newest else { throw DecodeError("version \(version) above \(newest)") }
            let item = try reader.directoryItem()
            switch item {
            case .participant, .permission: restored[version] = item
            default: throw DecodeError("a record of the directory that is neither a participant nor a permission")
            }
        }
        for _ in 0..<(try reader.count("blocks", atMost: Limits.maximumBlocks)) {
            let version: UInt64 = try reader.take()
            guard version <= newest else { throw DecodeError("version \(version) above \(newest)") }
            restored[version] = try reader.blockRow()
        }
        merchants = [:]
        profiles = [:]
        for _ in 0..<(try reader.count("merchants", atMost: Limits.maximumMerchants)) {
            let merchant = try reader.merchant()
            merchants[merchant.id] = merchant
        }
        var identifiers: [(participant: ParticipantID, identifier: String)] = []
        for _ in 0..<(try reader.count("profiles", atMost: Limits.maximumParticipants)) {
            let profile = try reader.profile()
            let id = profile.participant
            profiles[id] = profile
            for _ in 0..<(try reader.count("identifiers", atMost: 16)) {
                identifiers.append((id, try reader.text("an identifier")))
            }
        }
        let body = try reader.take(reader.count("a map's length", atMost: Limits.maximumSectionBytes), "a map")
        try reader.end("a directory's state")
        map = body.isEmpty ? nil : try MapBytes(body)
        changes = restored
        version = newest
        restoredVersion = newest
        windows.announce(epoch)
        if secret != .none { secretSince = newest }
        calendars = [(newest, calendar)]
        for (version, item) in restored.sorted(by: { $0.key < $1.key }) {
            current[item.key] = version
            switch item {
            case .participant: participantCount += 1
            case .blockRow(let number, nil): emptyRows.append(number)
            case .blockRow(let number, let block): blocks.put(block, in: number)
            default: permissionCount += 1
            }
        }
        owners = [:]
        identifierCounts = [:]
        for (id, identifier) in identifiers {
            guard let owner = participant(id, [:]) else { throw DecodeError("a profile of unknown participant \(id)") }
            owners[Self.key(identifier, of: owner)] = id
            identifierCounts[id, default: 0] += 1
        }
    }
}
