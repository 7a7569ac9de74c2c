import Glibc
import SuanpanCommandSupport
import SuanpanFiles

/// The file system that contains a directory.
package struct FileSystem: Sendable {
    package var type: String
    var isInMemory: Bool { type == "tmpfs" || type == "ramfs" }

    /// The file system of an existing directory. `nil` if it cannot be found out.
    package static func of(_ path: String) -> FileSystem? {
        guard let resolved = realpath(path, nil) else { return nil }
        defer { free(resolved) }
        return find(String(cString: resolved), mounts: FileStore.read("/proc/self/mounts") ?? "")
    }

    /// Finds the mount that contains `path`, which is the mount with the longest matching path. If two mounts have the
    /// same path, the later mount hides the earlier one, so it counts.
    package static func find(_ path: String, mounts: String) -> FileSystem? {
        var best: (length: Int, found: FileSystem)?
        for line in mounts.split(separator: "\n") {
            let fields = line.split(separator: " ").map(String.init)
            guard fields.count >= 4 else { continue }
            let point = unescaped(fields[1])
            let isAbove = point == "/" || path == point || path.hasPrefix(point + "/")
            guard isAbove, point.utf8.count >= best?.length ?? 0 else { continue }
            best = (point.utf8.count, FileSystem(type: fields[2]))
        }
        return best?.found
    }

    /// The list of mounts writes these characters in octal (getmntent(3)). Turns them back, the backslash last.
    private static func unescaped(_ text: String) -> String {
        let codes = [("\\040", " "), ("\\011", "\t"), ("\\012", "\n"), ("\\043", "#"), ("\\134", "\\")]
        return codes.reduce(text) { text, code in text.replacing(code.0, with: code.1) }
    }

    /// Throws an error if the directory is in memory, because a sync takes no time there.
    ///
    /// - Parameter flag: the flag with which the user can name another directory.
    package func check(_ directory: String, flag: String = "--dir") throws(Failure) {
        guard isInMemory else { return }
        throw .configuration(
            "\(directory) is on \(type), in memory: a sync costs nothing there, and the figures would say nothing of a "
                + "disk. Name a place on a disk with \(flag)")
    }
}
