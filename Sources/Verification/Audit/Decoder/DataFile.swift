import Glibc

/// A data directory that is not on this machine's disk, for example that of a simulated node.
package protocol DataFiles: AnyObject {
    /// The names of the files, in any order.
    var names: [String] { get }
    /// All bytes of a file without a copy, valid until the file changes. `nil` if it does not exist.
    func contents(of name: String) -> UnsafeRawBufferPointer?
}

/// A file that is open for reading only. The audit never writes, locks or creates files.
final class DataFile {
    let path: String
    private let descriptor: Int32
    private let memory: (any DataFiles)?

    /// Opens a file. `nil` if that fails; `errno` then has the reason.
    init?(_ path: String) {
        self.path = path
        memory = nil
        descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { return nil }
    }

    /// Opens a file of a simulated directory. `nil` if it does not exist.
    init?(_ name: String, in files: any DataFiles) {
        path = name
        memory = files
        descriptor = -1
        guard files.contents(of: name) != nil else { return nil }
    }

    deinit {
        if descriptor >= 0 { close(descriptor) }
    }

    /// The present size of the file in bytes. The file may grow.
    var size: Int {
        if memory != nil { return contents?.count ?? 0 }
        var status = stat()
        return fstat(descriptor, &status) == 0 ? Int(status.st_size) : 0
    }

    /// The bytes of a simulated file without a copy; `nil` for a file on this machine's disk.
    var contents: UnsafeRawBufferPointer? { memory?.contents(of: path) }

    /// Fills `buffer` with the bytes from `offset` on. Returns the number of bytes read, which is smaller at the end of
    /// the file or after a read error.
    func read(_ offset: Int, into buffer: UnsafeMutableRawBufferPointer) -> Int {
        if memory != nil {
            guard let contents else { return 0 }
            let count = max(0, min(buffer.count, contents.count - offset))
            if count > 0 { buffer.copyMemory(from: contents.slice(offset, count)) }
            return count
        }
        var done = 0
        while done < buffer.count {
            let count = pread(descriptor, buffer.baseAddress! + done, buffer.count - done, off_t(offset + done))
            if count < 0, errno == EINTR { continue }
            guard count > 0 else { break }
            done += count
        }
        return done
    }

    /// `count` bytes at `offset`; `nil` if the file has fewer.
    func bytes(_ offset: Int, _ count: Int) -> [UInt8]? {
        guard offset >= 0, count >= 0 else { return nil }
        let bytes = [UInt8](unsafeUninitializedCapacity: count) { buffer, filled in
            filled = read(offset, into: UnsafeMutableRawBufferPointer(buffer))
        }
        return bytes.count == count ? bytes : nil
    }

    /// The names of the files in a directory. `nil` if it cannot be read; `errno` then has the reason.
    static func names(in path: String) -> [String]? {
        guard let directory = opendir(path) else { return nil }
        defer { closedir(directory) }
        var names: [String] = []
        while let entry = readdir(directory) {
            let name = UnsafeRawPointer(entry) + MemoryLayout<dirent>.offset(of: \.d_name)!
            names.append(String(cString: name.assumingMemoryBound(to: CChar.self)))
        }
        return names.sorted()
    }
}

/// A buffer that is reused. It grows to the size of the largest read.
final class ScratchBuffer {
    private(set) var raw: UnsafeMutableRawBufferPointer

    init(_ capacity: Int = 64 << 10) { raw = .allocate(byteCount: capacity, alignment: 64) }

    deinit { raw.deallocate() }

    /// The first `count` bytes. After the buffer has grown, their contents are undefined.
    func prefix(_ count: Int) -> UnsafeMutableRawBufferPointer {
        if count > raw.count {
            raw.deallocate()
            raw = .allocate(byteCount: max(count, raw.count * 2), alignment: 64)
        }
        return UnsafeMutableRawBufferPointer(rebasing: raw[..<count])
    }
}
