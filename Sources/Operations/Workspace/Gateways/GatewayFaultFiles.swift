import Glibc
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanFiles
import SuanpanText

/// How a supervisor tells its gateways their faults, and learns what these have hit. Files are the only state, so a
/// count holds for all gateways together, and across their restarts.
///
/// ```
/// gateway/faults/active/7    fault 7, while it lasts
/// gateway/faults/7.hits      a line with the payment's id for each response or event that it has hit
/// gateway/faults/7.released  a line for each late response that is no longer held
/// ```
package struct GatewayFaultFiles: Sendable {
    /// All lines have this length, so the offset after an append tells a writer the number of its line.
    private static let lineBytes = 64

    fileprivate let root, folder: String

    package func begin(_ fault: some Encodable, number: Int) throws(Failure) {
        try FileStore.makeDirectory("\(folder)/active", mode: 0o700, in: root)
        try FileStore.replace("\(folder)/active/\(number)", with: JSON.text(fault))
    }

    package func end(_ number: Int) throws(Failure) { try FileStore.removeAll("\(folder)/active/\(number)") }

    package func removeAll() throws(Failure) { try FileStore.removeAll(folder) }

    package func traps(of participant: ParticipantID) -> TrapFiles {
        TrapFiles(root: root, folder: "\(folder)/\(participant)")
    }

    /// Whether the cluster ever had a fault or a trap at its gateways. It costs one system call.
    package var areUsed: Bool { access(folder, F_OK) == 0 }

    /// The faults that last, the oldest first.
    package func active<Fault: Decodable>(_: Fault.Type) -> [(number: Int, fault: Fault)] {
        guard areUsed else { return [] }
        return (FileStore.names("\(folder)/active") ?? []).compactMap { Int($0) }.sorted().compactMap { number in
            try? (number, JSON.decode(Fault.self, from: FileStore.bytes("\(folder)/active/\(number)")))
        }
    }

    /// Counts a hit of a fault. Returns `false` if its count was used up before.
    package func hit(_ payment: String, by number: Int, atMost count: Int?) -> Bool {
        append(payment, to: "\(number).hits").map { $0 <= count ?? .max } ?? false
    }

    /// The payments that a fault has hit, once for each hit.
    package func hits(of number: Int, atMost count: Int?) -> [String] {
        (FileStore.read("\(folder)/\(number).hits") ?? "").split(separator: "\n").prefix(count ?? .max)
            .map { String($0.prefix { $0 != " " }) }
    }

    /// It includes the hits that came too late for the fault's count.
    package func hitCount(of number: Int) -> Int { lineCount(of: "\(number).hits") }

    package func noteRelease(of number: Int) { _ = append("", to: "\(number).released") }

    package func releaseCount(of number: Int) -> Int { lineCount(of: "\(number).released") }

    private func lineCount(of name: String) -> Int {
        var status = stat()
        return stat("\(folder)/\(name)", &status) == 0 ? status.st_size / Self.lineBytes : 0
    }

    /// Returns the number of the new line, from 1; `nil` if it cannot be written.
    private func append(_ text: String, to name: String) -> Int? {
        let line = String((text + String(repeating: " ", count: Self.lineBytes)).prefix(Self.lineBytes - 1))
        return Self.append(line, to: "\(folder)/\(name)").map { $0 / Self.lineBytes }
    }

    /// Appends a line in one write. Returns the offset after it; `nil` if it cannot be written.
    static func append(_ line: String, to path: String) -> Int? {
        let file = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o600)
        guard file >= 0 else { return nil }
        defer { close(file) }
        let count = line.utf8.count + 1
        return write(file, line + "\n", count) == count ? lseek(file, 0, SEEK_CUR) : nil
    }
}

extension Workspace {
    package var gatewayFaults: GatewayFaultFiles { GatewayFaultFiles(root: root, folder: "\(gatewayDirectory)/faults") }
}
