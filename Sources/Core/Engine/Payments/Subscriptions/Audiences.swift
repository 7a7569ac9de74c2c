import SuanpanClearingModel
import SuanpanWire

/// Numbers the sets of participants that a subscription may cover: everybody, one participant, or all participants of a
/// certificate. And finds the numbers by participant, three times for each payment.
///
/// A number stays as long as the process runs. So a client that comes and goes costs nothing.
struct Audiences {
    static let everybody = 0
    /// The accounts that created the audiences. Regulators may subscribe to any participant ids, and must not use up
    /// all audiences. One regulator has room for all participants.
    private(set) var shares = Shares(limit: 2 * Limits.maximumParticipants)

    /// A participant, and the first link of its list of audiences. Participant 0 = the cell is free.
    private struct Cell {
        var participant: UInt32 = 0
        var first = Link(audience: -1, next: -1)
    }

    private struct Link {
        var audience: Int32
        /// The next link of the same participant; −1 = there is none.
        var next: Int32
    }

    private var numbers: [[ParticipantID]: Int] = [:]
    /// A hash table with linear probing, at most half full.
    private var cells = [Cell](repeating: Cell(), count: 16)
    /// Spreads the participants over the cells. Regulators may subscribe to any ids, so they must not know it.
    private let factor: UInt64
    private var participants = 0
    private var links: [Link] = []

    init(_ secret: ClusterSecret) { factor = SipHash.factor(.audiences, of: secret) }

    /// The number of the audience with these members. An empty list means everybody. `nil` = the account has added too
    /// many audiences.
    mutating func number(of members: [ParticipantID], for account: Account) -> Int? {
        if members.isEmpty { return Self.everybody }
        if let known = numbers[members] { return known }
        guard shares.hasRoom(for: 1, of: account) else { return nil }
        shares.add(1, to: account)
        let number = numbers.count + 1
        numbers[members] = number
        for member in members { add(member.rawValue, to: number) }
        return number
    }

    private mutating func add(_ participant: UInt32, to audience: Int) {
        if (participants + 1) * 2 > cells.count { grow() }
        let at = position(of: participant)
        if cells[at].participant == 0 {
            cells[at].participant = participant
            participants += 1
        } else {
            links.append(cells[at].first)
            cells[at].first.next = Int32(links.count - 1)
        }
        cells[at].first.audience = Int32(audience)
    }

    private mutating func grow() {
        let old = cells
        cells = [Cell](repeating: Cell(), count: old.count * 2)
        for cell in old where cell.participant != 0 { cells[position(of: cell.participant)] = cell }
    }

    /// Calls `body` with the number of each audience that has this participant.
    @inline(__always)
    func forEach(with participant: ParticipantID, _ body: (Int) -> Void) {
        var link = cells[position(of: participant.rawValue)].first
        while link.audience >= 0 {
            body(Int(link.audience))
            if link.next < 0 { break }
            link = links[Int(link.next)]
        }
    }

    /// The cell of a participant, or the free cell where it belongs.
    @inline(__always)
    private func position(of participant: UInt32) -> Int {
        let mask = cells.count - 1
        var at = Int(truncatingIfNeeded: (UInt64(participant) &* factor) >> 32) & mask
        while cells[at].participant != participant, cells[at].participant != 0 { at = (at + 1) & mask }
        return at
    }
}
