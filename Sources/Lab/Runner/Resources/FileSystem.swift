import Glibc
import SuanpanCommandSupport
import SuanpanFiles

/// The file system that contains a directory.
package struct FileSystem: Sendable {
    package var type: String
    var isInMemory: Bool { type == "tmpfs" || type == "ramfs" }

    /// The file system of an existing directory. `nil` if it cannot be found out. proc(5) explains both files.
    package static func of(_ path: String) -> FileSystem? {
        let directory: Int32 = open(path, O_RDONLY | O_CLOEXEC)
        defer { close(directory) }
        let mount: UInt64? = FileStore.read("/proc/self/fdinfo/\(directory)")?.number(after: "mnt_id:")
        let mounts: [Substring] = FileStore.read("/proc/self/mountinfo")?.split(separator: "\n") ?? []
        let fields: [Substring]? = mounts.map { $0.split(separator: " ") }.first { UInt64($0[0]) == mount }
        return fields?.drop { $0 != "-" }.dropFirst().first.map { FileSystem(type: String($0)) }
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
