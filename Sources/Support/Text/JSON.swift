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

    /// - Throws: `DecodingError`.
    package static func decode<Value: Decodable>(
        _ type: Value.Type = Value.self, from bytes: some Collection<UInt8>
    ) throws -> Value {
        let decoder = JSONDecoder()
        decoder.nonConformingFloatDecodingStrategy =
            .convertFromString(positiveInfinity: "Infinity", negativeInfinity: "-Infinity", nan: "NaN")
        return try decoder.decode(type, from: Data(bytes))
    }
}
