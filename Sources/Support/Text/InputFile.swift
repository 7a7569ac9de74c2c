import Glibc

/// The one way from a path that a user has named to its text. The path may be a pipe.
package struct InputFile: Sendable {
    /// Why a file cannot be read, or is no text.
    package struct Unreadable: Error, CustomStringConvertible {
        package let path: String
        package let reason: String

        package var description: String { "\(path): \(reason)" }
    }

    /// The most bytes of a kind of file. docs/reference/files.md lists them.
    package enum Limit: Int, Sendable {
        /// YAML and SQL.
        case settings = 0x40_0000
        /// Imports, rates, declarations, key files and journals.
        case table = 0x400_0000
        /// Lists of payments, which have millions of lines.
        case payments = 0x1_0000_0000
    }

    /// A pipe's size shows only when all of it is in memory.
    private static let mostPipeBytes = 256 << 20

    package let path: String
    package let bytes: [UInt8]

    package init(path: String, bytes: [UInt8]) {
        self.path = path
        self.bytes = bytes
    }

    package init(_ path: String, limit: Limit) throws(Unreadable) {
        func unreadable() -> Unreadable {
            Unreadable(path: path, reason: "it cannot be read: \(String(cString: strerror(errno)))")
        }
        let file = open(path, O_RDONLY | O_CLOEXEC)
        var status = stat()
        guard file >= 0, fstat(file, &status) == 0 else { throw unreadable() }
        defer { close(file) }
        let isRegular = status.st_mode & S_IFMT == S_IFREG
        let most = isRegular ? limit.rawValue : min(limit.rawValue, Self.mostPipeBytes)
        var bytes: [UInt8] = []
        var chunk = [UInt8](repeating: 0, count: 64 << 10)
        if status.st_size <= most { bytes.reserveCapacity((isRegular ? status.st_size : most) + chunk.count) }
        while case let count = read(file, &chunk, chunk.count), count != 0 {
            if count < 0, errno == EINTR { continue }
            guard count > 0 else { throw unreadable() }
            guard max(status.st_size, bytes.count + count) <= most else {
                let kind = isRegular ? "such a file" : "such a file in a pipe"
                throw Unreadable(path: path, reason: "it is too large: \(kind) has at most \(most >> 20) MiB")
            }
            bytes += chunk[..<count]
        }
        self.init(path: path, bytes: bytes)
    }

    /// See `TextEncoding.utf8`.
    package func utf8(stated: String? = nil, hint: String? = nil) throws(Unreadable) -> [UInt8] {
        do { return try TextEncoding.utf8(bytes, stated: stated, hint: hint) } catch {
            throw Unreadable(path: path, reason: "\(error)")
        }
    }

    package func text() throws(Unreadable) -> String { String(decoding: try utf8(), as: UTF8.self) }
}
