import SuanpanClearingModel
import SuanpanWire

// A page can replace a directory item, but not delete one. So each block has a numbered row, and pages replace rows:
//
//     block K    row 0 = K
//     lift K     row 0 is empty
//     block L    row 0 = L        a shard that has missed the empty row still loses K
//
// So there are never more rows than there were blocks at one time.

/// A row of the table of blocks, as a page has it. The block of an empty row is `blank`.
package struct BlockRow: WireStruct, Hashable {
    package var number: Int
    package var block: AccountBlock

    package init(number: Int, block: AccountBlock) {
        self.number = number
        self.block = block
    }

    package static let blank = BlockRow(number: 0, block: .blank)
    package mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.count(&number, "row of a block", atMost: Limits.maximumBlocks - 1)
        try coder.field(&block)
    }
}

/// The blocked accounts. The directory has them, and so has every shard, because any shard may pay any account.
final class BlockTable {
    struct Key: Hashable {
        let participant: ParticipantID
        let account: UInt64
    }

    private(set) var rows: [AccountBlock] = []
    /// Clients choose tokens, but the standard library hashes them with a random key. Nothing depends on the order.
    private var numbers: [Key: Int] = [:]
    /// How many accounts of each participant may not pay, and may not be paid.
    private var stopped: [ParticipantID: (payers: Int, payees: Int)] = [:]

    /// The number of blocks, not counting empty rows.
    var count: Int { numbers.count }

    func row(of key: Key) -> Int? { numbers[key] }

    func store(_ row: BlockRow) {
        while rows.count <= row.number { rows.append(.blank) }
        empty(row.number)
        guard row.block.scope != .lifted else { return }
        // The account may have had another row before, whose change comes with a later page.
        if let earlier = numbers[row.block.key] { empty(earlier) }
        rows[row.number] = row.block
        numbers[row.block.key] = row.number
        count(row.block, by: 1)
    }

    private func count(_ block: AccountBlock, by change: Int) {
        if block.scope.stopsPaying { stopped[block.participant, default: (0, 0)].payers += change }
        if block.scope.stopsReceiving { stopped[block.participant, default: (0, 0)].payees += change }
    }

    private func empty(_ number: Int) {
        if rows[number].scope != .lifted { numbers[rows[number].key] = nil }
        count(rows[number], by: -1)
        rows[number] = .blank
    }

    private func scope(_ participant: ParticipantID, _ account: UInt64) -> AccountBlock.Scope {
        numbers[Key(participant: participant, account: account)].map { rows[$0].scope } ?? .lifted
    }

    /// Why the blocks stop this payment; `nil` = they do not.
    @inline(never)
    func refusal(of record: RecordView, in version: ClusterVersion) -> Outcome? {
        let payment = record.instruction
        let isExempt = payment.kind == .refund && !payment.isUnverifiedRefund
        // Version 1 exempts a refund from its payee's block too.
        if isExempt, version < .second { return nil }
        let stopsPayer = scope(payment.id.debtor, payment.debtorAccount).stopsPaying
        if stopsPayer && !isExempt || stopsPayee(of: payment) {
            RareEvent.paymentBlocked.happened()
            return .blockedByAuthority
        }
        if stopsPayer { RareEvent.refundPassedBlock.happened() }
        return !isExempt && mayHideBlockedPayer(payment) || mayHideBlockedPayee(payment) ? .accountMissing : nil
    }

    private func mayHideBlockedPayer(_ payment: Instruction) -> Bool {
        payment.debtorAccount == 0 && stopped[payment.id.debtor]?.payers ?? 0 > 0
    }

    /// The bank that gets a refund finds the account by the original. So a refund can reach a payee without its token.
    private func mayHideBlockedPayee(_ payment: Instruction) -> Bool {
        payment.kind == .refund && payment.creditorAccount == 0 && stopped[payment.creditor]?.payees ?? 0 > 0
    }

    private func stopsPayee(of payment: Instruction) -> Bool {
        if scope(payment.creditor, payment.creditorAccount).stopsReceiving { return true }
        // A source leg pays an FX provider, but has the token of the final payee.
        guard let order = payment.order else { return false }
        return scope(order.payee, payment.creditorAccount).stopsReceiving
    }

    // MARK: State of a shard

    func encode(into writer: inout WireWriter) {
        writer.u32(UInt32(rows.count))
        for block in rows { block.encode(into: &writer) }
    }

    func restore(_ reader: inout WireReader) throws(WireError) {
        for number in 0..<(try reader.count("blocks", atMost: Limits.maximumBlocks)) {
            let block = try AccountBlock(decoding: &reader)
            guard block.scope == .lifted ? block == .blank : row(of: block.key) == nil else {
                throw .invalid(field: "block", value: UInt64(number))
            }
            store(BlockRow(number: number, block: block))
        }
        if count > 0 { RareEvent.blocksRestored.happened() }
    }
}

extension AccountBlock {
    var key: BlockTable.Key { BlockTable.Key(participant: participant, account: account) }
}

extension DirectoryLedger {
    /// A new block takes the row that was emptied last. Lifting a block that does not exist changes no row.
    func store(_ block: AccountBlock, _ version: DirectoryVersion) {
        var number = blocks.row(of: block.key)
        if number == nil {
            guard block.scope != .lifted else { return }
            number = emptyBlockRows.popLast()
            if number != nil { RareEvent.blockRowReused.happened() }
        }
        store(BlockRow(number: number ?? blocks.rows.count, block: block), version)
    }

    func store(_ row: BlockRow, _ version: DirectoryVersion) {
        blocks.store(row)
        if row.block.scope == .lifted { emptyBlockRows.append(row.number) }
        while blockVersions.count <= row.number { blockVersions.append(.zero) }
        blockVersions[row.number] = version
        history.append(Change(version: version, table: .blocks, position: row.number))
    }

    func blockRow(_ number: Int) -> Versioned<BlockRow> {
        Versioned(version: blockVersions[number], record: BlockRow(number: number, block: blocks.rows[number]))
    }

    /// The cursor is a row, so a block that stays is listed once, whatever changes between two pages.
    func listBlocks(_ request: DirectoryListRequest) -> DirectoryListReply {
        var number = Int(min(request.cursor, UInt64(blocks.rows.count)))
        var items: [DirectoryChange] = []
        while number < blocks.rows.count, items.count < request.maximumItems {
            if blocks.rows[number].scope != .lifted { items.append(.block(blocks.rows[number])) }
            number += 1
        }
        return DirectoryListReply(version: version, next: number < blocks.rows.count ? UInt64(number) : 0, items: items)
    }
}
