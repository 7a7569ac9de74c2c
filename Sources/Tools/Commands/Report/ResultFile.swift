import Foundation
import LocalCluster

/// Measurements that commands keep as JSON. Each file has the version of its form.
enum ResultFile {
    private struct Head: Decodable { var version: Int }

    static func json(_ result: some Encodable) throws -> String {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        return String(decoding: try encoder.encode(result), as: UTF8.self)
    }

    /// - Parameters:
    ///   - path: where the text comes from.
    ///   - version: the only one that this program reads.
    ///   - command: makes such files.
    static func decode<Run: Decodable>(
        _ text: String, path: String, version: Int, command: String
    ) throws(LaunchError) -> Run {
        let data = Data(text.utf8)
        if let head = try? JSONDecoder().decode(Head.self, from: data), head.version != version {
            throw .configuration(
                "\(path) has version \(head.version), and this program reads version \(version): use the program that "
                    + "made it")
        }
        do {
            return try JSONDecoder().decode(Run.self, from: data)
        } catch {
            throw .configuration("\(path) was not made by '\(command)', or is damaged: \(error)")
        }
    }
}
