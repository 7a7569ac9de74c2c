import SuanpanText

/// A message of ISO 8583:1987 in ASCII: its type, one or two bitmaps in hexadecimal digits, and its fields.
///
/// docs/reference/iso8583.md says which message has which fields.
package struct CardMessage: Hashable, Sendable {
    package enum Kind: String, CaseIterable, Sendable {
        case verification = "0100", verificationResponse = "0110"
        case request = "0200", response = "0210"
        case refund = "0220", refundResponse = "0230"
        case reversal = "0420", reversalResponse = "0430"
        case network = "0800", networkResponse = "0810"

        /// `nil` for a response.
        package var response: Kind? {
            switch self {
            case .verification: .verificationResponse
            case .request: .response
            case .refund: .refundResponse
            case .reversal: .reversalResponse
            case .network: .networkResponse
            default: nil
            }
        }
    }

    /// The card number (2) and the tracks (35, 36, 45) are missing on purpose: a message with one of them is refused.
    package enum Field: Int, CaseIterable, Sendable {
        case processingCode = 3, amount = 4, billingAmount = 6, transmitted = 7, billingRate = 10, trace = 11
        case localTime = 12, localDate = 13, settlementDate = 15, merchantType = 18, acquirer = 32, reference = 37
        case approvalCode = 38, responseCode = 39, terminal = 41, merchant = 42, responseData = 44, payment = 48
        case currency = 49, billingCurrency = 51, agreement = 62, networkCode = 70, original = 90, token = 102

        /// The one table of the codec.
        package var format: Format {
            switch self {
            case .currency, .billingCurrency, .networkCode: .digits(3)
            case .localDate, .settlementDate, .merchantType: .digits(4)
            case .processingCode, .trace, .localTime: .digits(6)
            case .billingRate: .digits(8)
            case .transmitted: .digits(10)
            case .amount, .billingAmount: .digits(12)
            case .original: .digits(42)
            case .responseCode: .text(2)
            case .approvalCode: .text(6)
            case .terminal: .text(8)
            case .reference: .text(12)
            case .merchant: .text(15)
            case .acquirer: Format(isNumeric: true, length: 11, prefix: 2)
            case .responseData: Format(isNumeric: false, length: 25, prefix: 2)
            case .token: Format(isNumeric: false, length: 28, prefix: 2)
            case .payment, .agreement: Format(isNumeric: false, length: 999, prefix: 3)
            }
        }
    }

    package struct Format: Sendable {
        package let isNumeric: Bool
        /// With a prefix, this is the longest length.
        package let length: Int
        /// How many digits state the length; 0 = it is fixed.
        package let prefix: Int

        static func digits(_ count: Int) -> Format { Format(isNumeric: true, length: count, prefix: 0) }
        static func text(_ count: Int) -> Format { Format(isNumeric: false, length: count, prefix: 0) }

        func allows(_ bytes: some Collection<UInt8>) -> Bool {
            (prefix == 0 ? bytes.count == length : bytes.count <= length)
                && bytes.allSatisfy { (isNumeric ? 0x30...0x39 : 0x20...0x7E).contains($0) }
        }
    }

    /// Why bytes are no message. It never quotes them, because they may have a card number.
    package struct FormatError: Error, Hashable, CustomStringConvertible {
        package let description: String
    }

    package var kind: Kind
    package var fields: [Field: String]

    package init(_ kind: Kind, _ fields: [Field: String] = [:]) {
        self.kind = kind
        self.fields = fields
    }

    package subscript(field: Field) -> String? {
        get { fields[field] }
        set { fields[field] = newValue }
    }

    package func number(_ field: Field) -> UInt64? { fields[field].flatMap { UInt64($0) } }

    /// Pads the number with zeros if the field has a fixed length.
    package mutating func set(_ field: Field, _ number: some BinaryInteger) {
        fields[field] = number.zeroPadded(field.format.prefix == 0 ? field.format.length : 0)
    }

    /// The response that repeats all fields; `nil` if this is a response itself.
    package func response(code: String) -> CardMessage? {
        kind.response.map { CardMessage($0, fields.merging([.responseCode: code]) { $1 }) }
    }

    package func encoded() throws(FormatError) -> [UInt8] {
        var bitmaps = [UInt64](repeating: 0, count: 2)
        var body = ""
        for (field, value) in fields.sorted(by: { $0.key.rawValue < $1.key.rawValue }) {
            let format = field.format
            let bit = field.rawValue - 1
            guard format.allows(value.utf8) else { throw FormatError(description: "field \(bit + 1) is malformed") }
            bitmaps[bit / 64] |= 1 << (63 - bit % 64)
            body += (format.prefix == 0 ? "" : value.utf8.count.zeroPadded(format.prefix)) + value
        }
        if bitmaps[1] == 0 { bitmaps.removeLast() } else { bitmaps[0] |= 1 << 63 }
        return Array((kind.rawValue + bitmaps.map { $0.zeroPadded(16, radix: 16).uppercased() }.joined() + body).utf8)
    }

    package init(decoding bytes: [UInt8]) throws(FormatError) {
        var rest = bytes[...]
        func take(_ format: Format, _ name: @autoclosure () -> String) throws(FormatError) -> String {
            let count = format.prefix == 0 ? format.length : Int(try take(.digits(format.prefix), name()))!
            guard rest.count >= count else { throw FormatError(description: "\(name()) is cut off") }
            guard format.allows(rest.prefix(count)) else { throw FormatError(description: "\(name()) is malformed") }
            defer { rest.removeFirst(count) }
            return String(decoding: rest.prefix(count), as: UTF8.self)
        }
        guard let kind = Kind(rawValue: try take(.digits(4), "the type")) else {
            throw FormatError(description: "the type is not supported")
        }
        var bitmaps: [UInt64] = []
        repeat {
            let digits = try take(.text(16), "the bitmap")
            guard digits.allSatisfy(\.isHexDigit) else { throw FormatError(description: "the bitmap is malformed") }
            bitmaps.append(UInt64(digits, radix: 16)!)
        } while bitmaps.count == 1 && bitmaps[0] >> 63 == 1
        self.init(kind)
        for bit in 1..<64 * bitmaps.count where bitmaps[bit / 64] >> (63 - bit % 64) & 1 == 1 {
            guard let field = Field(rawValue: bit + 1) else {
                throw FormatError(description: "field \(bit + 1) is not supported")
            }
            fields[field] = try take(field.format, "field \(bit + 1)")
        }
        guard rest.isEmpty else { throw FormatError(description: "bytes follow the last field") }
    }
}
