/// Divides incoming ciphertext into pieces that are handled one at a time. So the owner of a connection can stop
/// between two pieces, whatever the other side sends.
///
/// A piece has at most `maximumRecords` TLS records. A tiny one counts as `tinyWeight` records, because it may be a key
/// update: then this side computes new keys, which takes 0.1 ms.
struct TLSPieces {
    static let maximumRecords = 64
    static let tinyWeight = 8
    /// A key update has 22 bytes after its header (RFC 8446 §4.6.3). A request for a payment has more than 100.
    private static let tinyBytes = 32
    /// The usual `size`.
    static let pieceBytes = 16 << 10
    /// Content type, version and length (RFC 8446 §5.1).
    private static let headerBytes = 5

    /// A piece ends with the first record that reaches this size.
    var size = pieceBytes

    /// The position in the record where the last piece ended.
    private var headerRead = 0
    private var length = 0
    private var bodyLeft = 0

    /// The length of the next piece at the beginning of `bytes`.
    mutating func next(of bytes: UnsafeRawBufferPointer) -> Int {
        var offset = 0
        var records = 0
        while offset < bytes.count, records < Self.maximumRecords, offset < size {
            if headerRead < Self.headerBytes {
                length = length << 8 | Int(bytes[offset])
                headerRead += 1
                offset += 1
                if headerRead == Self.headerBytes { bodyLeft = length & 0xFFFF }
            } else {
                let step = min(bodyLeft, bytes.count - offset)
                bodyLeft -= step
                offset += step
            }
            if headerRead == Self.headerBytes, bodyLeft == 0 {
                records += length & 0xFFFF <= Self.tinyBytes ? Self.tinyWeight : 1
                headerRead = 0
                length = 0
            }
        }
        return offset
    }
}
