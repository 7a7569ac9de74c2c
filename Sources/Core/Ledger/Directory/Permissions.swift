import CSuanpanPrefetch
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

        fileprivate var isFree: Bool { holder == .max }
    }

    /// A hash table with linear probing, at most half full.
    fileprivate struct Table: BitwiseCopyable {
        var cells: UnsafeMutablePointer<Row>
        var size: Int
        var count = 0
        /// Clients choose which debtors they debit. Without this secret factor, they could choose debtors that are
        /// neighbours in the table, and each search would be long.
        let factor: UInt64

        init(size: Int, factor: UInt64) {
            self.size = size
            self.factor = factor
            cells = .allocate(capacity: size)
            cells.initialize(repeating: Row(holder: .max, debtor: 0, used: 0), count: size)
        }

        var rows: [Row] { UnsafeBufferPointer(start: cells, count: size).filter { !$0.isFree } }

        @inline(__always)
        func home(_ holder: UInt32, _ debtor: UInt32) -> Int {
            let hash = (UInt64(holder) << 32 | UInt64(debtor)) &* factor
            return Int(truncatingIfNeeded: ShardLedger.mixed(hash, hash >> 32)) & (size &- 1)
        }

        /// The cell of a sum, or the free cell where it belongs.
        @inline(__always)
        func cell(_ holder: UInt32, _ debtor: UInt32) -> UnsafeMutablePointer<Row> {
            var at = home(holder, debtor)
            while cells[at].holder != holder || cells[at].debtor != debtor, !cells[at].isFree {
                at = (at &+ 1) & (size &- 1)
            }
            return cells + at
        }

        @inline(never)
        mutating func insert(_ row: Row) {
            cell(row.holder, row.debtor).pointee = row
            count += 1
            guard count * 2 > size else { return }
            var larger = Table(size: size * 2, factor: factor)
            for row in rows { larger.insert(row) }
            cells.deallocate()
            self = larger
        }
    }

    /// A view of the sums for hot loops. It stays valid as long as the `CapUsage` exists, also when the table grows.
    struct Sums: BitwiseCopyable {
        fileprivate let table: UnsafeMutablePointer<Table>

        func used(holder: Int, debtor: Int) -> UInt64 {
            table.pointee.cell(UInt32(holder), UInt32(debtor)).pointee.used
        }

        /// Brings a sum into the CPU cache. The slots may be −1.
        @inline(__always)
        func prefetch(holder: Int, debtor: Int) {
            let home = table.pointee.home(UInt32(truncatingIfNeeded: holder), UInt32(truncatingIfNeeded: debtor))
            suanpan_prefetch(table.pointee.cells + home)
        }

        /// Takes back what was added before.
        func subtract(_ amount: UInt64, holder: Int, debtor: Int) {
            table.pointee.cell(UInt32(holder), UInt32(debtor)).pointee.used -= amount
        }

        func add(_ amount: UInt64, holder: Int, debtor: Int) {
            let cell = table.pointee.cell(UInt32(holder), UInt32(debtor))
            if cell.pointee.isFree {
                table.pointee.insert(Row(holder: UInt32(holder), debtor: UInt32(debtor), used: amount))
            } else {
                cell.pointee.used += amount
            }
        }
    }

    let sums = Sums(table: .allocate(capacity: 1))

    init(_ secret: ClusterSecret) {
        sums.table.initialize(to: Table(size: 16, factor: SipHash.factor(.dailySums, of: secret)))
    }

    deinit {
        sums.table.pointee.cells.deallocate()
        sums.table.deallocate()
    }

    var count: Int { sums.table.pointee.count }
    /// In no particular order.
    var rows: [Row] { sums.table.pointee.rows }
}
