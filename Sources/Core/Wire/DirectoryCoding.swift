import SuanpanClearingModel

// The bytes of participants, permissions, merchants, the calendar and the secret. Messages and log entries use the same
// bytes.

/// A participant has 19 bytes.
extension Participant: WireStruct {
    public static let blank = Participant(id: .none, kind: .bank, currency: 0, netDebitCap: 0)

    @inlinable
    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&id)
        try coder.field(&kind, "participant kind")
        try coder.field(&status, "participant status")
        try coder.field(&currency)
        try coder.field(&netDebitCap)
        try coder.field(&responseTimeout)
        try coder.check(responseTimeout <= Limits.longestTimeout, "participant response timeout", responseTimeout)
        try coder.participantFlags(isInDefault: &isInDefault, hasStandIn: &hasStandIn)
    }
}

extension FieldCoder {
    /// One byte: 1 = in default, 2 = stand-in.
    @inlinable
    mutating func participantFlags(isInDefault: inout Bool, hasStandIn: inout Bool) throws(WireError) {
        var flags: UInt8 = (isInDefault ? 1 : 0) | (hasStandIn ? 2 : 0)
        try field(&flags)
        try check(flags <= 3, "participant flags", flags)
        isInDefault = flags & 1 != 0
        hasStandIn = flags & 2 != 0
    }
}

/// A permission has 52 bytes.
extension Permission: WireStruct {
    public static let blank = Permission(instructing: .none, debtors: .one(.none), maximumAmount: 0)

    @inlinable
    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&instructing)
        var (tag, debtor): (UInt8, UInt32) =
            switch debtors {
            case .one(let debtor): (1, debtor.rawValue)
            case .every(let kind): (2, UInt32(kind.rawValue))
            }
        try coder.field(&tag)
        try coder.field(&status, "permission status")
        try coder.zeros(2, "permission padding")
        try coder.field(&debtor)
        switch tag {
        case 1: debtors = .one(ParticipantID(debtor))
        case 2:
            guard let kind = UInt8(exactly: debtor).flatMap(ParticipantKind.init(rawValue:)) else {
                throw .invalid(field: "permission debtor kind", value: UInt64(debtor))
            }
            debtors = .every(kind)
        default: throw .invalid(field: "permission debtors", value: UInt64(tag))
        }
        try coder.field(&kinds, "permission kinds")
        try coder.field(&maximumAmount)
        try coder.field(&floorLimit)
        try coder.field(&dailyCap)
        try coder.field(&reservedCap)
    }
}

/// A merchant has 23 bytes, then its name and its city as texts. With 128 added to the status, its country, Latin name
/// and Latin city follow.
extension Merchant: WireStruct {
    public static let blank = Merchant(id: .zero, acquirer: .none, account: 0, category: 0, name: "", city: "")

    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&id)
        try coder.field(&acquirer)
        try coder.field(&account)
        try coder.field(&category)
        var hasMore: Bool { !country.isEmpty || !latinName.isEmpty || !latinCity.isEmpty }
        var code = status.rawValue | (hasMore ? 128 : 0)
        try coder.field(&code)
        guard let known = MerchantStatus(rawValue: code & 127) else {
            throw .invalid(field: "merchant status", value: UInt64(code))
        }
        status = known
        try coder.field(&name)
        try coder.field(&city)
        guard code >= 128 else { return }
        try coder.field(&country)
        try coder.field(&latinName)
        try coder.field(&latinCity)
        // Each merchant has one encoding.
        try coder.check(hasMore, "merchant status", code)
    }
}

/// A profile has 4 bytes, then name, BIC, clearing system, member id, code prefix and repair address as texts.
extension ParticipantProfile: WireStruct {
    public static let blank = ParticipantProfile(participant: .none, name: "")

    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&participant)
        try coder.field(&name)
        try coder.field(&bic)
        try coder.field(&clearingSystem)
        try coder.field(&memberID)
        try coder.field(&codePrefix)
        try coder.field(&repairURL)
    }
}

/// A block has 13 bytes.
extension AccountBlock: WireStruct {
    public static let blank = AccountBlock(participant: .none, account: 0, scope: .lifted)

    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&participant)
        try coder.field(&account)
        try coder.field(&scope, "block scope")
    }
}

/// A calendar has 12 bytes.
extension ClearingCalendar: WireStruct {
    public static let blank = ClearingCalendar()

    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&zoneOffsetMinutes)
        try coder.field(&nextDayOpens)
        try coder.field(&previousDayCloses)
        // The zone is within ±14 hours of UTC, and both times are within a day. The previous day must close before the
        // next day opens, so the usual hours never open more than two days.
        try coder.check(
            (-840...840).contains(zoneOffsetMinutes) && nextDayOpens < 1_440 && previousDayCloses < nextDayOpens,
            "calendar", nextDayOpens)
        try coder.field(&overrides)
    }
}

extension CalendarOverrides: WireStruct {
    public static let blank = CalendarOverrides()

    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&heldFrom)
        try coder.field(&openedThrough)
    }
}

/// A secret has 16 bytes. Only nodes send it to each other; no message to a client contains it.
extension ClusterSecret: WireStruct {
    public static let blank = ClusterSecret.none

    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&high)
        try coder.field(&low)
    }
}

/// A tag (1 participant, 2 permission, 3 calendar overrides, 4 merchant, 5 default, 6 profile, 7 block, 8 stand-in,
/// 9 own merchant), then the item.
extension DirectoryChange: WireValue {
    public func encode(into writer: inout WireWriter) {
        func write(_ tag: UInt8, _ item: some WireValue) {
            writer.u8(tag)
            item.encode(into: &writer)
        }
        func write(_ tag: UInt8, _ participant: ParticipantID, _ flag: Bool) {
            writer.u8(tag)
            writer.id(participant)
            writer.u8(flag ? 1 : 0)
        }
        switch self {
        case .participant(let participant): write(1, participant)
        case .permission(let permission): write(2, permission)
        case .calendar(let overrides): write(3, overrides)
        case .merchant(let merchant): write(4, merchant)
        case .defaulted(let participant, let isInDefault): write(5, participant, isInDefault)
        case .standIn(let participant, let hasStandIn): write(8, participant, hasStandIn)
        case .profile(let profile): write(6, profile)
        case .block(let block): write(7, block)
        case .ownMerchant(let merchant): write(9, merchant)
        }
    }

    public init(decoding reader: inout WireReader) throws(WireError) {
        let tag = try reader.u8()
        switch tag {
        case 1: self = .participant(try Participant(decoding: &reader))
        case 2: self = .permission(try Permission(decoding: &reader))
        case 3: self = .calendar(try CalendarOverrides(decoding: &reader))
        case 4: self = .merchant(try Merchant(decoding: &reader))
        case 5, 8:
            let participant: ParticipantID = try reader.id()
            let flag: UInt8 = try reader.u8()
            guard flag <= 1 else { throw .invalid(field: "participant flag", value: UInt64(flag)) }
            self = tag == 5 ? .defaulted(participant, flag == 1) : .standIn(participant, flag == 1)
        case 6: self = .profile(try ParticipantProfile(decoding: &reader))
        case 7: self = .block(try AccountBlock(decoding: &reader))
        case 9: self = .ownMerchant(try Merchant(decoding: &reader))
        default: throw .invalid(field: "directory item", value: UInt64(tag))
        }
    }
}
