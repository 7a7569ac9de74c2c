import CSuanpanOpenSSL
import SuanpanClearingModel
import Synchronization

/// A SHA-256 digest. As text it has 64 small hexadecimal digits.
package struct Digest: Hashable, Sendable, CustomStringConvertible {
    /// The 32 bytes, without an allocation. With a SIMD4 here, Swift 6.3 corrupts the frames of async functions.
    fileprivate var words: (UInt64, UInt64, UInt64, UInt64) = (0, 0, 0, 0)

    /// OpenSSL would look the algorithm up for each digest.
    private nonisolated(unsafe) static let algorithm = EVP_MD_fetch(nil, "SHA256", nil)

    package init(of message: [UInt8]) {
        let result = withUnsafeMutableBytes(of: &words) {
            EVP_Digest(message, message.count, $0.baseAddress, nil, Self.algorithm, nil)
        }
        precondition(result == 1, "OpenSSL has no SHA-256")
    }

    /// `nil` if the text is no digest.
    package init?(hex: String) {
        guard let bytes = [UInt8](hex: hex), bytes.count == 32 else { return nil }
        withUnsafeMutableBytes(of: &words) { $0.copyBytes(from: bytes) }
    }

    fileprivate init(words: (UInt64, UInt64, UInt64, UInt64)) { self.words = words }

    /// 32 bytes.
    package var bytes: [UInt8] { withUnsafeBytes(of: words) { Array($0) } }

    package var description: String { bytes.hex }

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

    package var text: String { bytes.hex + "\n" }

    /// The first 8 bytes of HMAC-SHA-256 (RFC 2104) of `PARTICIPANT:ACCOUNT`, little endian. The account loses all
    /// ASCII characters but letters and digits, and its letters become capitals. So punctuation passes no block.
    /// A card's token that begins with `tok_` keeps its underscores too.
    package func token(of account: String, at participant: ParticipantID) -> UInt64 {
        var text: [UInt8] = []
        text.reserveCapacity(account.utf8.count + 11)
        text += String(participant.rawValue).utf8
        text.append(UInt8(ascii: ":"))
        let isCard = account.hasPrefix("tok_") || account.hasPrefix("TOK_")
        for byte in account.utf8 {
            let isLetterOrDigit = byte >= 0x80 || (0x30...0x39).contains(byte) || (0x61...0x7A).contains(byte | 32)
            guard isLetterOrDigit || isCard && byte == UInt8(ascii: "_") else { continue }
            text.append((UInt8(ascii: "a")...UInt8(ascii: "z")).contains(byte) ? byte - 32 : byte)
        }
        return hmac.code(of: text).word(0)
    }
}

/// HMAC-SHA-256 under one key. To set the key up costs several times as much as the code of a short text.
private final class KeyedHMAC: Sendable {
    private nonisolated(unsafe) let context: OpaquePointer?
    private let lock = Mutex(())
    /// `nil` lets the context begin again with the key that it has. OpenSSL gets that right since version 3.0.3.
    private let repeatedKey: [UInt8]?

    init(key: [UInt8]) {
        repeatedKey = OpenSSL_version_num() < 0x3000_0030 ? key : nil
        let algorithm = EVP_MAC_fetch(nil, "HMAC", nil)
        defer { EVP_MAC_free(algorithm) }
        context = EVP_MAC_CTX_new(algorithm)
        let result = "digest".withCString { name in
            "SHA256".withCString { value in
                let digest = OSSL_PARAM_construct_utf8_string(name, UnsafeMutablePointer(mutating: value), 0)
                return EVP_MAC_init(context, key, key.count, [digest, OSSL_PARAM_construct_end()])
            }
        }
        precondition(result == 1, "OpenSSL has no HMAC")
    }

    deinit { EVP_MAC_CTX_free(context) }

    func code(of text: [UInt8]) -> Digest {
        var code = Digest(words: (0, 0, 0, 0))
        let isDone = lock.withLock { _ in
            EVP_MAC_init(context, repeatedKey, repeatedKey?.count ?? 0, nil) == 1
                && EVP_MAC_update(context, text, text.count) == 1
                && withUnsafeMutableBytes(of: &code.words) { EVP_MAC_final(context, $0.baseAddress, nil, 32) } == 1
        }
        precondition(isDone, "OpenSSL has no HMAC")
        return code
    }
}

extension [UInt8] {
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

    fileprivate init?(hex: String) {
        let digits = hex.compactMap { $0.isASCII ? $0.hexDigitValue : nil }
        guard digits.count == hex.count, digits.count.isMultiple(of: 2) else { return nil }
        self = stride(from: 0, to: digits.count, by: 2).map { UInt8(digits[$0] << 4 | digits[$0 + 1]) }
    }
}
