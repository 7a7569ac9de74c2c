import FoundationEssentials
import Glibc
import SuanpanClearingModel
import SuanpanClientCore
import SuanpanCommandSupport
import SuanpanFiles
import SuanpanText
import SystemPackage

/// The files of an archive, by their paths from its folder. docs/reference/archive.md describes them.
struct ArchiveFolder: Sendable {
    /// Absolute.
    let path: String

    init(_ path: String) {
        self.path =
            FilePath(FileManager.default.currentDirectoryPath).pushing(FilePath(path)).lexicallyNormalized().string
    }

    static func parts(_ window: WindowID) -> String { "payments/window=\(window)" }
    static func tables(_ window: WindowID) -> String { "windows/window=\(window)" }
    static func manifest(_ window: WindowID) -> String { "\(tables(window))/manifest.json" }
    static func directory(_ table: String) -> String { "directory/\(table).parquet" }
    /// Has what the archive had before this epoch, and what is no longer true.
    static func lost(in epoch: Epoch) -> String { "lost/epoch=\(epoch)" }

    subscript(name: String) -> String { "\(path)/\(name)" }

    /// Sorted; empty if there is no such folder.
    func names(in folder: String) throws -> [String] {
        FileStore.exists(self[folder]) ? try FileManager.default.contentsOfDirectory(atPath: self[folder]).sorted() : []
    }

    /// The folders `NAME=NUMBER` in a folder.
    func numbered<ID: Identifier>(_: ID.Type, in folder: String) throws -> [(number: ID, path: String)] {
        try names(in: folder).compactMap { name in
            ID.RawValue(name.drop { !$0.isNumber }).map { (ID($0), "\(folder)/\(name)") }
        }
    }

    /// The parts of the windows that are not checked yet. A part is confirmed when the stored cursor has passed it.
    func uncheckedParts(at progress: ExportProgress) throws -> (confirmed: [String], unconfirmed: [String]) {
        guard let cursor = FeedCursor(progress.cursor) else {
            throw Failure(.archive, "\(self["cursor"]) is damaged: restore it from a backup")
        }
        var confirmed: [String] = []
        var unconfirmed: [String] = []
        for (window, parts) in try numbered(WindowID.self, in: "payments") where window > progress.checked {
            for name in try names(in: parts) {
                guard let part = ArchiveWriter.part(named: name) else { continue }
                let path = "\(parts)/\(name)"
                if part.first < cursor[part.shard] { confirmed.append(path) } else { unconfirmed.append(path) }
            }
        }
        return (confirmed, unconfirmed)
    }

    /// `nil` = there is no such file. Unlike the modification time, no program can set the time of the last change.
    func status(_ name: String) -> (bytes: Int, changed: Duration)? {
        var status = stat()
        guard stat(self[name], &status) == 0 else { return nil }
        return (status.st_size, .seconds(status.st_ctim.tv_sec) + .nanoseconds(status.st_ctim.tv_nsec))
    }

    /// The names in a folder that users fill. Editors and file managers keep hidden files there.
    func userFiles(in folder: String) throws -> [String] {
        try names(in: folder).filter { !$0.hasPrefix(".") && !$0.hasPrefix("~$") }
    }

    func read(_ name: String) throws -> [UInt8] {
        guard let content = FileManager.default.contents(atPath: self[name]) else { throw failure("read", name, errno) }
        return Array(content)
    }

    /// `nil` = there is no such file.
    func load<Value: Decodable>(_ type: Value.Type, from name: String) throws -> Value? {
        guard let bytes = try FileStore.bytesIfPresent(self[name]) else { return nil }
        try (type as? any VersionedJSON.Type)?.requireKnownVersion(of: bytes, at: self[name])
        if let value = try? JSON.decode(type, from: bytes) { return value }
        throw Failure(.archive, "\(self[name]) is damaged: restore it from a backup")
    }

    /// `nil` if the window's manifest is missing or damaged. Throws if it is unreadable, or needs a newer program.
    func intactManifest(of window: WindowID) throws -> Manifest? {
        do {
            return try load(Manifest.self, from: Self.manifest(window))
        } catch let failure as Failure where failure.code == .archive {
            return nil
        }
    }

    func write(_ bytes: [UInt8], to name: String) throws { try FileStore.write(bytes, to: self[name], mode: 0o666) }

    /// Replaces a file atomically and durably.
    func store(_ value: some Encodable, as name: String) throws {
        try replace(name, with: JSON.bytes(value) + [UInt8(ascii: "\n")])
    }

    func replace(_ name: String, with bytes: [UInt8]) throws {
        try write(bytes, to: "\(name).new")
        try publish([("\(name).new", name)])
    }

    /// Syncs files, renames them, and syncs the folders that have changed.
    func publish(_ files: [(from: String, to: String)]) throws {
        var parentsOfNew: Set<String> = []
        for (_, new) in files {
            let folder = FilePath(new).removingLastComponent()
            if status(folder.string) == nil { parentsOfNew.formUnion(["", folder.removingLastComponent().string]) }
            try makeFolder(folder.string)
        }
        try FileStore.publish(files.map { (self[$0.from], self[$0.to]) })
        for folder in parentsOfNew { try sync(folder) }
    }

    /// Only the empty name makes the archive's own folder.
    func makeFolder(_ name: String) throws {
        try FileStore.makeDirectory(name.isEmpty ? path : self[name], mode: 0o777, in: path)
    }

    /// Closes the parts of the archive that every user can read, as release 0.1.0 has left them. The folder itself may
    /// be one that others use too. The Parquet files keep their modes, because a query hashes each changed file again.
    func makePrivate() {
        for name in ["payments", "windows", "directory", "lost", "schema", CaseFile.name] {
            FileStore.makePrivate(self[name])
        }
    }

    func remove(_ name: String) throws {
        if status(name) != nil { try FileManager.default.removeItem(atPath: self[name]) }
    }

    func sync(_ name: String) throws { try FileStore.sync(self[name]) }

    func failure(_ action: String, _ name: String, _ code: Int32) -> Failure {
        .file(path: self[name], action: action, code: code)
    }
}
