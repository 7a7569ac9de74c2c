import Foundation
import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanLogTestKit
import SuanpanTestKit
import Testing

/// The data of one cluster version, in a temporary directory. Tests/Fixtures has an archive of them for each version.
///
///     node/, node.txt      a node's data directory, and the decisions and hashes of each entry
///     loss/, loss.txt      the same for a log that has lost entries in a disaster
///     backup/              the backup of the first node
///     store/               a gateway's message store
///     pinned.txt           derived ids, tokens and limits
final class Fixture: Sendable {
    static let folder = URL(filePath: #filePath).appending(path: "../../../Fixtures").standardized.path
    static let outputFolder = ProcessInfo.processInfo.environment["SUANPAN_WRITE_FIXTURE"]

    private let directory = TemporaryDirectory()

    static func archive(of version: ClusterVersion, in folder: String) -> String {
        "\(folder)/version-\(version.rawValue).tar.gz"
    }

    static func unpack(_ version: ClusterVersion) throws -> Fixture {
        let file = archive(of: version, in: folder)
        try #require(FileManager.default.fileExists(atPath: file), "write it as CONTRIBUTING.md says")
        let fixture = Fixture()
        try fixture.tar(["--extract", "--no-same-owner", "--file", file])
        return fixture
    }

    func pack(into folder: String) throws {
        let file = Self.archive(of: .highest, in: folder)
        try #require(!FileManager.default.fileExists(atPath: file), "the fixture of a version is never overwritten")
        try tar(["--create", "--sort=name", "--owner=0", "--group=0", "--mtime=@1", "--file", file, "."])
    }

    private func tar(_ arguments: [String]) throws {
        let process = Process()
        process.executableURL = URL(filePath: "/usr/bin/env")
        process.arguments = ["tar", "--gzip", "--directory", directory.path] + arguments
        try process.run()
        process.waitUntilExit()
        try #require(process.terminationStatus == 0)
    }

    func path(_ name: String) -> String { "\(directory.path)/\(name)" }

    func files(in folder: String) throws -> [String: [UInt8]] {
        var files: [String: [UInt8]] = [:]
        for name in try FileManager.default.contentsOfDirectory(atPath: path(folder)) {
            files[name] = [UInt8](try Data(contentsOf: URL(filePath: path("\(folder)/\(name)"))))
        }
        return files
    }

    func disk(_ folder: String) throws -> MemoryDisk {
        let disk = MemoryDisk()
        for (text, bytes) in try files(in: folder) {
            let name = try #require(FileName(text))
            disk.put(name, bytes)
        }
        return disk
    }

    func lines(of name: String) throws -> [String] {
        try String(contentsOfFile: path(name), encoding: .utf8).components(separatedBy: "\n")
    }

    func save(files: [String: [UInt8]], in folder: String) throws {
        try FileManager.default.createDirectory(atPath: path(folder), withIntermediateDirectories: true)
        for (name, bytes) in files { try Data(bytes).write(to: URL(filePath: path("\(folder)/\(name)"))) }
    }

    func save(disk: MemoryDisk, in folder: String) throws {
        for name in disk.names { try save(files: [name.description: disk.bytes(name)], in: folder) }
    }

    func save(lines: [String], as name: String) throws {
        try lines.joined(separator: "\n").write(toFile: path(name), atomically: true, encoding: .utf8)
    }
}
