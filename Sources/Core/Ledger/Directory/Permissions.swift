import SuanpanClearingModel
import SuanpanWire

/// A permission as the apply loop sees it.
struct PermissionRow: BitwiseCopyable {
    var kinds: UInt64
    var maximumAmount: UInt64
    var floorLimit: UInt64
    var dailyCap: UInt64
    var reservedCap: UInt64
    var version: UInt64
    var key: PermissionKey
    var status: UInt8

    init(_ one: Versioned<Permission>) {
        key = PermissionKey(one.record)
        kinds = one.record.kinds.rawValue
        maximumAmount = one.record.maximumAmount
        floorLimit = one.record.floorLimit
        dailyCap = one.record.dailyCap
        reservedCap = one.record.reservedCap
        status = one.record.status.rawValue
        version = one.version.rawValue
    }

    /// The largest debit without the authorisation of this debtor: see `Participant.hasStandIn`.
    @inline(__always)
    func floorLimit(withStandIn: Bool) -> UInt64 { withStandIn && (key.scope != 0 || dailyCap == 0) ? 0 : floorLimit }

    var permission: Permission {
        Permission(
            instructing: ParticipantID(key.instructing),
            debtors: key.scope == 0
                ? .one(ParticipantID(key.value)) : .every(ParticipantKind(rawValue: UInt8(key.value))!),
            kinds: InstructionKinds(rawValue: kinds), maximumAmount: maximumAmount, floorLimit: floorLimit,
            dailyCap: dailyCap, reservedCap: reservedCap, status: PermissionStatus(rawValue: status)!)
    }
}

/// All permissions, which say who may debit whom. Every shard knows all of them.
final class PermissionTable {
    /// The key is: instructing participant | debtor << 32.
    let specific = NumberTable()
    /// The key is: instructing participant | kind of the debtor << 32.
    let classes = NumberTable()
    private(set) var rows: Storage<PermissionRow>

    init() {
        let nothing = Permission(instructing: .none, debtors: .one(.none), maximumAmount: 0)
        rows = Storage(repeating: PermissionRow(Versioned(version: .zero, record: nothing)), count: 0)
    }

    var count: Int { rows.count }

    func upsert(_ one: Versioned<Permission>) {
        let row = PermissionRow(one)
        if let known = find(row.key) {
            rows[known] = row
        } else {
            (row.key.scope == 0 ? specific : classes).insert(Self.word(row.key), rows.count)
            rows.append(row)
        }
    }

    /// The slot of a permission; `nil` if there is none.
    func find(_ key: PermissionKey) -> Int? {
        let found = (key.scope == 0 ? specific : classes).find(Self.word(key))
        return found < 0 ? nil : found
    }

    private static func word(_ key: PermissionKey) -> UInt64 { UInt64(key.instructing) | UInt64(key.value) << 32 }

    /// All slots, in the order in which the encoded state lists the permissions.
    func slotsByKey() -> [Int] { (0..<count).sorted { rows[$0].key < rows[$1].key } }
}

/// Sums under caps, for each debtor and each holder of a cap. Both are slots of their tables. The holder of a daily cap
/// is a permission, and that of a cap on reserved money is an instructing participant.
final class CapUsage {
    struct Row: BitwiseCopyable {
        var holder: UInt32
        var debtor: UInt32
        var used: UInt64
    }

    private let table = NumberTable()
    /// Clients choose which debtors they debit. Without this factor, they could choose debtors that are neighbours in
    /// the table, and each search would be long.
    private let factor: UInt64
    let rows = Storage<Row>(repeating: Row(holder: 0, debtor: 0, used: 0), count: 0)

    init(_ secret: ClusterSecret) { factor = SipHash.factor(.dailySums, of: secret) }

    /// The factor is odd, so different pairs keep different keys.
    private func key(_ holder: Int, _ debtor: Int) -> UInt64 { (UInt64(holder) << 32 | UInt64(debtor)) &* factor }

    func used(holder: Int, debtor: Int) -> UInt64 {
        let row = table.find(key(holder, debtor))
        return row < 0 ? 0 : rows[row].used
    }

    /// Takes back what was added before.
    func subtract(_ amount: UInt64, holder: Int, debtor: Int) {
        rows[table.find(key(holder, debtor))].used -= amount
    }

    func add(_ amount: UInt64, holder: Int, debtor: Int) {
        let key = key(holder, debtor)
        let row = table.find(key)
        if row >= 0 {
            rows[row].used += amount
        } else {
            table.insert(key, rows.count)
            rows.append(Row(holder: UInt32(holder), debtor: UInt32(debtor), used: amount))
        }
    }
}
