import SuanpanClearingModel

/// The blocked accounts, in the numbered rows in which pages bring them.
struct BlockList {
    /// Without empty rows.
    private(set) var rows: [Int: AccountBlock] = [:]
    private(set) var numbers: [DirectoryItem.Key: Int] = [:]

    /// An account has one row at most.
    mutating func put(_ block: AccountBlock?, in number: Int) {
        if let old = rows.removeValue(forKey: number) { numbers[DirectoryItem.block(old).key] = nil }
        guard let block else { return }
        if let other = numbers.updateValue(number, forKey: DirectoryItem.block(block).key) { rows[other] = nil }
        rows[number] = block
    }

    /// - Parameter bit: of the scope. 1 = it may not pay, 2 = it may not be paid.
    private func has(_ bit: UInt8, _ participant: UInt64, _ account: UInt64) -> Bool {
        guard let number = numbers[.block(ParticipantID(UInt32(participant)), account: account)] else { return false }
        return rows[number]!.scope.rawValue & bit != 0
    }

    /// The second part of rule 10.
    func stops(_ record: RecordBytes) -> Bool {
        guard !rows.isEmpty, record.kind != RecordBytes.Kind.refund else { return false }
        if has(1, record.debtor, record.field(at: 56)) { return true }
        let account: UInt64 = record.field(at: 64)
        if has(2, record.creditor, account) { return true }
        let isSourceLeg =
            record.kind == 2 && record.authorisedBy == .creditor && record.field(at: 76, UInt32.self) != 0
            && record.field(at: 80, UInt64.self) != 0
        return isSourceLeg && has(2, UInt64(record.field(at: 72, UInt32.self)), account)
    }
}
