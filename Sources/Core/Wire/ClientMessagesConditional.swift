import SuanpanClearingModel

/// A change of the directory that was made from a read, together with what was read.
public struct ConditionalChange: WireStruct, Hashable {
    /// The item as it was read; `nil` = the directory did not have it.
    public var read: DirectoryChange?
    /// A participant, permission, merchant, profile, or the calendar's overrides.
    public var new: DirectoryChange

    public init(from read: DirectoryChange?, to new: DirectoryChange) {
        self.read = read
        self.new = new
    }

    /// Whether the item had its new value already when it was read.
    public var changesNothing: Bool { new.comparedValue == read?.comparedValue }

    public static let blank = ConditionalChange(from: nil, to: .calendar(.blank))
    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.optionalItem(&read)
        try coder.field(&new)
        switch new {
        case .participant, .permission, .calendar, .merchant, .ownMerchant, .profile: break
        case .defaulted: try coder.check(false, "conditional item", 5)
        case .block: try coder.check(false, "conditional item", 7)
        case .standIn: try coder.check(false, "conditional item", 8)
        }
    }
}

extension DirectoryChange {
    /// What a condition compares. These are bytes, because Swift takes two spellings of a Unicode text for equal.
    ///
    /// A participant's default and stand-in are left out, because replacing the participant cannot undo them.
    package var comparedValue: [UInt8] {
        var item = self
        if case .ownMerchant(let merchant) = self { item = .merchant(merchant) }
        if case .participant(var participant) = self {
            participant.isInDefault = false
            participant.hasStandIn = false
            item = .participant(participant)
        }
        var writer = WireWriter(reserving: 128)
        item.encode(into: &writer)
        return writer.bytes
    }
}

extension FieldCoder {
    /// A count of 0 or 1 in one byte, and so many directory items.
    mutating func optionalItem(_ item: inout DirectoryChange?) throws(WireError) {
        var items = item.map { [$0] } ?? []
        try list(&items, countAs: UInt8.self, "optional directory item", atMost: 1)
        item = items.first
    }
}

/// Compare-and-set for items of the directory. The leader logs the new items as a `DirectoryChangeRequest`, unless
/// somebody else has changed one of them since it was read. Then it replies with `DirectoryError.conflict`.
///
/// The conditions never reach the log. `DirectoryLedger.conflicts(in:)` has their exact rule.
public struct ConditionalChangeRequest: Request, Hashable {
    public typealias Reply = DirectoryChangeReply
    public static let frameType = FrameType.conditionalChange
    /// A reply with conflicts of so many of the longest profiles still fits into a frame.
    public static let maximumChanges = DirectoryChangeRequest.changesAtOnce

    public var changes: [ConditionalChange]
    public init(changes: [ConditionalChange]) { self.changes = changes }

    /// The command that the leader logs if the conditions hold.
    public var command: DirectoryChangeRequest { DirectoryChangeRequest(changes: changes.map(\.new)) }

    public var senders: Senders { command.senders }
    public func target(_ slots: SlotMap) -> RequestTarget { .leader(.directory) }

    public static let blank = ConditionalChangeRequest(changes: [])
    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.list(&changes, "conditional changes", atMost: Self.maximumChanges)
    }
}
