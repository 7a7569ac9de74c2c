import SuanpanClearingModel

/// One change of the directory: a participant, a permission, a merchant, a default, a stand-in, a profile, a block,
/// or the calendar overrides.
enum DirectoryItem: Hashable {
    case participant(Participant)
    case permission(Permission)
    case calendar(CalendarOverrides)
    case merchant(Merchant, isByAcquirer: Bool)
    case defaulted(ParticipantID, Bool)
    case standIn(ParticipantID, Bool)
    case profile(ParticipantProfile)
    case block(AccountBlock)
    /// What a change of a block leaves, and pages contain: a numbered row. `nil` = the row is empty.
    case blockRow(Int, AccountBlock?)

    /// Identifies the directory item that a change replaces.
    enum Key: Hashable {
        case participant(ParticipantID)
        case permission(instructing: ParticipantID, debtors: Permission.Debtors)
        case calendar
        case merchant(MerchantID)
        case profile(ParticipantID)
        case block(ParticipantID, account: UInt64)
        case blockRow(Int)
    }

    var key: Key {
        switch self {
        case .participant(let one): .participant(one.id)
        case .permission(let one): .permission(instructing: one.instructing, debtors: one.debtors)
        case .defaulted(let id, _), .standIn(let id, _): .participant(id)
        case .calendar: .calendar
        case .merchant(let one, _): .merchant(one.id)
        case .profile(let one): .profile(one.participant)
        case .block(let one): .block(one.participant, account: one.account)
        case .blockRow(let number, _): .blockRow(number)
        }
    }
}

extension ByteReader {
    private mutating func flag(_ what: StaticString) throws(DecodeError) -> Bool {
        let value: UInt8 = try take()
        guard value <= 1 else { throw DecodeError("\(what) is \(value)") }
        return value == 1
    }

    /// Reads 19 bytes.
    mutating func participant() throws(DecodeError) -> Participant {
        let id = try take(UInt32.self)
        let kind = try take(UInt8.self)
        let status = try take(UInt8.self)
        guard let kind = ParticipantKind(rawValue: kind), let status = ParticipantStatus(rawValue: status) else {
            throw DecodeError("participant \(id) has kind \(kind) and status \(status)")
        }
        var participant = Participant(
            id: ParticipantID(id), kind: kind, status: status, currency: try take(), netDebitCap: try take(),
            responseTimeout: try take())
        let flags: UInt8 = try take()
        guard flags < 4 else { throw DecodeError("participant \(id) has the flags \(flags)") }
        participant.isInDefault = flags % 2 == 1
        participant.hasStandIn = flags >= 2
        return participant
    }

    /// Reads 52 bytes.
    mutating func permission() throws(DecodeError) -> Permission {
        let instructing = try take(UInt32.self)
        let scope = try take(UInt8.self)
        let status = try take(UInt8.self)
        try zero(UInt16.self, "a permission's reserved field")
        let value: UInt32 = try take()
        let debtors: Permission.Debtors
        switch (scope, UInt8(exactly: value).flatMap(ParticipantKind.init(rawValue:))) {
        case (1, _): debtors = .one(ParticipantID(value))
        case (2, let kind?): debtors = .every(kind)
        default: throw DecodeError("a permission of scope \(scope) over \(value)")
        }
        guard let status = PermissionStatus(rawValue: status) else {
            throw DecodeError("a permission's status is \(status)")
        }
        return Permission(
            instructing: ParticipantID(instructing), debtors: debtors, kinds: InstructionKinds(rawValue: try take()),
            maximumAmount: try take(), floorLimit: try take(), dailyCap: try take(), reservedCap: try take(),
            status: status)
    }

    /// Reads 23 bytes and two texts, or five if the status has its highest bit.
    mutating func merchant() throws(DecodeError) -> Merchant {
        let id = try take(UInt64.self)
        let acquirer = try take(UInt32.self)
        let account = try take(UInt64.self)
        let category = try take(UInt16.self)
        let code = try take(UInt8.self)
        guard let status = MerchantStatus(rawValue: code & 127) else {
            throw DecodeError("merchant \(id) has the status \(code)")
        }
        var merchant = Merchant(
            id: MerchantID(id), acquirer: ParticipantID(acquirer), account: account, category: category,
            status: status, name: try text("a merchant's name"), city: try text("a merchant's city"))
        if code >= 128 {
            merchant.country = try text("a merchant's country")
            (merchant.latinName, merchant.latinCity) = try (text("a Latin name"), text("a Latin city"))
        }
        return merchant
    }

    /// Reads 4 bytes and six texts.
    mutating func profile() throws(DecodeError) -> ParticipantProfile {
        ParticipantProfile(
            participant: ParticipantID(try take()), name: try text("a profile's name"), bic: try text("a BIC"),
            clearingSystem: try text("a clearing system"), memberID: try text("a member id"),
            codePrefix: try text("a code prefix"), repairURL: try text("a repair address"))
    }

    /// Reads 13 bytes.
    mutating func block() throws(DecodeError) -> AccountBlock {
        let participant = try take(UInt32.self)
        let account = try take(UInt64.self)
        let code = try take(UInt8.self)
        guard let scope = AccountBlock.Scope(rawValue: code) else { throw DecodeError("a block's scope is \(code)") }
        return AccountBlock(participant: ParticipantID(participant), account: account, scope: scope)
    }

    /// Reads 17 bytes.
    mutating func blockRow() throws(DecodeError) -> DirectoryItem {
        let (number, block) = try (count("the row of a block", atMost: Limits.maximumBlocks - 1), block())
        return .blockRow(number, block.scope == .lifted ? nil : block)
    }

    /// Reads a length of 16 bits, and then a text in UTF-8.
    mutating func text(_ what: StaticString) throws(DecodeError) -> String {
        let length: UInt16 = try take()
        return String(decoding: try take(Int(length), what), as: UTF8.self)
    }

    /// Reads the body of a `directoryChange` section.
    mutating func directoryChanges() throws(DecodeError) -> [DirectoryItem] {
        let count = try count("directory changes", atMost: 2_000)
        let items = try (0..<count).map { _ throws(DecodeError) in try directoryItem() }
        try end("a directory change")
        return items
    }

    /// Reads 12 bytes.
    mutating func calendar() throws(DecodeError) -> ClearingCalendar {
        let zone = try take(Int32.self)
        let opens = try take(UInt16.self)
        let closes = try take(UInt16.self)
        guard (-840...840).contains(zone), opens < 1_440, closes < opens else {
            throw DecodeError("a calendar out of bounds")
        }
        return ClearingCalendar(
            zoneOffsetMinutes: zone, nextDayOpens: opens, previousDayCloses: closes, overrides: try calendarOverrides())
    }

    /// Reads 16 bytes.
    mutating func secret() throws(DecodeError) -> ClusterSecret {
        ClusterSecret(high: try take(), low: try take())
    }

    mutating func calendarOverrides() throws(DecodeError) -> CalendarOverrides {
        CalendarOverrides(heldFrom: BusinessDay(try take()), openedThrough: BusinessDay(try take()))
    }

    /// Reads a tag and what follows it.
    mutating func directoryItem() throws(DecodeError) -> DirectoryItem {
        let tag: UInt8 = try take()
        switch tag {
        case 1: return .participant(try participant())
        case 2: return .permission(try permission())
        case 3: return .calendar(try calendarOverrides())
        case 4, 9: return .merchant(try merchant(), isByAcquirer: tag == 9)
        case 5: return .defaulted(ParticipantID(try take()), try flag("a default"))
        case 6: return .profile(try profile())
        case 7: return .block(try block())
        case 8: return .standIn(ParticipantID(try take()), try flag("a stand-in"))
        default: throw DecodeError("a directory change with tag \(tag)")
        }
    }
}

/// One page of the directory, as a shard logged it.
struct DirectoryPage {
    var clusterVersion: ClusterVersion
    var after: UInt64
    var through: UInt64
    /// The version of the directory when the page was made.
    var newest: UInt64
    var calendar: ClearingCalendar
    var secret: ClusterSecret
    var items: [(version: UInt64, item: DirectoryItem)]

    init(_ body: UnsafeRawBufferPointer) throws(DecodeError) {
        var reader = ByteReader(body)
        clusterVersion = ClusterVersion(try reader.take())
        after = try reader.take()
        through = try reader.take()
        newest = try reader.take()
        let participants = try reader.count("participants of a page", atMost: Limits.maximumParticipants)
        let permissions = try reader.count("permissions of a page", atMost: Limits.maximumPermissions)
        let blocks = try reader.count("blocks of a page", atMost: Limits.maximumBlocks)
        guard after <= through, through <= newest else {
            throw DecodeError("a directory page from \(after) to \(through) of \(newest)")
        }
        calendar = try reader.calendar()
        secret = try reader.secret()
        items = []
        var last = after
        let through = through
        func version() throws(DecodeError) -> UInt64 {
            let version: UInt64 = try reader.take()
            guard version > last, version <= through else {
                throw DecodeError("directory version \(version) out of order")
            }
            last = version
            return version
        }
        for _ in 0..<participants { items.append((try version(), .participant(try reader.participant()))) }
        last = after
        for _ in 0..<permissions { items.append((try version(), .permission(try reader.permission()))) }
        last = after
        for _ in 0..<blocks { items.append((try version(), try reader.blockRow())) }
        try reader.end("a directory page")
    }
}
