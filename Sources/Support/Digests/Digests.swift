import CSuanpanOpenSSL
import SuanpanClearingModel

/// A SHA-256 digest. As text it has 64 small hexadecimal digits.
package struct Digest: Hashable, Sendable, CustomStringConvertible {
    /// 32 bytes.
    package let bytes: [UInt8]

    /// OpenSSL would look the algorithm up for each digest.
    fileprivate nonisolated(unsafe) static let algorithm = EVP_MD_fetch(nil, "SHA256", nil)

    package init(of message: [UInt8]) {
        bytes = Array(unsafeUninitializedCapacity: 32) { digest, count in
            let result = EVP_Digest(message, message.count, digest.baseAddress, nil, Self.algorithm, nil)
            precondition(result == 1, "OpenSSL has no SHA-256")
            count = 32
        }
    }

    /// `nil` if the text is no digest.
    package init?(hex: String) {
        guard let bytes = [UInt8](hex: hex), bytes.count == 32 else { return nil }
        self.bytes = bytes
    }

    fileprivate init(bytes: [UInt8]) { self.bytes = bytes }

    package var description: String { bytes.hex }

    /// One of the four little-endian words.
    package func word(_ index: Int) -> UInt64 {
        bytes.withUnsafeBytes { UInt64(littleEndian: $0.loadUnaligned(fromByteOffset: index * 8, as: UInt64.self)) }
    }
}

extension Instruction {
    /// The digest of the business message; `nil` = there is none, and the field is zero.
    package var messageDigest: Digest? {
        get { digest == (0, 0, 0, 0) ? nil : withUnsafeBytes(of: digest) { Digest(bytes: Array($0)) } }
        set { digest = newValue.map { ($0.word(0), $0.word(1), $0.word(2), $0.word(3)) } ?? (0, 0, 0, 0) }
    }
}

/// The secret that turns account numbers into the tokens of records. Participants and gateways have it; nodes do not.
///
/// It never changes. With another key, a retry would be another payment.
package struct AccountKey: Sendable {
    private let bytes: [UInt8]

    /// A new, random key.
    package init() { bytes = (0..<32).map { _ in .random(in: .min ... .max) } }

    /// Reads the text of a key file: 64 hexadecimal digits. `nil` = it is something else.
    package init?(text: String) {
        guard let bytes = [UInt8](hex: text.filter { !$0.isWhitespace }), bytes.count == 32 else { return nil }
        self.bytes = bytes
    }

    package var text: String { bytes.hex + "\n" }

    /// The first 8 bytes of HMAC-SHA-256 (RFC 2104) of `PARTICIPANT:ACCOUNT`, little endian. The account loses all
    /// ASCII characters but letters and digits, and its letters become capitals. So punctuation passes no block.
    /// A card's token that begins with `tok_` keeps its underscores too.
    package func token(of account: String, at participant: ParticipantID) -> UInt64 {
        var text = Array("\(participant):".utf8)
        let isCard = account.hasPrefix("tok_") || account.hasPrefix("TOK_")
        for byte in account.utf8 {
            let isLetterOrDigit = byte >= 0x80 || (0x30...0x39).contains(byte) || (0x61...0x7A).contains(byte | 32)
            guard isLetterOrDigit || isCard && byte == UInt8(ascii: "_") else { continue }
            text.append((UInt8(ascii: "a")...UInt8(ascii: "z")).contains(byte) ? byte - 32 : byte)
        }
        var code = [UInt8](repeating: 0, count: 32)
        let result = HMAC(Digest.algorithm, bytes, Int32(bytes.count), text, text.count, &code, nil)
        precondition(result != nil, "OpenSSL has no HMAC")
        return Digest(bytes: code).word(0)
    }
}

extension [UInt8] {
    fileprivate var hex: String {
        let digits = [UInt8]("0123456789abcdef".utf8)
        return String(decoding: flatMap { [digits[Int($0 >> 4)], digits[Int($0 & 15)]] }, as: UTF8.self)
    }

    fileprivate init?(hex: String) {
        let digits = hex.compactMap { $0.isASCII ? $0.hexDigitValue : nil }
        guard digits.count == hex.count, digits.count.isMultiple(of: 2) else { return nil }
        self = stride(from: 0, to: digits.count, by: 2).map { UInt8(digits[$0] << 4 | digits[$0 + 1]) }
    }
}
