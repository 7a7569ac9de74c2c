/// The ids that were decided before the start of the replay, from the index of a checkpoint.
struct RestoredIndex {
    /// For each fingerprint, the ordinal × 256 + the outcome.
    private var decisions = RowMap()

    /// Ordinal and outcome of the record that decided an id last before the replay started.
    func find(_ fingerprint: UInt64) -> (ordinal: UInt64, outcome: UInt8)? {
        guard decisions.count > 0 else { return nil }
        let found = decisions.find(fingerprint)
        return found < 0 ? nil : (UInt64(found >> 8), UInt8(truncatingIfNeeded: found))
    }

    /// Adds all parts of an index section.
    mutating func add(_ section: UnsafeRawBufferPointer) throws(DecodeError) {
        var reader = ByteReader(section)
        while reader.left > 0 {
            guard try reader.take(UInt16.self) == EntryHead.schema else {
                throw DecodeError("an index part's schema")
            }
            _ = try reader.take(2, "an index part's day")
            let slots = try reader.count("slots of an index part", atMost: 65_535)
            try reader.zero(UInt64.self, "an index part's reserved field")
            for _ in 0..<slots {
                let fingerprint: UInt64 = try reader.take()
                let word: UInt64 = try reader.take()
                let (ordinal, outcome) = (Int(word & 0xFF_FFFF_FFFF), Int(word >> 40 & 0xFF))
                guard outcome != 0 else { throw DecodeError("an index slot without outcome") }
                // If an id has several slots, the one with the highest ordinal wins. The slots may come in any order.
                if ordinal >= decisions.find(fingerprint) >> 8 { decisions.set(fingerprint, ordinal << 8 | outcome) }
            }
        }
    }
}
