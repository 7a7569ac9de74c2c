import SuanpanClearingModel

/// The name of a sorted run's file (docs/reference/log.md, "Sorted runs").
struct SortedRunName {
    static let blockBytes = 4_096
    private static let contentBytes = blockBytes - 16

    var text: String
    /// Whether it has the slots of ids. Otherwise it has refund rows.
    var hasSlots: Bool
    var shard: Int
    var ordinals: Range<UInt64>
    /// The digest of the index at the end of the ordinals.
    var digest: UInt64

    init?(_ text: String) {
        let parts = text.dropLast(4).split(separator: "-")
        let numbers = parts.dropFirst().compactMap { UInt64($0) }
        guard text.hasSuffix(".run"), parts.count == 6, numbers.count == 5, ["ids", "refunds"].contains(parts[0]),
            numbers[1] < numbers[2], numbers[2] <= 1 << 48, ClusterVersion(field: numbers[3]).isKnown
        else { return nil }
        self.text = text
        hasSlots = parts[0] == "ids"
        shard = Int(clamping: numbers[0])
        ordinals = numbers[1]..<numbers[2]
        digest = numbers[4]
    }

    /// What a reading of a file has found.
    struct Blocks {
        /// The checksum of each block; `nil` = it is damaged or cut off.
        var checksums: [UInt32?] = []
        /// The digest of the index before the sorted run's first ordinal; `nil` if the first block is damaged.
        var startDigest: UInt64?
        /// What is wrong with a block whose checksum is right.
        var fault: String?

        var damaged: Int { checksums.count { $0 == nil } }
    }

    /// Reads a file block by block, and passes on what the intact blocks have.
    ///
    /// - Parameters:
    ///   - read: returns the block with this number; `nil` if it cannot be read.
    ///   - code: gets an ordinal and its outcome byte.
    ///   - item: gets the bytes of a slot or a row.
    func scan(
        bytes: Int, cluster: ClusterID, read: (Int) -> UnsafeRawBufferPointer?, code: (UInt64, UInt8) -> Void,
        item: (UnsafeRawBufferPointer) -> Void
    ) -> Blocks {
        let start = withUnsafeBytes(of: (cluster.high, cluster.low)) { $0.crc() }
        let seed = Array(text.utf8).withUnsafeBytes { $0.crc(start) }
        var blocks = Blocks()
        func next() -> UnsafeRawBufferPointer? {
            let number = blocks.checksums.count
            let block = read(number).flatMap {
                $0.little(0) == $0.slice(4, Self.blockBytes - 4).crc(seed) && $0.little(8) == UInt64(number) ? $0 : nil
            }
            blocks.checksums.append(block?.little(0))
            return block
        }
        let count = bytes / Self.blockBytes
        guard let head = next(), head.little(16, UInt64.self) == 0x4E55_524E_4150_5553 else {
            blocks.checksums[0] = nil
            while blocks.checksums.count < count { _ = next() }
            return blocks
        }
        blocks.startDigest = head.little(24)
        let capacity: UInt64 = head.little(40)
        let filters: UInt64 = head.little(48)
        let all: UInt64 = head.little(56)
        for first in stride(from: ordinals.lowerBound, to: ordinals.upperBound, by: Self.contentBytes) where hasSlots {
            guard let block = next() else { continue }
            for ordinal in first..<min(first + UInt64(Self.contentBytes), ordinals.upperBound) {
                code(ordinal, block[16 + Int(ordinal - first)])
            }
        }
        for _ in 0..<min(filters, UInt64(count)) { _ = next() }
        let size = hasSlots ? Slot.size : EncodedRefundRow.size
        let room = Self.contentBytes / size
        let homes = UInt64((UInt128(capacity) * 8 + UInt128(7 * room - 1)) / UInt128(7 * room))
        let firstPage = blocks.checksums.count
        // A search begins at the home page of a fingerprint, and continues only through full pages.
        var firstHome: UInt64 = 0
        var last: UInt64 = 0
        while blocks.checksums.count < min(all, UInt64(count) + 1) {
            let page = UInt64(blocks.checksums.count - firstPage)
            guard let block = next() else { continue }
            let items = min(Int(block.little(4, UInt32.self)), room)
            for at in 0..<items {
                let fingerprint: UInt64 = block.little(16 + at * size)
                let home = fingerprint.multipliedFullWidth(by: homes).high
                if fingerprint < last || home < firstHome || home > page {
                    blocks.fault = "page \(page) has an item where no search finds it"
                }
                last = fingerprint
                item(block.slice(16 + at * size, size))
            }
            if items < room { firstHome = page + 1 }
        }
        return blocks
    }
}
