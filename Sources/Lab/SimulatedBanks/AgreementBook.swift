import Glibc
import SuanpanClearingModel
import SuanpanCommandSupport

/// The agreements that the simulated banks of a cluster keep, in a file.
///
/// Each change is a new line, which replaces the earlier lines of the same agreement. So several programs can use the
/// file at the same time, without a lock.
package final class AgreementBook {
    /// The end of a line that was not written completely, because the disk was full. Nobody reads such a line.
    private static let cutOff = "(cut off)"

    private let path: String
    private let descriptor: Int32
    private var agreements: [UInt64: Agreement] = [:]
    /// How many bytes of the file were read.
    private var offset = 0
    /// The beginning of a line that somebody was still writing.
    private var unfinished: [UInt8] = []

    /// Makes the file if there is none.
    package init(path: String) throws(Failure) {
        self.path = path
        descriptor = open(path, O_RDWR | O_CREAT | O_APPEND | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw .file(path: path, action: "write", code: errno) }
    }

    deinit { close(descriptor) }

    /// In the order of their numbers.
    package func all() throws(Failure) -> [Agreement] {
        try readChanges()
        return agreements.values.filter { $0.status != .void }.sorted { $0.number < $1.number }
    }

    /// `nil` = no bank keeps an agreement with this number.
    package func find(_ number: UInt64) throws(Failure) -> Agreement? {
        try readChanges()
        guard let agreement = agreements[number], agreement.status != .void else { return nil }
        return agreement
    }

    /// Keeps a new agreement. If the bank has received the same request before, nothing changes.
    ///
    /// - Returns: the agreement as the bank keeps it. It has another number if its own one was taken: after a loss of
    ///   payments, new requests get the positions of the lost ones in the log.
    @discardableResult
    package func add(_ agreement: Agreement) throws(Failure) -> Agreement {
        try readChanges()
        var agreement = agreement
        while let known = agreements[agreement.number] {
            if known.signing == agreement.signing { return known }
            agreement.number += 1
        }
        try write(agreement)
        return agreement
    }

    /// The cluster has decided the signing of an agreement.
    ///
    /// - Parameter isSigned: whether the signing was accepted.
    package func conclude(_ number: UInt64, isSigned: Bool) throws(Failure) {
        guard var agreement = try find(number), agreement.status == .signing || !isSigned else { return }
        agreement.status = isSigned ? .active : .void
        try write(agreement)
    }

    /// Ends an agreement, if a bank keeps it with these parties.
    package func end(_ id: AgreementID) throws(Failure) {
        guard var agreement = try find(id.number), AgreementID(id.number, of: agreement.signing) == id else { return }
        guard agreement.status != .ended else { return }
        agreement.status = .ended
        try write(agreement)
    }

    // MARK: - The file

    private func write(_ agreement: Agreement) throws(Failure) {
        let end = unfinished.isEmpty ? "" : "\(Self.cutOff)\n"
        let line = Array((end + agreement.line).utf8)
        let count = Glibc.write(descriptor, line, line.count)
        guard count == line.count else { throw .file(path: path, action: "write", code: count < 0 ? errno : ENOSPC) }
    }

    /// Reads what this program and others have written since the last time.
    private func readChanges() throws(Failure) {
        var buffer = [UInt8](repeating: 0, count: 4_096)
        while true {
            let count = pread(descriptor, &buffer, buffer.count, offset)
            guard count >= 0 else { throw .file(path: path, action: "write", code: errno) }
            if count == 0 { return }
            offset += count
            unfinished += buffer[..<count]
            var lines = unfinished.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
            unfinished = Array(lines.removeLast())
            for line in lines {
                let text = String(decoding: line, as: UTF8.self)
                if text.hasSuffix(Self.cutOff) { continue }
                guard let agreement = Agreement(line: text) else {
                    throw Failure(.invalidFile, "\(path) has a damaged line, which you can remove: \(text)")
                }
                agreements[agreement.number] = agreement
            }
        }
    }
}
