import SuanpanClearingModel

/// The blocked accounts, in the numbered rows in which pages bring them.
struct BlockList {
    /// The blocks by row number. Empty rows are left out.
    private(set) var rows: [Int: AccountBlock] = [:]
    private(set) var numbers: [DirectoryItem.Key: Int] = [:]
    /// By participant and scope, the accounts that have a row.
    private var counts: [UInt64: [Int]] = [:]

    /// An account has one row at most.
    mutating func put(_ block: AccountBlock?, in number: Int) {
        remove(number)
        guard let block else { return }
        if let other = numbers[DirectoryItem.block(block).key] { remove(other) }
        numbers[DirectoryItem.block(block).key] = number
        rows[number] = block
        counts[UInt64(block.participant.rawValue), default: [0, 0, 0, 0]][Int(block.scope.rawValue)] += 1
    }

    private mutating func remove(_ number: Int) {
        guard let old = rows.removeValue(forKey: number) else { return }
        numbers[DirectoryItem.block(old).key] = nil
        counts[UInt64(old.participant.rawValue)]?[Int(old.scope.rawValue)] -= 1
    }

    /// - Parameter bit: of the scope. 1 = it may not pay, 2 = it may not be paid.
    private func has(_ bit: UInt8, _ participant: UInt64, _ account: UInt64) -> Bool {
        guard let number = numbers[.block(ParticipantID(UInt32(participant)), account: account)] else { return false }
        return rows[number]!.scope.rawValue & bit != 0
    }

    /// Rule 17. Version 1 applies it after rule 10.
    func refusal(of record: RecordBytes, in version: ClusterVersion) -> Outcome? {
        let isRefund = record.kind == RecordBytes.Kind.refund
        let isVerified = isRefund && record.field(at: 52, UInt16.self) != 65_535
        guard !rows.isEmpty, !isVerified || version >= .second else { return nil }
        if !isVerified && has(1, record.debtor, record.field(at: 56)) || stopsPayee(record) {
            return .blockedByAuthority
        }
        func lacksToken(at offset: Int, of participant: UInt64, scope: Int) -> Bool {
            record.field(at: offset, UInt64.self) == 0 && counts[participant].map { $0[scope] + $0[3] > 0 } == true
        }
        if !isVerified, lacksToken(at: 56, of: record.debtor, scope: 1) { return .accountMissing }
        return isRefund && lacksToken(at: 64, of: record.creditor, scope: 2) ? .accountMissing : nil
    }

    private func stopsPayee(_ record: RecordBytes) -> Bool {
        let account: UInt64 = record.field(at: 64)
        if has(2, record.creditor, account) { return true }
        let isSourceLeg =
            record.kind == 2 && record.authorisedBy == .creditor && record.field(at: 76, UInt32.self) != 0
            && record.field(at: 80, UInt64.self) != 0
        return isSourceLeg && has(2, UInt64(record.field(at: 72, UInt32.self)), account)
    }
}
