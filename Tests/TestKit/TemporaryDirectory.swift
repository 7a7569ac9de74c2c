import Glibc

/// A directory of its own that goes with this object.
package final class TemporaryDirectory: Sendable {
    package let path: String

    package init() {
        var template = Array("/tmp/suanpan-test-XXXXXX".utf8CString)
        precondition(mkdtemp(&template) != nil)
        path = String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }

    deinit {
        let removed = removeTree(path)
        precondition(removed)
    }

    private func removeTree(_ path: String) -> Bool {
        guard let stream = opendir(path) else { return unlink(path) == 0 }
        while let entry = readdir(stream) {
            let name = withUnsafeBytes(of: &entry.pointee.d_name) {
                String(decoding: $0.prefix { $0 != 0 }, as: UTF8.self)
            }
            if name != ".", name != ".." { _ = removeTree("\(path)/\(name)") }
        }
        closedir(stream)
        return rmdir(path) == 0
    }
}
