import CSuanpanPlatform
import Glibc
import SuanpanFileFormats
import SuanpanLogStore

/// The open files of one disk thread. If there are too many, the file that was not used for the longest time is closed.
struct OpenFiles: ~Copyable {
    private struct Entry {
        var file: Int32
        /// Descriptor for writes without the page cache. `nil` until the first one, and −1 if they are not possible.
        var direct: Int32?
        var lastUse: UInt64
    }

    static let limit = 128

    private let directory: DataDirectory
    private var entries: [FileName: Entry] = [:]
    private var uses: UInt64 = 0

    init(directory: DataDirectory) { self.directory = directory }

    deinit {
        for entry in entries.values { Self.close(entry) }
    }

    /// Returns the descriptor of a file, and opens the file if necessary.
    @discardableResult
    mutating func descriptor(_ name: FileName, create: Bool = false) throws(DiskError) -> Int32 {
        uses += 1
        if let known = entries.index(forKey: name) {
            entries.values[known].lastUse = uses
            return entries.values[known].file
        }
        let file = openat(directory.descriptor, name.description, O_RDWR | O_CLOEXEC | (create ? O_CREAT : 0), 0o600)
        guard file >= 0 else { throw directory.error(errno, "cannot open", name) }
        // Drop the file from the page cache, so that the node reads what is really on the disk. After a failed sync the
        // page cache may contain bytes that the disk never received. A node that trusted them would confirm entries
        // that the next power cut destroys. Bytes that still wait for the disk stay, and a later sync writes them.
        if !create { posix_fadvise(file, 0, 0, POSIX_FADV_DONTNEED) }
        if entries.count >= Self.limit, let oldest = entries.min(by: { $0.value.lastUse < $1.value.lastUse }) {
            close(oldest.key)
        }
        entries[name] = Entry(file: file, lastUse: uses)
        return file
    }

    /// A second descriptor of the file, for direct writes of whole blocks. `nil` if the file system has no such writes.
    mutating func directDescriptor(_ name: FileName) throws(DiskError) -> Int32? {
        try descriptor(name)
        if let direct = entries[name]!.direct { return direct < 0 ? nil : direct }
        let direct = openat(directory.descriptor, name.description, O_RDWR | O_CLOEXEC | suanpan_direct_io)
        entries[name]!.direct = direct
        return direct < 0 ? nil : direct
    }

    /// The device refused a direct write, and wrote nothing. All later writes to this file use the page cache.
    mutating func giveUpDirect(_ name: FileName) {
        if let direct = entries[name]?.direct, direct >= 0 { Glibc.close(direct) }
        entries[name]?.direct = -1
    }

    mutating func close(_ name: FileName) {
        if let entry = entries.removeValue(forKey: name) { Self.close(entry) }
    }

    private static func close(_ entry: Entry) {
        Glibc.close(entry.file)
        if let direct = entry.direct, direct >= 0 { Glibc.close(direct) }
    }
}
