import Glibc
import SuanpanBackup
import SuanpanFiles
import SuanpanWire
import SystemPackage

/// A backup in a directory. Only its owner may read it, because it has the cluster's secret.
package final class BackupDirectory: BackupFiles {
    private let path: String
    /// Another process may write a file of the same name.
    private let suffix = ".\(UInt32.random(in: 0 ... .max)).new"

    package init(_ path: String) { self.path = path }

    /// `nil` if the place is on another machine.
    convenience init?(place: String) {
        self.init(String(place.drop { $0 != ":" }.dropFirst()))
        guard self.place == place else { return nil }
    }

    /// `HOST:DIRECTORY`, as a `BackupReport` has it.
    var place: String {
        let resolved = realpath(path, nil)
        defer { free(resolved) }
        let host = withUnsafeTemporaryAllocation(of: CChar.self, capacity: 256) {
            gethostname($0.baseAddress!, $0.count) == 0 ? String(cString: $0.baseAddress!) : ""
        }
        let text = "\(host):\(resolved.map { String(cString: $0) } ?? path)".utf8.filter { $0 >= 32 }
        // A character that is cut becomes one of three bytes.
        return String(decoding: text.prefix(BackupReport.maximumPlaceBytes - 2), as: UTF8.self)
    }

    var isReadOnly: Bool { access(path, W_OK) != 0 }

    /// Makes the directory, and removes the unfinished files that nobody has written for an hour.
    package func prepare() throws {
        try FileStore.makeDirectory(path, mode: 0o700)
        for name in try names() where name.hasSuffix(".new") {
            let stamp = FileStore.stamp("\(path)/\(name)")
            if !stamp.isEmpty, time(nil) - stamp[2] > 3_600 { try remove(name) }
        }
    }

    package func names() throws(BackupError) -> [String] {
        guard let first = FileStore.names(path), let second = FileStore.names(path) else {
            let denied = DeniedFile(path, in: path, access: R_OK)
            throw .disk("cannot list the directory \(path): \(denied?.why ?? "check the path")")
        }
        // The scrub would replace a file that it cannot read.
        for name in second where name.contains("-") && !name.hasSuffix(".new") {
            if let denied = DeniedFile("\(path)/\(name)", in: path, access: R_OK) { throw .disk("\(denied)") }
        }
        // A listing may miss a new file, and have a later one. The second has all that the first one's files need.
        let known = Set(first)
        let newest = first.filter { $0.hasPrefix("log-") }.max() ?? ""
        return second.filter { $0.hasPrefix("log-") ? $0 <= newest : !$0.hasPrefix("base-") || known.contains($0) }
    }

    package func read(_ name: String, offset: Int, count: Int) throws(BackupError) -> Slab {
        try open(name, O_RDONLY, to: "read") { file in
            let count = max(0, min(count, Int(try file.seek(offset: 0, from: .end)) - offset))
            let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: count, alignment: 8)
            defer { buffer.deallocate() }
            var filled = 0
            while filled < count {
                let more = try file.read(
                    fromAbsoluteOffset: Int64(offset + filled), into: .init(rebasing: buffer[filled...]))
                if more == 0 { break }
                filled += more
            }
            return Slab(copying: UnsafeRawBufferPointer(rebasing: buffer[..<filled]))
        }
    }

    package func append(_ bytes: [Slab], to name: String) throws(BackupError) {
        try change(name) {
            try open(name + suffix, O_WRONLY | O_CREAT | O_APPEND, to: "write") { file in
                for slab in bytes { try file.writeAll(slab.bytes) }
            }
        }
    }

    package func finish(_ name: String) throws(BackupError) {
        try change(name) { try FileStore.publish([("\(path)/\(name)\(suffix)", "\(path)/\(name)")]) }
    }

    package func abandon(_ name: String) { unlink("\(path)/\(name)\(suffix)") }

    package func remove(_ name: String) throws(BackupError) {
        guard unlink("\(path)/\(name)") != 0, errno != ENOENT else { return }
        throw .disk("cannot remove \(path)/\(name): \(Errno(rawValue: errno))")
    }

    package func setAside(_ name: String) throws(BackupError) {
        guard rename("\(path)/\(name)", "\(path)/\(name).damaged") != 0, errno != ENOENT else { return }
        throw .disk("cannot rename \(path)/\(name): \(Errno(rawValue: errno))")
    }

    private func change(_ name: String, _ body: () throws -> Void) throws(BackupError) {
        do {
            try body()
        } catch {
            abandon(name)
            // Omits the file's name, so that the message stays the same as long as the cause does.
            throw .disk("cannot write to \(path):\(String(describing: error).split(separator: ":").last ?? "")")
        }
    }

    private func open<Value>(
        _ name: String, _ flags: Int32, to action: String, _ body: (FileDescriptor) throws -> Value
    ) throws(BackupError) -> Value {
        do {
            let file = FileDescriptor(rawValue: Glibc.open("\(path)/\(name)", flags | O_CLOEXEC, 0o600))
            guard file.rawValue >= 0 else { throw Errno(rawValue: errno) }
            return try file.closeAfter { try body(file) }
        } catch Errno.ioError where flags == O_RDONLY {
            throw .damaged(name)
        } catch {
            throw .disk("cannot \(action) \(path)/\(name): \(error)")
        }
    }
}
