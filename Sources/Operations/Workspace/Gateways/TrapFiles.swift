import Glibc
import SuanpanCommandSupport
import SuanpanFiles
import SuanpanText

/// How a chaos run and a gateway work together on the traps for a user's program. After a restart, the gateway learns
/// from its notes which traps are left.
///
/// ```
/// gateway/faults/5001/plan     the run's `TrapPlan` for the requests of participant 5001
/// gateway/faults/5001/notes    the gateway appends a line of JSON for each `TrapNote`
/// gateway/faults/5001/task-7   whether the run has done task 7, once it has tried
/// ```
package struct TrapFiles: Sendable {
    let root, folder: String

    package func write(plan: some Encodable) throws(Failure) {
        try FileStore.makeDirectory(folder, mode: 0o700, in: root)
        try FileStore.replace("\(folder)/plan", with: JSON.text(plan))
    }

    package func plan<Plan: Decodable>(_: Plan.Type) -> Plan? {
        try? JSON.decode(Plan.self, from: FileStore.bytes("\(folder)/plan"))
    }

    package func remove() throws(Failure) { try FileStore.removeAll(folder) }

    package func append(note: some Encodable) { _ = GatewayFaultFiles.append(JSON.text(note), to: "\(folder)/notes") }

    /// The complete notes after a number of bytes. Moves `offset` past them.
    package func notes<Note: Decodable>(_: Note.Type, after offset: inout Int) -> [Note] {
        let file = open("\(folder)/notes", O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return [] }
        defer { close(file) }
        let bytes = FileStore.bytes(of: file, from: offset, to: lseek(file, 0, SEEK_END))
        guard let end = bytes.lastIndex(of: UInt8(ascii: "\n")) else { return [] }
        offset += end + 1
        return bytes[..<end].split(separator: UInt8(ascii: "\n")).compactMap {
            try? JSON.decode(Note.self, from: Array($0))
        }
    }

    package func end(task number: UInt32, isDone: Bool) throws(Failure) {
        try FileStore.replace("\(folder)/task-\(number)", with: "\(isDone)")
    }

    /// `nil` = the run has not tried the task yet.
    package func isDone(task number: UInt32) -> Bool? {
        FileStore.read("\(folder)/task-\(number)").flatMap { Bool($0) }
    }
}
