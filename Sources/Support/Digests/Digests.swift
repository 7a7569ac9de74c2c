import CSuanpanOpenSSL
import SuanpanClearingModel

/// A SHA-256 digest. As text it has 64 small hexadecimal digits.
package struct Digest: Hashable, Sendable, CustomStringConvertible {
    /// The 32 bytes, without an allocation. With a SIMD4 here, Swift 6.3 corrupts the frames of async functions.
    fileprivate var words: (UInt64, UInt64, UInt64, UInt64) = (0, 0, 0, 0)

    package init(of message: [UInt8]) { self = message.withUnsafeBytes { Digest(of: $0) } }

    package init(of message: UnsafeRawBufferPointer) { self.init(after: suanpan_sha256_begin(nil, 0), of: message) }

    fileprivate init(after state: SHA256_CTX, of rest: UnsafeRawBufferPointer) {
        withUnsafeMutableBytes(of: &words) { suanpan_sha256_end(state, rest.baseAddress, rest.count, $0.baseAddress) }
    }

    /// `nil` if the text is no digest.
    package init?(hex: String) {
        guard let bytes = [UInt8](hex: hex), bytes.count == 32 else { return nil }
        withUnsafeMutableBytes(of: &words) { $0.copyBytes(from: bytes) }
    }

    /// `nil` unless there are 32 bytes.
    package init?(bytes: UnsafeRawBufferPointer) {
        guard bytes.count == 32 else { return nil }
        words = bytes.loadUnaligned(as: (UInt64, UInt64, UInt64, UInt64).self)
    }

    fileprivate init(words: (UInt64, UInt64, UInt64, UInt64)) { self.words = words }

    /// 32 bytes.
    package var bytes: [UInt8] { withUnsafeBytes(of: words) { Array($0) } }

    package var description: String { withUnsafeBytes(of: words) { $0.hex } }

    /// One of the four little-endian words.
    package func word(_ index: Int) -> UInt64 {
        withUnsafeBytes(of: words) { UInt64(littleEndian: $0.load(fromByteOffset: index * 8, as: UInt64.self)) }
    }

    package static func == (left: Digest, right: Digest) -> Bool { left.words == right.words }

    /// Nobody can find many texts with the same first word, so the other words would only cost time.
    package func hash(into hasher: inout Hasher) { hasher.combine(words.0) }
}

extension Instruction {
    /// The digest of the business message; `nil` = there is none, and the field is zero.
    package var messageDigest: Digest? {
        get { digest == (0, 0, 0, 0) ? nil : Digest(words: digest) }
        set { digest = newValue?.words ?? (0, 0, 0, 0) }
    }
}

/// The secret that turns account numbers into the tokens of records. Participants and gateways have it; nodes do not.
///
/// It never changes. With another key, a retry would be another payment.
package struct AccountKey: Sendable {
    private let bytes: [UInt8]
    private let hmac: KeyedHMAC

    private init(bytes: [UInt8]) {
        self.bytes = bytes
        hmac = KeyedHMAC(key: bytes)
    }

    /// A new, random key.
    package init() { self.init(bytes: (0..<32).map { _ in .random(in: .min ... .max) }) }

    /// Reads the text of a key file: 64 hexadecimal digits. `nil` = it is something else.
    package init?(text: String) {
        guard let bytes = [UInt8](hex: text.filter { !$0.isWhitespace }), bytes.count == 32 else { return nil }
        self.init(bytes: bytes)
    }

    package var text: String { bytes.withUnsafeBytes { $0.hex } + "\n" }

    /// The first 8 bytes of HMAC-SHA-256 (RFC 2104) of `PARTICIPANT:ACCOUNT`, little endian. The account loses all
    /// ASCII characters but letters and digits, and its letters become capitals. So punctuation passes no block.
    /// A card's token that begins with `tok_` keeps its underscores too.
    package func token(of account: String, at participant: ParticipantID) -> UInt64 {
        var account = account
        return account.withUTF8 { account in
            withUnsafeTemporaryAllocation(of: UInt8.self, capacity: account.count + 11) { text in
                var end = text.initialize(fromContentsOf: String(participant.rawValue).utf8)
                func append(_ byte: UInt8) {
                    text[end] = byte
                    end += 1
                }
                append(UInt8(ascii: ":"))
                let isCard = account.starts(with: "tok_".utf8) || account.starts(with: "TOK_".utf8)
                for byte in account {
                    let isKept = byte >= 0x80 || (0x30...0x39).contains(byte) || (0x61...0x7A).contains(byte | 32)
                    guard isKept || isCard && byte == UInt8(ascii: "_") else { continue }
                    append((UInt8(ascii: "a")...UInt8(ascii: "z")).contains(byte) ? byte - 32 : byte)
                }
                return hmac.code(of: UnsafeRawBufferPointer(start: text.baseAddress, count: end)).word(0)
            }
        }
    }
}

/// HMAC-SHA-256 under one key of at most 64 bytes. It keeps the states after the two padded keys (RFC 2104, section 4).
private final class KeyedHMAC: Sendable {
    private let inner, outer: SHA256_CTX

    init(key: [UInt8]) {
        let block = key + repeatElement(0, count: 64 - key.count)
        inner = suanpan_sha256_begin(block.map { $0 ^ 0x36 }, block.count)
        outer = suanpan_sha256_begin(block.map { $0 ^ 0x5C }, block.count)
    }

    func code(of text: UnsafeRawBufferPointer) -> Digest {
        withUnsafeBytes(of: Digest(after: inner, of: text).words) { Digest(after: outer, of: $0) }
    }
}

extension UnsafeRawBufferPointer {
    fileprivate var hex: String {
        func digit(_ value: UInt8) -> UInt8 { value < 10 ? UInt8(ascii: "0") + value : UInt8(ascii: "a") + value - 10 }
        return String(unsafeUninitializedCapacity: 2 * count) { text in
            for (at, byte) in enumerated() {
                text[2 * at] = digit(byte >> 4)
                text[2 * at + 1] = digit(byte & 15)
            }
            return 2 * count
        }
    }
}

extension [UInt8] {
    fileprivate init?(hex: String) {
        let digits = hex.compactMap { $0.isASCII ? $0.hexDigitValue : nil }
        guard digits.count == hex.count, digits.count.isMultiple(of: 2) else { return nil }
        self = stride(from: 0, to: digits.count, by: 2).map { UInt8(digits[$0] << 4 | digits[$0 + 1]) }
    }
}
