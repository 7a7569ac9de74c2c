/// The ids that were decided before the start of the replay, from the index of a checkpoint. A hash table with open
/// addressing maps their fingerprints to index words.
struct RestoredIndex {
    private var cells: [(fingerprint: UInt64, word: UInt64)] = []
    private var count = 0

    /// Ordinal and outcome of the record that decided an id last before the replay started.
    func find(_ fingerprint: UInt64) -> (ordinal: UInt64, outcome: UInt8)? {
        guard count > 0 else { return nil }
        let cell = cells[place(fingerprint)]
        return cell.word == 0 ? nil : (Self.ordinal(cell.word), UInt8(truncatingIfNeeded: cell.word >> 40))
    }

    private func place(_ fingerprint: UInt64) -> Int {
        var at = Int(truncatingIfNeeded: fingerprint &* 0x9E37_79B9_7F4A_7C15 >> 20) & (cells.count - 1)
        while cells[at].word != 0, cells[at].fingerprint != fingerprint { at = (at + 1) & (cells.count - 1) }
        return at
    }

    /// If an id has several slots, the one with the highest ordinal wins. The slots may come in any order.
    private mutating func insert(_ fingerprint: UInt64, _ word: UInt64) {
        if (count + 1) * 2 > cells.count {
            let old = cells
            cells = Array(repeating: (0, 0), count: max(1 << 12, old.count * 2))
            for cell in old where cell.word != 0 { cells[place(cell.fingerprint)] = cell }
        }
        let at = place(fingerprint)
        if cells[at].word == 0 { count += 1 }
        if Self.ordinal(word) >= Self.ordinal(cells[at].word) { cells[at] = (fingerprint, word) }
    }

    private static func ordinal(_ word: UInt64) -> UInt64 { word & 0xFF_FFFF_FFFF }

    /// Adds all parts of an index section.
    mutating func add(_ section: UnsafeRawBufferPointer) throws(DecodeError) {
        var reader = ByteReader(section)
        while reader.left > 0 {
            guard try reader.take("an index part", UInt16.self) == EntryHead.schema else {
                throw DecodeError("an index part's schema")
            }
            _ = try reader.take("an index part's day", UInt16.self)
            let slots = try reader.count("slots of an index part", atMost: 65_535)
            try reader.zero(UInt64.self, "an index part's reserved field")
            for _ in 0..<slots {
                let fingerprint: UInt64 = try reader.take("an index slot")
                let word: UInt64 = try reader.take("an index slot")
                guard word >> 40 & 0xFF != 0 else { throw DecodeError("an index slot without outcome") }
                insert(fingerprint, word)
            }
        }
    }
}
