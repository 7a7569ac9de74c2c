import CPlatform
import FoundationEssentials
import Glibc
import SystemPackage

/// Reads and writes small files of the cluster's directory as a whole.
package enum FileStore {
    /// Returns the file's text. Returns `nil` and sets `errno` if the file cannot be read.
    package static func read(_ path: String) -> String? { readBytes(path).map { String(decoding: $0, as: UTF8.self) } }

    package static func bytes(_ path: String) throws(LaunchError) -> [UInt8] {
        guard let bytes = readBytes(path) else { throw .file(path: path, action: "read", code: errno) }
        return bytes
    }

    /// Reads only about 64 MiB of a larger file. Returns `nil` and sets `errno` if the file cannot be read.
    private static func readBytes(_ path: String) -> [UInt8]? {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { return nil }
        defer { close(descriptor) }
        var bytes: [UInt8] = []
        var buffer = [UInt8](repeating: 0, count: 64 << 10)
        while bytes.count < 64 << 20 {
            let count = Glibc.read(descriptor, &buffer, buffer.count)
            if count == 0 { break }
            if count < 0 {
                if errno == EINTR { continue }
                return nil
            }
            bytes.append(contentsOf: buffer[..<count])
        }
        return bytes
    }

    /// The last lines of a log, for an error. Those before the offset are left out.
    static func lastLines(of path: String, after offset: Int) -> [Substring] {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { return [] }
        defer { close(descriptor) }
        let size = lseek(descriptor, 0, SEEK_END)
        let end = bytes(of: descriptor, from: max(offset, size - 16_384), to: size)
        return String(decoding: end, as: UTF8.self).split(separator: "\n").suffix(12)
    }

    /// A part of an open file. It is shorter if the file is, or if the rest cannot be read.
    static func bytes(of descriptor: Int32, from start: Int, to end: Int) -> [UInt8] {
        var buffer = [UInt8](repeating: 0, count: max(end - start, 0))
        let count = pread(descriptor, &buffer, buffer.count, start)
        return Array(buffer.prefix(max(count, 0)))
    }

    /// Replaces a file in one step. Readers see either the whole old text or the whole new text. The new text stays,
    /// also if the machine loses its power.
    package static func replace(_ path: String, with text: String, mode: mode_t = 0o644) throws(LaunchError) {
        try replace(path, with: Array(text.utf8), mode: mode)
    }

    static func replace(_ path: String, with content: [UInt8], mode: mode_t = 0o644) throws(LaunchError) {
        let temporary = "\(path).\(getpid()).tmp"
        let descriptor = open(temporary, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, mode)
        guard descriptor >= 0 else { throw .file(path: temporary, action: "create", code: errno) }
        defer { close(descriptor) }
        do {
            try FileDescriptor(rawValue: descriptor).writeAll(content)
            guard fsync(descriptor) == 0 else { throw Errno(rawValue: errno) }
        } catch {
            unlink(temporary)
            throw .file(path: path, action: "write", code: (error as? Errno)?.rawValue ?? EIO)
        }
        guard rename(temporary, path) == 0 else { throw .file(path: path, action: "replace", code: errno) }
        let parent = path.lastIndex(of: "/").map { String(path[...$0]) } ?? "."
        let folder = open(parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard folder >= 0 else { return }
        fsync(folder)
        close(folder)
    }

    /// Makes a directory and its missing parent directories. An existing directory is not an error.
    package static func makeDirectory(_ path: String, mode: mode_t = 0o755) throws(LaunchError) {
        var isMade = mkdir(path, mode) == 0
        if !isMade, errno == ENOENT, let slash = path.lastIndex(of: "/"), slash > path.startIndex {
            try makeDirectory(String(path[..<slash]), mode: mode)
            isMade = mkdir(path, mode) == 0
        }
        guard isMade || errno == EEXIST else { throw .file(path: path, action: "make the directory", code: errno) }
    }

    /// The names in a directory, sorted; `nil` if the directory cannot be read.
    package static func names(_ path: String) -> [String]? {
        try? FileManager.default.contentsOfDirectory(atPath: path).sorted()
    }

    /// Removes a file, or a directory with everything in it. Removes a link itself, never the file behind the link.
    static func removeAll(_ path: String) throws(LaunchError) {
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
        let descriptor = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard descriptor >= 0 else { return nil }
        defer { close(descriptor) }
        var bytes: UInt64 = 0
        return suanpan_free_bytes(descriptor, &bytes) == 0 ? bytes : nil
    }

    package static func exists(_ path: String) -> Bool { access(path, F_OK) == 0 }
}
