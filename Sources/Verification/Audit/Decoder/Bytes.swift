import CSuanpanChecksum
import SuanpanClearingModel

/// Why bytes do not follow their format. The text names the field.
struct DecodeError: Error, CustomStringConvertible {
    let description: String
    init(_ description: String) { self.description = description }
}

/// Little-endian loads. The caller must check the length before. If it is too short, the load stops the process.
extension UnsafeRawBufferPointer {
    @inline(__always)
    func little<T: FixedWidthInteger & BitwiseCopyable>(_ offset: Int, _: T.Type = T.self) -> T {
        precondition(offset >= 0 && offset &+ MemoryLayout<T>.size <= count, "a load beyond the bytes")
        return T(littleEndian: loadUnaligned(fromByteOffset: offset, as: T.self))
    }

    func slice(_ offset: Int, _ count: Int) -> UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(rebasing: self[offset..<offset + count])
    }

    /// CRC-32C of these bytes. `seed` is the checksum of the bytes before them.
    func crc(_ seed: UInt32 = 0) -> UInt32 { suanpan_crc32c(seed, baseAddress, count) }

    /// A cluster id, with the high half first.
    func cluster(_ offset: Int) -> ClusterID { ClusterID(high: little(offset), low: little(offset + 8)) }

    /// A replica id: node, then incarnation.
    func replica(_ offset: Int) -> ReplicaID {
        ReplicaID(node: NodeID(little(offset)), incarnation: Incarnation(little(offset + 4)))
    }
}

/// Reads fields one after the other. Throws if a field is missing.
struct ByteReader {
    let bytes: UnsafeRawBufferPointer
    private(set) var offset = 0

    init(_ bytes: UnsafeRawBufferPointer) { self.bytes = bytes }

    var left: Int { bytes.count - offset }

    mutating func take<T: FixedWidthInteger & BitwiseCopyable>(_: T.Type = T.self) throws(DecodeError) -> T {
        try take(MemoryLayout<T>.size, "a number").little(0)
    }

    mutating func take(_ count: Int, _ what: StaticString) throws(DecodeError) -> UnsafeRawBufferPointer {
        guard count >= 0, left >= count else { throw DecodeError("\(what) at offset \(offset) is cut off") }
        defer { offset += count }
        return bytes.slice(offset, count)
    }

    /// Reads a count, which must not exceed `limit`.
    mutating func count(_ what: StaticString, atMost limit: Int) throws(DecodeError) -> Int {
        let value = Int(try take(UInt32.self))
        guard value <= limit else { throw DecodeError("\(what) is \(value), above \(limit)") }
        return value
    }

    mutating func zero<T: FixedWidthInteger & BitwiseCopyable>(_: T.Type, _ what: StaticString) throws(DecodeError) {
        let value = try take(T.self)
        guard value == 0 else { throw DecodeError("\(what) is \(value), not zero") }
    }

    func end(_ what: StaticString) throws(DecodeError) {
        guard left == 0 else { throw DecodeError("\(left) bytes behind the end of \(what)") }
    }
}
