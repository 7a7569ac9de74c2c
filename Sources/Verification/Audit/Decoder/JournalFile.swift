import ClearingModel
import Glibc

/// Reads the lines of a journal that were there when it was opened. So everything in them was committed before any log
/// is read.
final class JournalFile {
    private static let chunkBytes = 1 << 20

    private let file: DataFile
    private let size: Int
    private let findings: Findings
    private var parser = JournalParser()
    private var lines = 0

    /// `nil` if there is no path, or if the file cannot be read.
    init?(_ path: String?, findings: Findings) {
        guard let path else { return nil }
        guard let file = DataFile(path) else {
            findings.unchecked("\(path) cannot be read: \(String(cString: strerror(errno)))")
            return nil
        }
        self.file = file
        self.findings = findings
        size = file.size
    }

    var path: String { file.path }

    /// The file position and the id of a line, for messages.
    func name(_ line: JournalLine) -> String { "\(path), line \(line.number), \(TransactionID(line.id))" }

    func forEachLine(_ body: (JournalLine) -> Void) {
        var carried: [UInt8] = []
        var offset = 0
        while offset < size {
            guard let bytes = file.bytes(offset, min(Self.chunkBytes, size - offset)) else {
                return findings.unchecked("\(path): \(String(cString: strerror(errno))) at offset \(offset)")
            }
            offset += bytes.count
            bytes.withUnsafeBytes { bytes in
                var start = 0
                while let newline = Self.newline(bytes, from: start) {
                    if carried.isEmpty {
                        read(UnsafeRawBufferPointer(rebasing: bytes[start..<newline]), body)
                    } else {
                        carried.append(contentsOf: bytes[start..<newline])
                        carried.withUnsafeBytes { read($0, body) }
                        carried.removeAll(keepingCapacity: true)
                    }
                    start = newline + 1
                }
                if carried.count < Self.chunkBytes { carried.append(contentsOf: bytes[start...]) }
            }
        }
        // The last line is incomplete if its writer was killed or is still writing.
        if !carried.isEmpty { findings.note("\(path): the last line is incomplete and was ignored") }
    }

    private static func newline(_ bytes: UnsafeRawBufferPointer, from start: Int) -> Int? {
        guard start < bytes.count, let base = bytes.baseAddress,
            let found = memchr(base + start, 0x0A, bytes.count - start)
        else { return nil }
        return UnsafeRawPointer(found) - base
    }

    private func read(_ text: UnsafeRawBufferPointer, _ body: (JournalLine) -> Void) {
        lines += 1
        guard text.count > 0 else { return }
        guard var line = parser.parse(text) else {
            return findings.unchecked("\(path), line \(lines): not a journal line")
        }
        line.number = lines
        body(line)
    }
}
