import CSuanpanPlatform
import Glibc
import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanFiles
import SuanpanLogStore
import SuanpanService
import Synchronization

package enum DataDirectoryError: Error, Hashable, Sendable, CustomStringConvertible {
    /// Another process has locked the directory. `pid` is its process id, if the lock file contains one.
    case inUse(path: String, pid: Int?)
    case failed(what: String, path: String, code: Int32)
    case otherVersion(VersionError)
    case denied(String)

    /// Whether somebody has to correct something. Another process that uses the directory may end by itself.
    package var isLasting: Bool {
        switch self {
        case .inUse: false
        case .otherVersion, .denied: true
        case .failed(_, _, let code): SuanpanNode.isLasting(code)
        }
    }

    package var description: String {
        switch self {
        case .inUse(let path, let pid):
            "data directory \(path) is in use by process \(pid.map(String.init) ?? "(unknown)"): "
                + "two nodes must never share one; stop that process or use another directory"
        case .otherVersion(let error): "\(error)"
        case .denied(let reason): reason
        case .failed(let what, let path, let code): "\(what) \(path): \(errorText(code)) (errno \(code))"
        }
    }
}

/// Whether an `errno` from opening a file means that somebody has to correct the path or the permissions.
func isLasting(_ code: Int32) -> Bool {
    [ENOENT, ENOTDIR, EISDIR, EACCES, EPERM, EROFS, ELOOP, ENAMETOOLONG].contains(code)
}

/// A node's data directory. Creates the directory if it is missing, and locks it while this object exists.
package final class DataDirectory: Sendable {
    package let path: String
    let descriptor: Int32
    private let lock: Int32
    /// Whether a quota has refused an operation, and has had no room since.
    private let isOverQuota = Atomic(false)

    package init(path: String) throws(DataDirectoryError) {
        self.path = path
        try Self.checkVersion(of: path + "/\(FileName.identity)")
        try Self.make(path)
        // The log would take a checkpoint or a sorted run that it may not open for a damaged one.
        let files = (FileStore.names(path) ?? []).filter { FileName($0) != nil || $0 == "lock" }
        for file in [path] + files.map({ "\(path)/\($0)" }) {
            if let denied = DeniedFile(file, in: path) { throw .denied("\(denied)") }
        }
        let descriptor = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard descriptor >= 0 else { throw .failed(what: "cannot open data directory", path: path, code: errno) }
        let lock = openat(descriptor, "lock", O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard lock >= 0 else {
            let code = errno
            Glibc.close(descriptor)
            throw .failed(what: "cannot open the lock file of", path: path, code: code)
        }
        let code = suanpan_lock_exclusively(lock)
        guard code == 0 else {
            let holder = Self.readPID(lock)
            Glibc.close(lock)
            Glibc.close(descriptor)
            throw code == EWOULDBLOCK
                ? .inUse(path: path, pid: holder) : .failed(what: "cannot lock", path: path, code: code)
        }
        // The error message of a second process shows this number. The lock itself ends with the process.
        let text = Array("\(getpid())\n".utf8)
        _ = ftruncate(lock, 0)
        _ = pwrite(lock, text, text.count, 0)
        self.descriptor = descriptor
        self.lock = lock
    }

    deinit {
        Glibc.close(lock)
        Glibc.close(descriptor)
    }

    /// Without a name, the error is about the directory itself. The log knows an exhausted quota as a full disk.
    package func error(_ code: Int32, _ what: String, _ name: FileName? = nil) -> DiskError {
        if code == EDQUOT { isOverQuota.store(true, ordering: .relaxed) }
        let message = "\(what) \(path)\(name.map { "/\($0)" } ?? ""): \(errorText(code))"
        return DiskError(code: code == EDQUOT ? DiskError.noSpaceCode : code, message: message)
    }

    /// The free space of a file system does not show a user's quota. So after a quota's refusal there is none, until
    /// a trial finds room for a segment.
    func freeBytes() throws(DiskError) -> UInt64 {
        if isOverQuota.load(ordering: .relaxed) {
            let trial = openat(descriptor, "quota-trial", O_WRONLY | O_CREAT | O_CLOEXEC, 0o600)
            guard trial >= 0 else { return 0 }
            defer { Glibc.close(trial) }
            unlinkat(descriptor, "quota-trial", 0)
            guard suanpan_reserve_space(trial, UInt64(Limits.segmentBytes)) == 0 else { return 0 }
            isOverQuota.store(false, ordering: .relaxed)
        }
        var bytes: UInt64 = 0
        let code = suanpan_free_bytes(descriptor, &bytes)
        guard code == 0 else { throw error(code, "free space of") }
        return bytes
    }

    /// An old program must not even write the lock file. All other errors are found later, under the lock.
    private static func checkVersion(of identity: String) throws(DataDirectoryError) {
        let file = open(identity, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return }
        defer { Glibc.close(file) }
        var bytes = [UInt8](repeating: 0, count: 2 * FileHeader.bytes)
        _ = pread(file, &bytes, bytes.count, 0)
        let header = bytes.withUnsafeBytes { FileHeader(identityFile: $0) }
        if let error = header?.version.error(in: identity) { throw .otherVersion(error) }
    }

    /// Makes the directory and its missing parent directories, with mode 0700.
    private static func make(_ path: String) throws(DataDirectoryError) {
        if mkdir(path, 0o700) == 0 || errno == EEXIST { return }
        guard errno == ENOENT, let slash = path.lastIndex(of: "/"), slash != path.startIndex else {
            throw .failed(what: "cannot make data directory", path: path, code: errno)
        }
        try make(String(path[..<slash]))
        guard mkdir(path, 0o700) == 0 || errno == EEXIST else {
            throw .failed(what: "cannot make data directory", path: path, code: errno)
        }
    }

    private static func readPID(_ file: Int32) -> Int? {
        var bytes = [UInt8](repeating: 0, count: 32)
        let count = pread(file, &bytes, bytes.count, 0)
        guard count > 0 else { return nil }
        return Int(String(decoding: bytes[..<count].prefix { $0 != 10 }, as: UTF8.self))
    }
}
