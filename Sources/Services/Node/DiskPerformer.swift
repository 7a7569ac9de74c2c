import CSuanpanPlatform
import Glibc
import SuanpanFileFormats
import SuanpanLogStore
import SuanpanWire

/// Performs the disk operations of one lane, on that lane's thread.
struct DiskPerformer: ~Copyable {
    private let directory: DataDirectory
    private let lane: DiskOperation.Lane
    private let gate: DiskGate?
    private var files: OpenFiles
    private var blocks = BlockBuffer()
    /// The first failed write or sync of the log. After it nobody knows what is on the disk, so everything else fails.
    private var broken: DiskError?
    /// Files that this thread has removed or renamed since the last `takeChangedNames`.
    private var changedNames: [FileName] = []

    init(directory: DataDirectory, lane: DiskOperation.Lane, gate: DiskGate?) {
        self.directory = directory
        self.lane = lane
        self.gate = gate
        files = OpenFiles(directory: directory)
    }

    mutating func perform(_ operation: DiskOperation) -> DiskCompletion.Result {
        let result = attempt(operation)
        gate?.hold(operation)
        return result
    }

    private mutating func attempt(_ operation: DiskOperation) -> DiskCompletion.Result {
        if let broken { return .failed(broken) }
        do throws(DiskError) {
            try gate?.check(operation, in: directory)
            return try run(operation.kind)
        } catch {
            return failed(operation, error)
        }
    }

    /// Files that this thread has removed or renamed. The other threads must close their descriptors of these files.
    mutating func takeChangedNames() -> [FileName] {
        defer { changedNames.removeAll() }
        return changedNames
    }

    /// Closes the descriptors of files that another thread has removed or renamed.
    mutating func forget(_ names: [FileName]) {
        for name in names { files.close(name) }
    }

    private mutating func failed(_ operation: DiskOperation, _ error: DiskError) -> DiskCompletion.Result {
        if lane == .write {
            switch operation.kind {
            case .write, .sync, .syncDirectory: broken = error
            default: break
            }
        }
        return .failed(error)
    }

    private mutating func run(_ kind: DiskOperation.Kind) throws(DiskError) -> DiskCompletion.Result {
        switch kind {
        case .list: return .names(try list())
        case .open(let name, create: true): try files.descriptor(name, create: true)
        case .open(let name, create: false): try checkName(name)
        case .preallocate(let name, let bytes):
            let file = try files.descriptor(name)
            try check(suanpan_reserve_space(file, bytes), "cannot reserve \(bytes) bytes for", name)
        case .fill(let name, let offset, let count): try fill(name, offset, count)
        case .write(let name, let offset, let slabs): try write(name, offset, slabs)
        case .sync(let name):
            let file = try files.descriptor(name)
            try check(suanpan_sync_data(file), "fdatasync of", name)
            // Drop checkpoints and sorted runs from the page cache: nodes seldom read them.
            if !name.isSegment { posix_fadvise(file, 0, 0, POSIX_FADV_DONTNEED) }
        case .read(let name, let offset, let count): return .bytes(try read(name, offset, count))
        case .remove(let name):
            forgetEverywhere(name)
            if unlinkat(directory.descriptor, name.description, 0) != 0, errno != ENOENT {
                throw directory.error(errno, "cannot remove", name)
            }
        case .rename(let from, let to):
            forgetEverywhere(from)
            forgetEverywhere(to)
            if renameat(directory.descriptor, from.description, directory.descriptor, to.description) != 0 {
                throw directory.error(errno, "cannot rename to \(to)", from)
            }
        case .syncDirectory: try check(fsync(directory.descriptor) == 0 ? 0 : errno, "fsync of directory")
        case .freeSpace:
            let bytes = try directory.freeBytes()
            return .number(gate?.freeSpace(of: bytes) ?? bytes)
        case .close(let name): files.close(name)
        }
        return .done
    }

    /// Checks that the next start would find the very file that this thread has open.
    private mutating func checkName(_ name: FileName) throws(DiskError) {
        var opened = stat()
        var named = stat()
        let file = try files.descriptor(name)
        let isFound = fstat(file, &opened) == 0 && stat("\(directory.path)/\(name)", &named) == 0
        try check(isFound ? 0 : errno, "cannot find", name)
        try check((opened.st_dev, opened.st_ino) == (named.st_dev, named.st_ino) ? 0 : ENOENT, "replaced:", name)
    }

    private mutating func forgetEverywhere(_ name: FileName) {
        files.close(name)
        changedNames.append(name)
    }

    /// Makes direct writes fail in tests, as on a device with larger blocks: with EINVAL, and nothing is written.
    private var refusesDirect: Bool { gate?.refusesDirect ?? false }

    private mutating func write(_ name: FileName, _ offset: UInt64, _ slabs: [Slab]) throws(DiskError) {
        let count = slabs.reduce(0) { $0 + $1.count }
        let wholeBlocks = offset % UInt64(BlockBuffer.blockBytes) == 0 && count % BlockBuffer.blockBytes == 0
        if wholeBlocks, name.isSegment, let direct = try files.directDescriptor(name) {
            var vector = blocks.gather(slabs, count)
            let code = refusesDirect ? EINVAL : suanpan_write_all(direct, &vector, 1, offset)
            if code != EINVAL { return try check(code, "write at \(offset) of", name) }
            files.giveUpDirect(name)
        }
        let file = try files.descriptor(name)
        var vectors: [iovec] = []
        vectors.reserveCapacity(slabs.count)
        for slab in slabs where slab.count > 0 {
            // The cast is safe, because the system only reads these bytes.
            vectors.append(
                iovec(iov_base: UnsafeMutableRawPointer(mutating: slab.bytes.baseAddress), iov_len: slab.count))
        }
        let code = withExtendedLifetime(slabs) { suanpan_write_all(file, &vectors, Int32(vectors.count), offset) }
        try check(code, "write at \(offset) of", name)
        // A checkpoint often has 16 MB. If the system wrote all of it at once, the log would wait for up to 0.1 s.
        guard lane == .background || lane == .runs else { return }
        try check(suanpan_write_back(file, offset, UInt64(count)), "write at \(offset) of", name)
    }

    private mutating func fill(_ name: FileName, _ offset: UInt64, _ count: Int) throws(DiskError) {
        if let direct = try files.directDescriptor(name) {
            let code = refusesDirect ? EINVAL : suanpan_write_zeros(direct, offset, count)
            if code != EINVAL { return try check(code, "cannot write zeros to", name) }
            files.giveUpDirect(name)
        }
        let file = try files.descriptor(name)
        try check(suanpan_write_zeros(file, offset, count), "cannot write zeros to", name)
        // Sync the zeros now. Otherwise the system would write all of them at once later, and delay other syncs.
        try check(suanpan_sync_data(file), "fdatasync of", name)
    }

    private mutating func read(_ name: FileName, _ offset: UInt64, _ count: Int) throws(DiskError) -> Slab {
        let file = try files.descriptor(name)
        var slab = SlabBuilder(capacity: count)
        var code: Int32 = 0
        slab.fill { room in
            var got = 0
            code = suanpan_read_all(file, room.baseAddress, count, offset, &got)
            return got
        }
        try check(code, "read at \(offset) of", name)
        return slab.seal()
    }

    private func list() throws(DiskError) -> [FileEntry] {
        let copy = openat(directory.descriptor, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard copy >= 0, let stream = fdopendir(copy) else { throw directory.error(errno, "cannot list") }
        defer { closedir(stream) }
        var found: [(text: String, entry: FileEntry)] = []
        while true {
            errno = 0
            guard let entry = readdir(stream) else {
                // Without a file that exists, the log would seem to end earlier.
                try check(errno, "cannot list")
                break
            }
            let text = withUnsafeBytes(of: &entry.pointee.d_name) { raw in
                String(decoding: raw.prefix { $0 != 0 }, as: UTF8.self)
            }
            guard let name = FileName(text) else { continue }
            var state = stat()
            try check(fstatat(directory.descriptor, text, &state, 0) == 0 ? 0 : errno, "cannot stat", name)
            found.append((text, FileEntry(name: name, size: UInt64(state.st_size))))
        }
        return found.sorted { $0.text < $1.text }.map(\.entry)
    }

    private func check(_ code: Int32, _ what: @autoclosure () -> String, _ name: FileName? = nil) throws(DiskError) {
        if code != 0 { throw directory.error(code, what(), name) }
    }
}
