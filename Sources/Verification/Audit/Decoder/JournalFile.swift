import Glibc
import SuanpanClearingModel

/// Reads the lines of a journal that were there when it was opened. So everything in them was committed before any log
/// is read.
final class JournalFile {
    private static let chunkBytes = 1 << 20
    /// Progress is reported after every so many lines.
    private static let progressLines = 1_000_000

    private let file: DataFile
    private let size: Int
    private let findings: Findings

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

    /// The lines that take back earlier ones. Their first key is `lostAfter`, so no other line is parsed.
    func losses() -> [JournalLine] {
        var found: [JournalLine] = []
        read(findings: Findings(), where: { $0.count > 4 && $0.has("lo", at: 2) }) {
            if $0.lostAfter != nil { found.append($0) }
        }
        return found
    }

    /// All lines but the losses.
    ///
    /// - Parameter subject: what the lines are, for the text of the progress.
    func forEachLine(
        of subject: String, progress: (String, Double) -> Void = { _, _ in }, _ body: (JournalLine) -> Void
    ) {
        read(findings: findings, where: { _ in true }) { line in
            if line.lostAfter == nil { body(line) }
            guard line.number.isMultiple(of: Self.progressLines) else { return }
            progress("compared \(line.number) \(subject)", Double(line.end) / Double(size))
        }
    }

    private func read(
        findings: Findings, where isWanted: (UnsafeRawBufferPointer) -> Bool, _ body: (JournalLine) -> Void
    ) {
        var parser = JournalParser()
        var offset = 0
        var number = 0
        while offset < size, !self.findings.isCancelled() {
            guard let bytes = file.bytes(offset, min(Self.chunkBytes, size - offset)) else {
                return findings.unchecked("\(path): \(String(cString: strerror(errno))) at offset \(offset)")
            }
            // The next chunk begins with the first line that is incomplete in this one.
            let start = offset
            bytes.withUnsafeBytes { chunk in
                while let text = Self.line(in: chunk, at: offset - start) {
                    offset += text.count + 1
                    number += 1
                    guard isWanted(text) else { continue }
                    if var line = parser.parse(text) {
                        line.number = number
                        line.end = offset
                        body(line)
                    } else if !text.isEmpty {
                        findings.unchecked("\(path), line \(number): not a journal line")
                    }
                }
            }
            guard offset == start else { continue }
            guard offset + bytes.count == size else {
                return findings.unchecked("\(path), line \(number + 1): over 1 MiB, too long for a journal line")
            }
            // The journal's writer was killed or is still writing.
            return findings.note("\(path): the last line is incomplete and was ignored")
        }
    }

    /// The bytes from `start` up to the next newline; `nil` if there is none.
    private static func line(in chunk: UnsafeRawBufferPointer, at start: Int) -> UnsafeRawBufferPointer? {
        let first = chunk.baseAddress! + start
        return memchr(first, 0x0A, chunk.count - start).map { chunk.slice(start, UnsafeRawPointer($0) - first) }
    }
}

extension UnsafeRawBufferPointer {
    /// Whether a text stands at an offset. For a literal, the compiler compares whole words in place of `memcmp`.
    @inline(__always)
    func has(_ text: StaticString, at offset: Int) -> Bool {
        let length = text.utf8CodeUnitCount
        return count &- offset >= length && memcmp(baseAddress! + offset, text.utf8Start, length) == 0
    }
}

extension Auditor {
    /// The payments that a journal has as accepted; `nil` if it cannot be read to its end.
    package static func acceptedPayments(in path: String) -> [TransactionID]? {
        let findings = Findings()
        var ids: [TransactionID] = []
        JournalFile(path, findings: findings)?.forEachLine(of: "payments") { line in
            if case .decided(Outcome.accepted.rawValue) = line.answer { ids.append(TransactionID(line.id)) }
        }
        return findings.report.unchecked.isEmpty ? ids : nil
    }
}
