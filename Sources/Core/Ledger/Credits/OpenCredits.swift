import SuanpanClearingModel
import SuanpanWire

/// What accepted payments of one window owe to a creditor of another shard, as far as it is in no batch yet.
struct OpenCredit: WireStruct, Hashable {
    var participant: ParticipantID
    var window: WindowID
    var amount: UInt128
    /// Number of payments in the amount.
    var count: UInt64

    static let blank = OpenCredit(participant: .none, window: .zero, amount: 0, count: 0)

    mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&participant)
        try coder.field(&window)
        try coder.field(&amount)
        try coder.field(&count)
        // A line may be only a part of a large sum. In a new epoch, it is an open credit again.
        let most = max(UInt128(UInt64.max), UInt128(count) * UInt128(Limits.maximumAmount))
        try coder.check(count > 0 && amount <= most, "open credit", participant.rawValue)
    }

    /// Moves into a line what the line can hold. An amount of more than 64 bits needs several lines. Every line has at
    /// least one payment, and such an amount always comes from more payments than it needs lines.
    mutating func takeLine() -> CreditLine {
        let fitsOneLine = amount <= UInt128(UInt64.max)
        let line = CreditLine(
            participant: participant, amount: fitsOneLine ? UInt64(amount) : .max, count: fitsOneLine ? count : 1)
        amount -= UInt128(line.amount)
        count -= line.count
        return line
    }
}

extension CreditBatch {
    /// The lines as credits that are in no batch. Empty for a batch of totals.
    var credits: [OpenCredit] {
        guard !isTotals else { return [] }
        return lines.map {
            OpenCredit(participant: $0.participant, window: window, amount: UInt128($0.amount), count: $0.count)
        }
    }
}

extension [OpenCredit] {
    /// Moves the first credits into the lines of a batch. What the batch cannot hold stays here.
    mutating func takeLines() -> [CreditLine] {
        let lines = indices.prefix(CreditBatch.maximumLines).map { self[$0].takeLine() }
        removeAll { $0.count == 0 }
        return lines
    }
}

/// The open credits of a shard to all creditors of other shards. All of them belong to one window. Credits of earlier
/// windows wait in `OutgoingCreditStream`.
///
/// Every creditor of another shard has a cell, and keeps it. Cells come in blocks of 64, and all cells of a block
/// belong to one home shard. One bit for each cell says whether the cell contains a credit. Adding a credit costs O(1).
/// Closing a batch costs O(creditors/64 + lines), if the shard has learned of its participants in the order of their
/// ids. Otherwise the lines are sorted too.
final class OpenCredits {
    struct Cell: BitwiseCopyable {
        var amount: UInt128
        var count: UInt64
    }

    let cells = Storage<Cell>(repeating: Cell(amount: 0, count: 0), count: 0)
    /// Bit i is set if cell i contains a credit.
    let bits = Storage<UInt64>(repeating: 0, count: 0)
    /// The account slot of each cell; −1 = the cell is free.
    private let slotOfCell = Storage<Int32>(repeating: -1, count: 0)
    /// For each destination: the number of cells that contain a credit.
    let lineCounts: Storage<UInt32>
    /// For each destination: its blocks. The number of a block is the number of its word in `bits`.
    private var blocks: [[Int]]
    /// For each destination: the cell after its last one. A multiple of 64 means that its last block is full.
    private var nextCell: [Int]
    var window: WindowID
    /// Always empty. It is kept for its memory.
    private var spare: [OpenCredit] = []

    init(shardCount: Int, window: WindowID) {
        lineCounts = Storage(repeating: 0, count: shardCount + 1)
        blocks = Array(repeating: [], count: shardCount + 1)
        nextCell = Array(repeating: 0, count: shardCount + 1)
        self.window = window
    }

    /// Gives a cell to every account of another shard, from the account slot `first` on. O(new accounts).
    func addCells(_ accounts: AccountTable, from first: Int, shard: ShardID) {
        for slot in first..<accounts.count where accounts.rows[slot].home != shard.rawValue {
            let home = Int(accounts.rows[slot].home)
            if nextCell[home] % 64 == 0 {
                nextCell[home] = cells.count
                blocks[home].append(bits.count)
                bits.append(0)
                cells.resize(to: cells.count + 64, filling: Cell(amount: 0, count: 0))
                slotOfCell.resize(to: cells.count, filling: -1)
            }
            slotOfCell[nextCell[home]] = Int32(slot)
            accounts.rows.base[slot].cell = Int32(nextCell[home])
            nextCell[home] += 1
        }
    }

    /// Puts a credit back into its cell. Returns `false` if the cell contains a credit already.
    func put(_ credit: OpenCredit, account: AccountRow) -> Bool {
        let cell = Int(account.cell)
        guard cells[cell].count == 0 else { return false }
        cells[cell] = Cell(amount: credit.amount, count: credit.count)
        bits[cell / 64] |= 1 << UInt64(cell % 64)
        lineCounts[Int(account.home)] += 1
        return true
    }

    /// Calls `body` for every creditor of a destination, with its cell. The creditors come in the order in which the
    /// shard learned of them.
    func forEachCreditor(of destination: Int, _ accounts: AccountTable, _ body: (ParticipantID, Int) -> Void) {
        for word in blocks[destination] {
            for cell in word * 64..<(word + 1) * 64 where slotOfCell[cell] >= 0 {
                body(ParticipantID(accounts.rows[Int(slotOfCell[cell])].id), cell)
            }
        }
    }

    /// The open credits to a destination, in the order of a batch: ascending by participant.
    /// - Parameter removing: whether the cells are empty afterwards.
    func credits(to destination: Int, _ accounts: AccountTable, removing: Bool = false) -> [OpenCredit] {
        var credits: [OpenCredit] = exchange(&spare, with: [])
        credits.reserveCapacity(Int(lineCounts[destination]))
        var isSorted = true
        for word in blocks[destination] {
            var rest = bits[word]
            while rest != 0 {
                let cell = word * 64 + rest.trailingZeroBitCount
                rest &= rest - 1
                let participant = ParticipantID(accounts.rows[Int(slotOfCell[cell])].id)
                if let last = credits.last, participant < last.participant { isSorted = false }
                credits.append(
                    OpenCredit(
                        participant: participant, window: window, amount: cells[cell].amount, count: cells[cell].count))
                if removing { cells[cell] = Cell(amount: 0, count: 0) }
            }
            if removing { bits[word] = 0 }
        }
        if removing { lineCounts[destination] = 0 }
        if !isSorted { credits.sort { $0.participant < $1.participant } }
        return credits
    }

    /// Moves open credits to a destination into the lines of a batch.
    func takeLines(for destination: Int, _ accounts: AccountTable) -> [CreditLine] {
        var credits = credits(to: destination, accounts, removing: true)
        let lines = credits.takeLines()
        for credit in credits { _ = put(credit, account: accounts.rows[accounts.slot(of: credit.participant)!]) }
        if credits.isEmpty { spare = credits }
        return lines
    }
}
