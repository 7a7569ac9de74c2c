/// An ordered set of participants, for look-ups on the path of a payment. A `Set` or a binary search takes several
/// times as long.
///
/// The hash has no secret. So add only ids that an operator has chosen, such as those of a certificate or of the
/// directory. Any id may be looked up.
public struct ParticipantSet: Hashable, Sendable, ExpressibleByArrayLiteral {
    @usableFromInline struct Cell: Hashable, Sendable {
        @usableFromInline var member = ParticipantID.none
        /// −1 = the cell is free.
        @usableFromInline var position: Int32 = -1
    }

    /// In the order of their insertion.
    public private(set) var members: [ParticipantID] = []
    /// A hash table with linear probing, at most half full. Its size is a power of two.
    @usableFromInline var cells = [Cell(), Cell()]

    public init(_ members: some Sequence<ParticipantID>) { for member in members { insert(member) } }
    public init(arrayLiteral members: ParticipantID...) { self.init(members) }

    /// The position of a participant in ``members``; `nil` if it is no member.
    @inlinable @inline(__always)
    public func position(of participant: ParticipantID) -> Int? {
        let position = cells[cell(of: participant)].position
        return position < 0 ? nil : Int(position)
    }

    @inlinable @inline(__always)
    public func contains(_ participant: ParticipantID) -> Bool { position(of: participant) != nil }

    /// Adds a participant unless it is a member, and returns its position in ``members``.
    @discardableResult
    public mutating func insert(_ participant: ParticipantID) -> Int {
        if let known = position(of: participant) { return known }
        members.append(participant)
        let isFull = members.count * 2 > cells.count
        if isFull { cells = Array(repeating: Cell(), count: cells.count * 2) }
        for position in isFull ? members.indices : members.indices.suffix(1) {
            cells[cell(of: members[position])] = Cell(member: members[position], position: Int32(position))
        }
        return members.count - 1
    }

    /// The cell of a participant, or the free cell where it belongs (Fibonacci hashing: Knuth, TAOCP 3, §6.4).
    @inlinable @inline(__always)
    func cell(of participant: ParticipantID) -> Int {
        var at = (Int(participant.rawValue &* 0x9E37_79B9) &* cells.count) >> 32
        while cells[at].member != participant, cells[at].position >= 0 { at = (at + 1) & (cells.count - 1) }
        return at
    }
}
