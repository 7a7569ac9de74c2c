import SuanpanClearingModel

/// One change of the directory. The case contains the new item.
public enum DirectoryChange: Hashable, Sendable {
    /// Adds the participant, or replaces the participant with the same id. Default and stand-in stay as they are.
    case participant(Participant)
    /// Adds the permission, or replaces the permission with the same instructing participant and the same debtors.
    case permission(Permission)
    /// Replaces the earlier overrides.
    case calendar(CalendarOverrides)
    /// Adds the merchant, or replaces the merchant with the same id. The shards do not receive it.
    case merchant(Merchant)
    /// Declares the default of a participant (`true`), or ends it.
    case defaulted(ParticipantID, Bool)
    /// Adds a participant's profile, or replaces it. The shards do not know profiles.
    case profile(ParticipantProfile)
    /// Blocks an account, or replaces or lifts its block.
    case block(AccountBlock)
    /// Says whether a gateway stands in for a participant: see `Participant.hasStandIn`.
    case standIn(ParticipantID, Bool)
    /// Like `merchant`, but sent by its acquirer, alone in a request. The merchant must be the acquirer's and not
    /// suspended, or new with one of its `merchantNumbers`.
    case ownMerchant(Merchant)
}

/// Why the directory refused a change. The directory then refuses the whole request.
public enum DirectoryError: UInt8, Error, Sendable, CaseIterable {
    /// The id is 0, or it is not an id for this kind of participant: see `ParticipantID`.
    case invalidID = 1
    /// No currency of ISO 4217 has this number.
    case invalidCurrency = 2
    /// The participant's net debit cap, or a cap of the permission, is larger than
    /// `Limits.maximumNetDebitCap`. Or another amount of the permission is larger than `Limits.maximumAmount`.
    case amountTooLarge = 3
    /// The directory does not have the sponsor, or the sponsor has another currency.
    case unknownSponsor = 4
    case unknownInstructing = 5
    /// The debtor of a permission, or the participant in default, is not in the directory.
    case unknownDebtor = 6
    /// The change has another kind or currency than the participant. These fields never change.
    case immutableField = 7
    case tooManyParticipants = 8
    case tooManyPermissions = 9
    /// The permission allows no kind of payment, or a kind that this version does not have.
    case unknownKinds = 10
    /// An override opens a day early or keeps a day open, and this day is too far in the future.
    case dayOutOfReach = 11
    /// The merchant's id is 0, its category has more than four digits, or one of its texts breaks the rules.
    case invalidMerchant = 12
    case unknownAcquirer = 13
    case tooManyMerchants = 14
    /// See `ParticipantProfile.error`.
    case invalidProfile = 15
    /// The participant of a profile or block is not in the directory.
    case unknownParticipant = 16
    /// Another participant with the same currency has the BIC or the member id, or had it. Or any other
    /// participant has or had the code prefix.
    case identifierTaken = 17
    /// See `Limits.profileIdentifiers`.
    case tooManyIdentifiers = 18
    /// The block's token is 0.
    case invalidBlock = 19
    case tooManyBlocks = 20
    /// The merchant has another acquirer, or it is new and its number is not in `ParticipantID.merchantNumbers`.
    case notOwnMerchant = 21
    /// An acquirer has tried to suspend a merchant, or to change a suspended one.
    case merchantSuspended = 22
    /// The participant that changes its own merchant may not be paid now.
    case acquirerSuspended = 23
    /// See `Limits.merchantChanges`. The request was not logged.
    case tooManyChanges = 24
    /// The item of a `ConditionalChange` is no longer what was read. The request was not logged.
    case conflict = 25

    /// What is wrong and what to do, as a text for people.
    public var message: String {
        switch self {
        case .invalidID:
            "ids go from 1 to 1048575; an indirect participant has the id of its sponsor + 1048576 × N, with N from 1 "
                + "to 4095"
        case .invalidCurrency: "no currency has this number in ISO 4217; CNY has 156, for example"
        case .amountTooLarge: "the amount is above what the cluster can hold"
        case .unknownSponsor:
            "the sponsor (the remainder of the id divided by 1048576) is not in the directory, or has another "
                + "currency; add it first"
        case .unknownInstructing: "the instructing participant is not in the directory; add it first"
        case .unknownDebtor: "the debtor is not in the directory; add it first"
        case .immutableField: "kind and currency of a participant never change; add a new participant"
        case .tooManyParticipants:
            "the directory is full: it has room for \(Limits.maximumParticipants) participants, or for fewer if a node "
                + "has many shards; make a cluster with fewer shards or more nodes"
        case .tooManyPermissions: "the directory holds \(Limits.maximumPermissions) permissions at most"
        case .dayOutOfReach: "only the next business day can be opened early, and only a day that is open can be held"
        case .unknownKinds: "the permission allows instruction kinds that this version does not have"
        case .invalidMerchant:
            "a merchant has a number from 1, a category of up to four digits, a name of up to \(Limits.merchantName) "
                + "bytes and a city of up to \(Limits.merchantCity) bytes, in UTF-8 and without control characters; "
                + "it may have a country of two capitals, and a Latin name and city of up to "
                + "\(Limits.merchantLatinName) and \(Limits.merchantLatinCity) characters of ASCII"
        case .unknownAcquirer: "the acquirer is not in the directory; add it first"
        case .tooManyMerchants: "the directory holds \(Limits.maximumMerchants) merchants at most"
        case .invalidProfile: "the profile is invalid: " + ProfileError.allCases.map(\.message).joined(separator: "; ")
        case .unknownParticipant: "the participant is not in the directory; add it first"
        case .identifierTaken:
            "the BIC, member id or code prefix belongs, or once belonged, to another participant, and never "
                + "moves; correct it, or leave it out"
        case .tooManyIdentifiers:
            "the participant has had \(Limits.profileIdentifiers) BICs, member ids and code prefixes; use one of them"
        case .invalidBlock: "token 0 stands for no account, and cannot be blocked; give the account's token"
        case .tooManyBlocks: "the directory holds \(Limits.maximumBlocks) blocks at most; remove old ones first"
        case .notOwnMerchant:
            "this number is not the acquirer's; give a new merchant the acquirer's id × 1000000 + N, with N from 1 to "
                + "\(Limits.ownMerchants), and ask the operator for more"
        case .merchantSuspended:
            "only the operator suspends a merchant, or changes a suspended one; an acquirer gives the status 'closed'"
        case .acquirerSuspended: "the acquirer is suspended, or not active yet; ask the operator"
        case .tooManyChanges: "an acquirer changes at most \(Limits.merchantChanges) merchants a second; send it again"
        case .conflict: "somebody else changes it at the same time; try again when that has ended"
        }
    }
}

/// Changes of the directory, in this order.
public struct DirectoryChangeRequest: Request, Hashable {
    public typealias Reply = DirectoryChangeReply
    public static let frameType = FrameType.directoryChange
    public static let maximumChanges = 2_000
    /// So many changes fit into one entry, unless they are profiles or merchants with long texts.
    public static let changesAtOnce = 1_000

    public var changes: [DirectoryChange]
    public init(changes: [DirectoryChange]) { self.changes = changes }

    /// The merchant, if this is an acquirer's request.
    public var ownMerchant: Merchant? {
        if changes.count == 1, case .ownMerchant(let merchant) = changes[0] { merchant } else { nil }
    }

    public var senders: Senders { ownMerchant.map { .participant($0.acquirer) } ?? .operators }
    public func target(_ slots: SlotMap) -> RequestTarget { .leader(.directory) }

    /// Splits changes into as few requests as possible, each of which fits into one entry.
    public static func requests(for changes: [DirectoryChange]) -> [DirectoryChangeRequest] {
        var requests: [DirectoryChangeRequest] = []
        var room = 0
        for change in changes {
            var writer = WireWriter(reserving: 128)
            change.encode(into: &writer)
            if writer.count > room || requests.last?.changes.count == changesAtOnce {
                requests.append(.blank)
                // The rest is for the section's header and the number of changes.
                room = Limits.maximumSectionBytes - 64
            }
            requests[requests.count - 1].changes.append(change)
            room -= writer.count
        }
        return requests
    }

    public static let blank = DirectoryChangeRequest(changes: [])
    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.list(&changes, "directory changes", atMost: Self.maximumChanges)
    }
}

/// The result of a `DirectoryChangeRequest` or a `ConditionalChangeRequest`. The directory accepts a request only after
/// it is committed.
public struct DirectoryChangeReply: ClientMessage, Hashable {
    public static let frameType = FrameType.directoryChangeReply

    public struct Failure: WireStruct, Hashable {
        /// Position of the change in the request, counted from 0.
        public var change: Int
        public var error: DirectoryError
        /// Only of a `conflict`: the item that the leader has; `nil` = it has none.
        public var present: DirectoryChange?

        public init(change: Int, error: DirectoryError, present: DirectoryChange? = nil) {
            self.change = change
            self.error = error
            self.present = present
        }

        public static let blank = Failure(change: 0, error: .invalidID)
        public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
            try coder.count(&change, "failed change", atMost: DirectoryChangeRequest.maximumChanges - 1)
            try coder.field(&error, "directory error")
            if error == .conflict { try coder.optionalItem(&present) }
        }
    }

    /// The directory's version after the request.
    public var version: DirectoryVersion
    /// The invalid changes. If there are any, no change of the request was accepted; otherwise all were.
    public var failures: [Failure]

    public init(version: DirectoryVersion, failures: [Failure] = []) {
        self.version = version
        self.failures = failures
    }

    public static let blank = DirectoryChangeReply(version: .zero)
    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&version)
        try coder.list(&failures, "directory failures", atMost: DirectoryChangeRequest.maximumChanges)
    }
}

/// Requests one page of the directory. Each page is linearizable, but the directory may change between two pages.
public struct DirectoryListRequest: Request, Hashable {
    public typealias Reply = DirectoryListReply
    public static let frameType = FrameType.directoryList
    public static let maximumItems = 4_096
    /// A page has at most so many profiles. With the longest names, more would not fit into a frame.
    public static let maximumProfiles = 1_024

    public enum Subject: UInt8, Sendable, CaseIterable {
        case participants = 1
        case permissions = 2
        case merchants = 3
        case profiles = 4
        case blocks = 5
        /// The profiles that have a code prefix. They all come in one page, in order of prefix.
        case wallets = 6
        /// One item: the calendar's overrides.
        case calendar = 7
    }

    public var subject: Subject
    /// The value of `next` from the page before; 0 = the first page. For participants, merchants and profiles it is
    /// the id of the last one, so it can also be any other id.
    public var cursor: UInt64
    public var maximumItems: Int

    public init(_ subject: Subject, cursor: UInt64 = 0, maximumItems: Int = DirectoryListRequest.maximumItems) {
        self.subject = subject
        self.cursor = cursor
        self.maximumItems = maximumItems
    }

    /// A wallet shows the names of merchants and participants.
    public var senders: Senders { [.merchants, .profiles, .wallets].contains(subject) ? .anybody : .overseers }
    public func target(_ slots: SlotMap) -> RequestTarget { .leader(.directory) }

    public static let blank = DirectoryListRequest(.participants)
    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&subject, "directory subject")
        try coder.field(&cursor)
        try coder.count(&maximumItems, "page size", atMost: Self.maximumItems)
        try coder.check(maximumItems >= 1, "page size", maximumItems)
    }
}

/// One page of the directory. Participants, merchants and profiles come in order of id, permissions by instructing
/// participant, then debtors. Blocks come in no order, and lifted ones not at all.
public struct DirectoryListReply: ClientMessage, Hashable {
    public static let frameType = FrameType.directoryListReply

    public var version: DirectoryVersion
    /// Cursor of the next page; 0 = this is the last page.
    public var next: UInt64
    public var items: [DirectoryChange]

    public init(version: DirectoryVersion, next: UInt64, items: [DirectoryChange]) {
        self.version = version
        self.next = next
        self.items = items
    }

    public static let blank = DirectoryListReply(version: .zero, next: 0, items: [])
    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&version)
        try coder.field(&next)
        try coder.list(&items, "directory items", atMost: DirectoryListRequest.maximumItems)
    }
}
