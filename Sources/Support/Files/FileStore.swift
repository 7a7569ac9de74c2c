import FoundationEssentials
import Glibc
import SuanpanCommandSupport
import SystemPackage

/// Reads and writes small files as a whole.
package enum FileStore {
    /// The file's text; `nil` if it cannot be read.
    package static func read(_ path: String) -> String? {
        (try? bytes(path)).map { String(decoding: $0, as: UTF8.self) }
    }

    /// All bytes of a file, or of a pipe. More than 1 GiB is an error, because a device may have no end.
    package static func bytes(_ path: String) throws(Failure) -> [UInt8] {
        try withFile(path, O_RDONLY, to: "read") { file in
            var bytes: [UInt8] = []
            var buffer = [UInt8](repeating: 0, count: 64 << 10)
            while bytes.count <= 1 << 30 {
                let count = try buffer.withUnsafeMutableBytes { try file.read(into: $0) }
                if count == 0 { return bytes }
                bytes += buffer[..<count]
            }
            throw Errno.fileTooLarge
        }
    }

    /// Like `bytes`; `nil` = there is no such file.
    package static func bytesIfPresent(_ path: String) throws(Failure) -> [UInt8]? {
        do {
            return try bytes(path)
        } catch {
            guard error.systemError == ENOENT || error.systemError == ENOTDIR else { throw error }
            return nil
        }
    }

    /// The last lines of a log, for an error. Lines before the offset are left out.
    package static func lastLines(of path: String, after offset: Int) -> [Substring] {
        let end = try? withFile(path, O_RDONLY, to: "read") { file in
            let size = Int(try file.seek(offset: 0, from: .end))
            return bytes(of: file.rawValue, from: max(offset, size - 16_384), to: size)
        }
        return String(decoding: end ?? [], as: UTF8.self).split(separator: "\n").suffix(12)
    }

    /// A part of an open file. It is shorter if the file is, or if the rest cannot be read.
    package static func bytes(of descriptor: Int32, from start: Int, to end: Int) -> [UInt8] {
        var buffer = [UInt8](repeating: 0, count: max(end - start, 0))
        let count = pread(descriptor, &buffer, buffer.count, start)
        return Array(buffer.prefix(max(count, 0)))
    }

    /// Replaces a file in one step. Readers see either the whole old text or the whole new text. The new text stays,
    /// also if the machine loses its power.
    package static func replace(_ path: String, with text: String, mode: mode_t = 0o644) throws(Failure) {
        try replace(path, with: Array(text.utf8), mode: mode)
    }

    package static func replace(_ path: String, with content: [UInt8], mode: mode_t = 0o644) throws(Failure) {
        let temporary = "\(path).\(getpid()).tmp"
        do throws(Failure) {
            try write(content, to: temporary, mode: mode)
            try publish([(temporary, path)])
        } catch {
            unlink(temporary)
            throw error
        }
    }

    /// Writes a file in place, and does not sync it.
    package static func write(_ content: [UInt8], to path: String, mode: mode_t) throws(Failure) {
        try withFile(path, O_WRONLY | O_CREAT | O_TRUNC, mode: mode, to: "write") { _ = try $0.writeAll(content) }
    }

    /// Closes a file or folder that every user can read. A missing one, a device, and another user's stay as they are.
    package static func makePrivate(_ path: String) {
        var old = stat()
        guard stat(path, &old) == 0, [S_IFREG, S_IFDIR].contains(old.st_mode & S_IFMT) else { return }
        if old.st_mode & 0o007 != 0 { chmod(path, old.st_mode & 0o7700) }
    }

    /// Gives finished files their final names, durably: syncs each file, renames it, and then syncs the folders.
    ///
    /// - Throws: `notDurable` if the files have their new names, but a power loss could undo that.
    package static func publish(_ files: [(from: String, to: String)]) throws(Failure) {
        for file in files {
            try sync(file.from)
            try move(file.from, to: file.to)
        }
        for folder in Set(files.map { FilePath($0.to).removingLastComponent().string }) {
            do {
                try sync(folder.isEmpty ? "." : folder)
            } catch {
                throw Failure(
                    .notDurable, "the change is made, but may not survive a power loss. Check the disk: \(error)")
            }
        }
    }

    /// Syncs a file or a folder to its disk.
    package static func sync(_ path: String) throws(Failure) {
        try withFile(path, O_RDONLY, to: "sync") {
            guard fsync($0.rawValue) == 0 else { throw Errno(rawValue: errno) }
        }
    }

    package static func move(_ path: String, to new: String) throws(Failure) {
        guard rename(path, new) == 0 else { throw .file(path: new, action: "move \(path) to", code: errno) }
    }

    private static func withFile<Value>(
        _ path: String, _ flags: Int32, mode: mode_t = 0, to action: String, _ body: (FileDescriptor) throws -> Value
    ) throws(Failure) -> Value {
        let file = FileDescriptor(rawValue: open(path, flags | O_CLOEXEC, mode))
        guard file.rawValue >= 0 else { throw .file(path: path, action: action, code: errno) }
        do {
            return try file.closeAfter { try body(file) }
        } catch {
            throw .file(path: path, action: action, code: (error as? Errno)?.rawValue ?? EIO)
        }
    }

    /// Makes a directory and its missing parent directories. An existing directory is not an error.
    ///
    /// - Parameter root: a parent directory that is never made, so that a process does not bring it back once it is
    ///   removed.
    package static func makeDirectory(_ path: String, mode: mode_t = 0o755, in root: String = "") throws(Failure) {
        var isMade = mkdir(path, mode) == 0
        if !isMade, errno == ENOENT, let slash = path.lastIndex(of: "/"), path[..<slash] != root,
            slash > path.startIndex
        {
            try makeDirectory(String(path[..<slash]), mode: mode, in: root)
            isMade = mkdir(path, mode) == 0
        }
        guard isMade || errno == EEXIST else { throw .file(path: path, action: "make the directory", code: errno) }
    }

    /// The names in a directory, sorted; `nil` if the directory cannot be read.
    package static func names(_ path: String) -> [String]? {
        try? FileManager.default.contentsOfDirectory(atPath: path).sorted()
    }

    /// Removes a file, or a directory with everything in it. Removes a link itself, never the file behind the link.
    package static func removeAll(_ path: String) throws(Failure) {
        var status = stat()
        guard lstat(path, &status) == 0 else { return }
        if status.st_mode & S_IFMT == S_IFDIR {
            for name in names(path) ?? [] { try removeAll("\(path)/\(name)") }
            guard rmdir(path) == 0 else { throw .file(path: path, action: "remove", code: errno) }
        } else if unlink(path) != 0 {
            throw .file(path: path, action: "remove", code: errno)
        }
    }

    /// The free bytes of the disk with this directory; `nil` if the disk does not tell them.
    package static func freeBytes(_ path: String) -> UInt64? {
        (try? FileManager.default.attributesOfFileSystem(forPath: path))?[.systemFreeSize] as? UInt64
    }

    /// Differs after each change of the file. Empty if there is no file.
    package static func stamp(_ path: String) -> [Int] {
        var status = stat()
        guard stat(path, &status) == 0 else { return [] }
        return [Int(status.st_ino), status.st_size, status.st_ctim.tv_sec, status.st_ctim.tv_nsec]
    }

    /// Whether somebody holds the file's exclusive lock.
    package static func isLocked(_ path: String) -> Bool {
        let lock = open(path, O_RDONLY | O_CLOEXEC)
        guard lock >= 0 else { return false }
        defer { close(lock) }
        return flock(lock, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK
    }

    /// False only if there is certainly no such file. If the system cannot tell, the next use of the file says why.
    package static func exists(_ path: String) -> Bool {
        var status = stat()
        return stat(path, &status) == 0 || ![ENOENT, ENOTDIR, ENAMETOOLONG, ELOOP].contains(errno)
    }
}
