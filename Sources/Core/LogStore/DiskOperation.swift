import SuanpanFileFormats
import SuanpanWire

/// A disk operation that the log requests. The log gets one `DiskCompletion` with the same id for each operation.
///
/// The operations of one lane are performed one at a time, in the order in which the log emitted them. So a sync always
/// covers the writes before it. Operations of different lanes have no fixed order. If the order matters, the log waits
/// for a completion.
///
/// All files are in one directory. An operation opens its file if the file is not open yet. Only `open` can create a
/// file.
///
/// In the list of operations, the arrow shows the result of each operation (see `DiskCompletion`).
package struct DiskOperation: Sendable {
    /// The thread that performs an operation.
    package enum Lane: Hashable, Sendable {
        /// The log thread. Acknowledgements wait for its operations.
        case write
        /// The read thread. Reads may have to wait for the disk, and must not delay the log.
        case read
        /// The background thread, for checkpoints, the next segment and removals. These operations take long, and
        /// nobody waits for them.
        case background
        /// The thread that writes, merges and scrubs sorted runs. A large merge must not delay the next segment.
        case runs
    }

    package enum Kind: Sendable {
        /// Lists the names and sizes of the files. Leaves out names that `FileName` does not know. → `names`
        case list
        /// Opens a file. With `create`, creates the file if it does not exist. Without it, also fails with
        /// `noFileCode` if the lane has the file open, and its path no longer leads to it. → `done`
        case open(FileName, create: Bool)
        /// Reserves `bytes` for the file, so that later writes need no new space. The reserved space reads as zeros.
        /// → `done`
        case preallocate(FileName, bytes: UInt64)
        /// Writes zeros to a part of the reserved space, in whole blocks. This erases a torn tail, and makes later
        /// syncs faster: the first write to reserved space changes the file's extents, and on ext4 this takes half of
        /// the time of a sync. → `done`
        case fill(FileName, offset: UInt64, count: Int)
        /// Writes the slabs one after the other, beginning at `offset`. There are at most 1,024 slabs. → `done`
        case write(FileName, offset: UInt64, [Slab])
        /// Makes everything durable that was written to the file (fdatasync). → `done`
        case sync(FileName)
        /// Reads `count` bytes, or fewer at the end of the file. → `bytes`
        case read(FileName, offset: UInt64, count: Int)
        /// Removes the file. A missing file is no error. → `done`
        case remove(FileName)
        /// Renames a file, and replaces the file that had the new name. → `done`
        case rename(from: FileName, to: FileName)
        /// Makes the creation, renaming and removal of files durable. → `done`
        case syncDirectory
        /// Reports how many bytes of the file system are free. → `number`
        case freeSpace
        /// The log does not use the file for a while, so its descriptor may be closed. → `done`
        case close(FileName)
    }

    package var id: UInt64
    package var lane: Lane
    package var kind: Kind

    package init(id: UInt64, lane: Lane, kind: Kind) {
        self.id = id
        self.lane = lane
        self.kind = kind
    }
}

/// Why the operating system refused an operation.
package struct DiskError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The value of `errno`.
    package var code: Int32
    package var message: String

    package init(code: Int32, message: String) {
        self.code = code
        self.message = message
    }

    /// `ENOENT` of Linux: no file has this name.
    package static let noFileCode: Int32 = 2
    /// `ENOSPC` of Linux: the disk has no space.
    package static let noSpaceCode: Int32 = 28
    /// `EIO` of Linux: the device cannot read the sector. The log treats the content of the sector as damaged.
    package static let unreadableCode: Int32 = 5

    package var description: String { "\(message) (errno \(code))" }
}

/// The result of an operation.
package struct DiskCompletion: Sendable {
    package enum Result: Sendable {
        case done
        case bytes(Slab)
        case names([FileEntry])
        case number(UInt64)
        /// After a failed write or sync on the log thread the process must end, because nobody knows whether the page
        /// cache still matches the disk.
        case failed(DiskError)
    }

    package var id: UInt64
    package var result: Result

    package init(id: UInt64, result: Result) {
        self.id = id
        self.result = result
    }
}

/// A file of the log's directory.
package struct FileEntry: Hashable, Sendable {
    package var name: FileName
    package var size: UInt64

    package init(name: FileName, size: UInt64) {
        self.name = name
        self.size = size
    }
}
