/// The kind of a participant decides what it may do.
public enum ParticipantKind: UInt8, Sendable, CaseIterable {
    case bank = 1, paymentInstitution, acquirer, fxProvider, crossBorderGateway, settlementAgent, regulator, indirect
}

/// The state of a participant. Participants are never deleted. A committed credit is posted in every state.
public enum ParticipantStatus: UInt8, Sendable, CaseIterable {
    case onboarding = 1, active, sendSuspended, suspended, closing

    /// Whether the participant may be the debtor of a new payment, or instruct one.
    @inlinable public var maySend: Bool { self == .active }
    /// Whether the participant may be the creditor of a new payment.
    @inlinable public var mayReceive: Bool { self == .active || self == .sendSuspended || self == .closing }
}

/// One participant, as the directory stores it and every shard logs it.
public struct Participant: Hashable, Sendable {
    public var id: ParticipantID
    public var kind: ParticipantKind
    public var status: ParticipantStatus
    /// Numeric ISO 4217 code of the currency in which the participant settles.
    public var currency: UInt16
    /// The largest net debit position that prefunding need not cover, in minor units.
    public var netDebitCap: UInt64
    /// How long the participant may take to respond to an authorisation request, in units of 100 ms. A payment cannot
    /// shorten it.
    public var responseTimeout: UInt16
    /// It has failed to meet a settlement obligation. Whatever its status, it can neither pay nor withdraw money.
    /// Only `DirectoryChange.defaulted` changes this. A change that replaces the participant leaves it as it is.
    public var isInDefault: Bool
    /// A gateway responds in its place, so nobody checks its debits as they come. Its floor limit is 0, unless a
    /// permission names this participant alone and has a daily cap. Only `DirectoryChange.standIn` changes this.
    public var hasStandIn: Bool

    public init(
        id: ParticipantID, kind: ParticipantKind, status: ParticipantStatus = .active, currency: UInt16,
        netDebitCap: UInt64, responseTimeout: UInt16 = Participant.defaultResponseTimeout, isInDefault: Bool = false,
        hasStandIn: Bool = false
    ) {
        self.id = id
        self.kind = kind
        self.status = status
        self.currency = currency
        self.netDebitCap = netDebitCap
        self.responseTimeout = responseTimeout
        self.isInDefault = isInDefault
        self.hasStandIn = hasStandIn
    }

    /// One second.
    public static let defaultResponseTimeout: UInt16 = 10
}

/// The state of a permission. Permissions are never deleted.
public enum PermissionStatus: UInt8, Sendable, CaseIterable {
    case active = 1
    /// Allows nothing. If it is for one debtor, a permission for all debtors of that kind does not help either.
    case blocked
    /// Counts as if it did not exist.
    case withdrawn
}

/// The permission for one participant to debit others. Without it, the outcome is `noPermission` (AG01).
public struct Permission: Hashable, Sendable {
    /// Whose accounts may be debited.
    public enum Debtors: Hashable, Sendable {
        case one(ParticipantID)
        case every(ParticipantKind)
    }

    public var instructing: ParticipantID
    public var debtors: Debtors
    public var kinds: InstructionKinds
    /// Largest single amount in minor units.
    public var maximumAmount: UInt64
    /// Largest single amount that may be debited without authorisation by the debtor's bank; 0 = it is always needed.
    /// The outcome of a larger payment without it is `authorisationRequired`.
    public var floorLimit: UInt64
    /// Largest sum that is accepted for one debtor and business day, in minor units; 0 = no limit.
    public var dailyCap: UInt64
    /// Largest sum of one debtor's funds that the instructing participant may keep reserved at a time, in minor units.
    public var reservedCap: UInt64
    public var status: PermissionStatus

    /// - Parameters:
    ///   - floorLimit: `nil` = the maximum amount, so no payment needs authorisation.
    ///   - reservedCap: `nil` = ten times the maximum amount.
    public init(
        instructing: ParticipantID, debtors: Debtors, kinds: InstructionKinds = .payments, maximumAmount: UInt64,
        floorLimit: UInt64? = nil, dailyCap: UInt64 = 0, reservedCap: UInt64? = nil,
        status: PermissionStatus = .active
    ) {
        self.instructing = instructing
        self.debtors = debtors
        self.kinds = kinds
        self.maximumAmount = maximumAmount
        self.floorLimit = floorLimit ?? maximumAmount
        self.dailyCap = dailyCap
        self.reservedCap = reservedCap ?? 10 * min(maximumAmount, Limits.maximumAmount)
        self.status = status
    }
}

/// The clearing calendar: when business days open and close.
public struct ClearingCalendar: Hashable, Sendable {
    /// The calendar's time zone, in minutes east of UTC.
    public var zoneOffsetMinutes: Int32
    /// The next day opens at 23:00 and the previous day closes at 02:00, both in minutes after midnight.
    public var nextDayOpens: UInt16
    public var previousDayCloses: UInt16
    /// Operators' overrides of the usual hours.
    public var overrides: CalendarOverrides

    public init(
        zoneOffsetMinutes: Int32 = 480, nextDayOpens: UInt16 = 23 * 60, previousDayCloses: UInt16 = 2 * 60,
        overrides: CalendarOverrides = CalendarOverrides()
    ) {
        self.zoneOffsetMinutes = zoneOffsetMinutes
        self.nextDayOpens = nextDayOpens
        self.previousDayCloses = previousDayCloses
        self.overrides = overrides
    }

    /// The day that contains `time`.
    @inlinable
    public func day(at time: WallTime) -> BusinessDay { BusinessDay(at: time, offsetMinutes: Int(zoneOffsetMinutes)) }

    /// The first moment of a day.
    @inlinable
    public func start(of day: BusinessDay) -> WallTime { day.start(offsetMinutes: Int(zoneOffsetMinutes)) }

    /// The business days that must be open at `time`, in ascending order. They include days that operators keep open or
    /// opened early. There are never more than three, so a day that is kept open closes when a fourth day opens.
    public func openDays(at time: WallTime) -> ClosedRange<BusinessDay> {
        let usual = usualDays(at: time)
        let last = max(usual.upperBound, overrides.openedThrough)
        let first = overrides.heldFrom == .none ? usual.lowerBound : min(usual.lowerBound, overrides.heldFrom)
        return max(first, last.before(UInt16(Limits.maximumOpenDays) - 1))...last
    }

    /// The days that are open at `time` by the usual hours: one or two.
    public func usualDays(at time: WallTime) -> ClosedRange<BusinessDay> {
        let today = day(at: time)
        let minute = (Int(time.rawValue / 60_000_000) + Int(zoneOffsetMinutes)) % 1_440
        let first = minute < Int(previousDayCloses) ? today.before(1) : today
        let last = minute >= Int(nextDayOpens) ? today.next : today
        return first...last
    }
}

/// Operators' overrides of the business days, for times when clocks or banks have problems.
public struct CalendarOverrides: Hashable, Sendable {
    /// This day and later days stay open after their closing time; `.none` = no day is kept open.
    public var heldFrom: BusinessDay
    /// Days up to this one are open already; `.none` = no day was opened early.
    public var openedThrough: BusinessDay

    public init(heldFrom: BusinessDay = .none, openedThrough: BusinessDay = .none) {
        self.heldFrom = heldFrom
        self.openedThrough = openedThrough
    }
}
