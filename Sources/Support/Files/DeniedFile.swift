import Glibc
import SuanpanText

/// A file that this process may not use, usually because root has run a user's cluster. Its content may be intact, so
/// nobody may take it for damaged or missing.
package struct DeniedFile: Sendable, CustomStringConvertible {
    package let why: String
    /// The command that gives the access back.
    package let advice: String
    /// Whether the file belongs to another user.
    package let isForeign: Bool

    package var description: String { "\(why): \(advice)" }

    /// `nil` = this process may use the file, or does not find it.
    ///
    /// - Parameters:
    ///   - folder: the folder that the advice mends.
    ///   - access: as for access(2).
    package init?(_ path: String, in folder: String, access: Int32 = R_OK | W_OK) {
        var status = stat()
        guard faccessat(AT_FDCWD, path, access, AT_EACCESS) != 0, errno == EACCES, stat(path, &status) == 0 else {
            return nil
        }
        let (owner, user) = (Self.name(of: status.st_uid), Self.name(of: geteuid()))
        isForeign = status.st_uid != geteuid()
        why = isForeign ? "\(path) belongs to \(owner), and not to \(user)" : "the mode of \(path) denies access"
        advice = (isForeign ? "sudo chown -R \(user) " : "chmod -R u+rwX ") + folder.shellWord
    }

    /// The first file of another user in a folder, or in its subfolders down to this depth.
    package static func foreign(in path: String, depth: Int, mending folder: String) -> DeniedFile? {
        if let denied = DeniedFile(path, in: folder), denied.isForeign { return denied }
        // The root of a file system has this folder, which is root's.
        for name in depth > 0 ? FileStore.names(path) ?? [] : [] where name != "lost+found" {
            if let denied = foreign(in: "\(path)/\(name)", depth: depth - 1, mending: folder) { return denied }
        }
        return nil
    }

    private static func name(of user: uid_t) -> String {
        var entry = passwd()
        var found: UnsafeMutablePointer<passwd>?
        return withUnsafeTemporaryAllocation(of: CChar.self, capacity: 4_096) {
            getpwuid_r(user, &entry, $0.baseAddress!, $0.count, &found)
            return found == nil ? "\(user)" : String(cString: entry.pw_name)
        }
    }
}
