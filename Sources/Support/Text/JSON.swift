import FoundationEssentials

/// JSON as all commands and files have it: one line, with sorted keys. A field without a value is left out.
package enum JSON {
    package static func bytes(_ value: some Encodable) -> [UInt8] {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        encoder.nonConformingFloatEncodingStrategy =
            .convertToString(positiveInfinity: "Infinity", negativeInfinity: "-Infinity", nan: "NaN")
        // Only an `encode(to:)` that throws can fail now, and none of ours does.
        // swift-format-ignore: NeverUseForceTry
        return Array(try! encoder.encode(value))
    }

    package static func text(_ value: some Encodable) -> String { String(decoding: bytes(value), as: UTF8.self) }

    /// - Throws: `JSONError` unless the bytes pass the strict reader, or `DecodingError`.
    package static func decode<Value: Decodable>(
        _ type: Value.Type = Value.self, from bytes: some Collection<UInt8>
    ) throws -> Value {
        let bytes = Array(bytes)
        try JSONValue.validate(bytes)
        guard !hasLongNumber(bytes) else { throw JSONError(reason: "a number has over \(longestNumber) characters") }
        let decoder = JSONDecoder()
        decoder.nonConformingFloatDecodingStrategy =
            .convertFromString(positiveInfinity: "Infinity", negativeInfinity: "-Infinity", nan: "NaN")
        return try decoder.decode(type, from: Data(bytes))
    }

    /// Foundation's decoder traps at a large integer that is written with over 127 decimals.
    private static let longestNumber = 64

    /// - Parameter bytes: valid JSON.
    private static func hasLongNumber(_ bytes: [UInt8]) -> Bool {
        var isInString = false
        var isEscaped = false
        var length = 0
        for byte in bytes {
            if byte == UInt8(ascii: "\""), !isEscaped { isInString.toggle() }
            isEscaped = byte == UInt8(ascii: "\\") && !isEscaped
            let isDigit = byte >= UInt8(ascii: "0") && byte <= UInt8(ascii: "9")
            length = !isInString && (isDigit || byte == UInt8(ascii: ".")) ? length + 1 : 0
            if length > longestNumber { return true }
        }
        return false
    }
}
