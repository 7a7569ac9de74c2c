import SuanpanClearingModel

/// One participant as the apply loop sees it. The type is trivial, so the loop can work on a plain array of accounts.
struct AccountRow: BitwiseCopyable {
    /// Bits of `rights`.
    static let maySend: UInt8 = 1
    static let mayReceive: UInt8 = 2
    /// This shard keeps the participant's position, and adds the participant's credits to it.
    static let isHome: UInt8 = 4
    /// This shard decides the payments that the participant makes.
    static let decides: UInt8 = 8

    var id: UInt32
    /// The account slot of the sponsor; −1 = there is none, or this shard does not know it yet.
    var sponsorSlot: Int32
    /// The cell in `OpenCredits` that collects credits to this participant of another shard; −1 = none.
    var cell: Int32
    var home: UInt16
    var currency: UInt16
    var kind: UInt8
    var status: UInt8
    var rights: UInt8
    var isInDefault: Bool
    /// In units of 100 ms.
    var responseTimeout: UInt16
    var hasStandIn = false
    /// The row in `AccountTable.funds`; −1 = the participant belongs to another shard.
    var fundsRow: Int32
    var netDebitCap: UInt64
    /// Directory version of the participant's last change.
    var version: UInt64
    /// Available liquidity: net debit cap + prefunded + settled + posted credits − posted debits − reserved,
    /// and the same of the participants that it sponsors, without their caps. Updated with every payment, so a check
    /// costs one comparison.
    var available: Int128

    static let nobody = AccountRow(
        id: 0, sponsorSlot: -1, cell: -1, home: 0, currency: 0, kind: 0, status: 0, rights: 0, isInDefault: false,
        responseTimeout: 0, fundsRow: -1, netDebitCap: 0, version: 0, available: 0)

    var participant: Participant {
        Participant(
            id: ParticipantID(id), kind: ParticipantKind(rawValue: kind)!, status: ParticipantStatus(rawValue: status)!,
            currency: currency, netDebitCap: netDebitCap, responseTimeout: responseTimeout, isInDefault: isInDefault,
            hasStandIn: hasStandIn)
    }

    /// Sets what the participant may do, from its kind, its status and its default.
    mutating func setRights() {
        rights &= ~(Self.maySend | Self.mayReceive)
        // A regulator only reads. An indirect participant can do nothing until this shard knows its sponsor.
        guard kind != ParticipantKind.regulator.rawValue, ParticipantID(id).sponsor == nil || sponsorSlot >= 0,
            let known = ParticipantStatus(rawValue: status)
        else { return }
        if known.maySend, !isInDefault { rights |= Self.maySend }
        if known.mayReceive { rights |= Self.mayReceive }
    }
}

/// All participants that a shard knows. The slot of a participant is its number, in the order of first appearance.
final class AccountTable {
    let table = NumberTable()
    let rows = Storage(repeating: AccountRow.nobody, count: 0)
    /// Has a row for each account. Payments without authorisation never read it.
    let parties = Storage(repeating: Party(), count: 0)
    /// Has a row for each participant of this shard.
    let funds = Storage(repeating: Funds.blank, count: 0)
    /// The slots of participants whose sponsor the shard does not know yet, by the sponsor's id. A sponsor that has
    /// changed may come with a later page than its participants.
    private var orphans: [UInt32: [Int]] = [:]

    var count: Int { rows.count }

    func slot(of id: ParticipantID) -> Int? {
        let slot = table.find(UInt64(id.rawValue))
        return slot < 0 ? nil : slot
    }

    /// Adds or replaces a participant. Returns `true` if it is new. The caller must then call `link`.
    @discardableResult
    func upsert(_ one: Versioned<Participant>, shard: ShardID, slots: SlotMap) -> Bool {
        let participant = one.record
        let known = slot(of: participant.id)
        let home = slots.home(of: participant.id)
        var account = known.map { rows[$0] } ?? .nobody
        account.available += Int128(participant.netDebitCap) - Int128(account.netDebitCap)
        account.id = participant.id.rawValue
        account.home = home.rawValue
        account.currency = participant.currency
        account.kind = participant.kind.rawValue
        account.status = participant.status.rawValue
        account.isInDefault = participant.isInDefault
        account.hasStandIn = participant.hasStandIn
        account.netDebitCap = participant.netDebitCap
        account.responseTimeout = participant.responseTimeout
        account.version = one.version.rawValue
        account.setRights()
        if home == shard { account.rights |= AccountRow.isHome }
        // Today the sequence number does not influence the shard, so sequence 0 stands for all of them.
        if slots.route(participant.id, sequence: 0) == shard { account.rights |= AccountRow.decides }
        if let known {
            rows[known] = account
            return false
        }
        if home == shard {
            account.fundsRow = Int32(funds.count)
            funds.append(Funds(slot: Int32(rows.count)))
        }
        table.insert(UInt64(account.id), rows.count)
        rows.append(account)
        parties.append(Party())
        return true
    }

    /// Connects the participants from slot `first` on with their sponsors, and with the participants that they sponsor.
    /// O(new participants).
    func link(from first: Int) {
        for slot in first..<count {
            linkToSponsor(slot)
            for sponsored in orphans.removeValue(forKey: rows[slot].id) ?? [] { linkToSponsor(sponsored) }
        }
    }

    private func linkToSponsor(_ slot: Int) {
        guard let id = ParticipantID(rows[slot].id).sponsor else { return }
        guard let sponsor = self.slot(of: id) else {
            orphans[id.rawValue, default: []].append(slot)
            return
        }
        rows.base[slot].sponsorSlot = Int32(sponsor)
        rows.base[slot].setRights()
        rows.base[sponsor].available += rows[slot].available - Int128(rows[slot].netDebitCap)
        if rows[slot].fundsRow >= 0 { funds[Int(rows[sponsor].fundsRow)].settledOfSponsored += funds(of: slot).settled }
    }

    /// All slots in ascending order of participant ids. The state has this order, because replicas may differ in slots.
    func slotsByID() -> [Int] { (0..<count).sorted { rows[$0].id < rows[$1].id } }
}
