import SuanpanText

/// The content of a JSON file whose key `version` says which version of the file a program must know.
package protocol VersionedJSON: Codable {
    static var knownVersion: Int { get }
}

private struct Head: Decodable { let version: Int }

extension VersionedJSON {
    /// Throws if the file needs a newer program. Call it before decoding, which would take such a file for damaged.
    package static func requireKnownVersion(of bytes: [UInt8], at path: String) throws(Failure) {
        guard let version = try? JSON.decode(Head.self, from: bytes).version, version > knownVersion else { return }
        throw .configuration(
            "\(path) has version \(version), and this program knows only \(knownVersion): use a newer program. Nothing "
                + "was changed")
    }
}
