import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanDigests
import SuanpanFiles

/// The files of a complete window. It is written last, so a window is complete exactly if it has one.
struct Manifest: VersionedJSON {
    struct File: Codable {
        /// The file's path, relative to the archive's folder.
        var path: String
        var bytes: Int
        var sha256: String

        init(_ path: String, in folder: ArchiveFolder) throws {
            let content = try folder.read(path)
            self.path = path
            bytes = content.count
            sha256 = Digest(of: content).description
        }
    }

    static let knownVersion = ExportProgress.knownVersion

    var version = knownVersion
    var window: WindowID
    /// The number of rows in the parts.
    var outcomes: Int
    var files: [File]
    /// The SHA-256 of the rows of the closed report. After a loss, it shows whether the report has changed.
    var report: String?
    /// After a loss: the first of the windows that add up only together with this one.
    var togetherFrom: WindowID?

    /// What is wrong with the first file that is not as it was written; `nil` = nothing.
    ///
    /// - Parameter hashesAll: otherwise only files are hashed that were touched after the manifest.
    func damage(in folder: ArchiveFolder, hashesAll: Bool) throws -> String? {
        let written = folder.status(ArchiveFolder.manifest(window))?.changed ?? .zero
        for file in files {
            guard FileStore.exists(folder[file.path]) else { return "\(file.path) is missing" }
            let status = folder.status(file.path)
            guard hashesAll || status?.changed ?? written >= written || status?.bytes != file.bytes else { continue }
            if try File(file.path, in: folder).sha256 != file.sha256 { return "\(file.path) has another SHA-256" }
        }
        return nil
    }
}

/// Windows of which the archive lacks something.
package struct Gap: Codable, Hashable, Sendable, CustomStringConvertible {
    package var first: WindowID
    package var last: WindowID
    package var reason: String

    package var description: String { (first == last ? "window \(first)" : "windows \(first)–\(last)") + ": \(reason)" }
}

extension [Gap] {
    /// Joins neighbours with the same reason, and adds nothing twice.
    mutating func add(_ window: WindowID, _ reason: String) {
        if let known = lastIndex(where: { $0.reason == reason && ($0.first...$0.last.next).contains(window) }) {
            self[known].last = Swift.max(self[known].last, window)
        } else {
            append(Gap(first: window, last: window, reason: reason))
        }
    }
}

/// How far the export has come: the file `cursor`.
struct ExportProgress: VersionedJSON {
    /// The version of all files of the archive.
    static let knownVersion = 1

    var version = knownVersion
    /// The text of a `FeedCursor`. All outcomes before it are in parts.
    var cursor: String
    /// Each window up to this one has a manifest or a gap.
    var checked: WindowID = .zero
}

extension WindowID {
    static func + (window: WindowID, count: Int) -> WindowID { WindowID(window.rawValue + UInt32(count)) }

    /// The subtraction stops at zero, which stands for no window.
    static func - (window: WindowID, count: Int) -> WindowID {
        WindowID(UInt32(clamping: Int(window.rawValue) - count))
    }

    /// All later windows.
    var following: some Sequence<WindowID> { sequence(first: next) { $0.next } }

    /// Empty if `last` is an earlier window.
    func through(_ last: WindowID) -> [WindowID] {
        stride(from: rawValue, through: last.rawValue, by: 1).map { WindowID($0) }
    }
}
