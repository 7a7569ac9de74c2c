import Glibc
import SuanpanCommandSupport
import SuanpanFiles

/// A file that the user has named for a result.
enum OutputFile {
    /// Throws an error if a result cannot be written to `path`, so that this is found before the work. Changes nothing.
    static func requireWritable(_ path: String?, flag: String) throws(Failure) {
        guard let path else { return }
        let folder = path.lastIndex(of: "/").map { String(path[...$0]) } ?? "."
        var code: Int32 = 0
        if access("\(path)/", F_OK) == 0 {
            code = EISDIR
        } else if access(access(path, F_OK) == 0 ? path : folder, W_OK) != 0 {
            code = errno
        }
        if code != 0 { throw Failure.usage("--\(flag) \(path) cannot be written: \(String(cString: strerror(code)))") }
    }

    /// - Parameter isPublic: whether the text has no payment. Otherwise other users cannot read the file.
    static func write(_ text: String, to path: String, isPublic: Bool = false) throws {
        if !isPublic { FileStore.makePrivate(path) }
        try FileStore.write(Array(text.utf8), to: path, mode: isPublic ? 0o666 : 0o600)
    }
}
