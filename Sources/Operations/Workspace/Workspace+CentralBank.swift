import Glibc
import SuanpanCommandSupport
import SuanpanFiles
import SuanpanSettlement
import SuanpanText
import SuanpanWire
import Synchronization

/// The simulated central bank is a file, and no process. Whoever asks locks the file, changes the books, and writes
/// them before it continues. A slow bank is a pause afterwards, and a lost reply is one that the caller does not look
/// at. So no process has to be started, watched or ended.
extension Workspace {
    /// The content of the file.
    private struct Stored: VersionedJSON {
        static let knownVersion = 1

        var version = knownVersion
        var cluster: String
        /// Grows with each change of money. The revision file has the number too, so a lost or older file is noticed.
        var revision = 0
        var books = CentralBank()
        /// What the workspace had noted of the logs when money last moved.
        var witness: Witness?
    }

    /// What this process has last read or written. The file is read for every order, but decoded only if it has other
    /// bytes, because decoding thousands of accounts is most of a settlement's work.
    private static let lastStored = Mutex<(bytes: [UInt8], stored: Stored)?>(nil)

    /// The books stay in the workspace that has created the cluster. One of `cluster connect` has them only if they
    /// were moved there.
    package func hasCentralBankFiles() throws(Failure) -> Bool {
        guard try state().seeds != nil else { return true }
        return try FileStore.bytesIfPresent(centralBankRevisionFile)?.isEmpty == false
    }

    /// New books if no money has moved yet. Throws an error if the file is lost, older, or of another cluster.
    package func centralBank() throws(Failure) -> CentralBank { try stored().books }

    /// `nil` = the books are not here, cannot be used, or know no position.
    package func centralBankWitness() -> Witness? { try? stored().witness }

    private func stored() throws(Failure) -> Stored {
        let state = try state()
        guard try hasCentralBankFiles() else {
            throw .configuration(
                "a workspace of 'cluster connect' lacks the central bank's books: use the one in which the cluster was "
                    + "created, or move central-bank.json and central-bank.revision from there to \(root)")
        }
        // The books are written first, so they are read last.
        let revision = try FileStore.bytesIfPresent(centralBankRevisionFile) ?? []
        guard let expected = Int(String(decoding: revision.dropLast(), as: UTF8.self)) else {
            throw .configuration("\(centralBankRevisionFile) is lost or damaged: restore it with the newest books")
        }
        guard FileStore.exists(centralBankFile) else {
            if expected == 0 { return Stored(cluster: state.cluster) }
            throw .configuration("\(centralBankFile) is missing, but the central bank has booked money: restore it")
        }
        let stored = try decode(FileStore.bytes(centralBankFile))
        guard stored.cluster == state.cluster else {
            throw .configuration("\(centralBankFile) belongs to cluster \(stored.cluster): restore the right file")
        }
        guard stored.revision >= expected else {
            throw .configuration(
                "\(centralBankFile) is an older copy (revision \(stored.revision), not \(expected)), so it lacks "
                    + "bookings: restore the newest one")
        }
        return stored
    }

    private func decode(_ bytes: [UInt8]) throws(Failure) -> Stored {
        if let last = Self.lastStored.withLock({ $0 }), last.bytes.count == bytes.count,
            memcmp(last.bytes, bytes, bytes.count) == 0
        {
            return last.stored
        }
        try Stored.requireKnownVersion(of: bytes, at: centralBankFile)
        do {
            let stored: Stored = try JSON.decode(from: bytes)
            Self.lastStored.withLock { $0 = (bytes, stored) }
            return stored
        } catch {
            throw .configuration("\(centralBankFile) is damaged (\(error)): restore it")
        }
    }

    /// Reads, changes and writes the books in one step. If the central bank refuses, nothing is changed.
    package func atCentralBank<Reply: Sendable>(
        _ order: @escaping @Sendable (inout CentralBank) throws -> Reply
    ) async throws -> Reply {
        do {
            return try await onThread { try changeBooks(order) }
        } catch let refusal as CentralBank.Refusal {
            let code: Failure.Code = if case .oldEpoch = refusal { .oldEpoch } else { .centralBankRefused }
            throw Failure(code, "the central bank refuses: \(refusal)")
        }
    }

    private func changeBooks<Reply>(_ order: (inout CentralBank) throws -> Reply) throws -> Reply {
        guard hasCluster else { throw Failure.noCluster(workspace: root) }
        let lock = try lock(centralBankRevisionFile)
        defer { close(lock) }
        var stored = try stored()
        let before = stored.books
        let reply = try order(&stored.books)
        guard stored.books != before else { return reply }
        if stored.books.transfers != before.transfers || stored.books.bookings != before.bookings {
            stored.revision += 1
            if let noted = try? witness() {
                stored.witness = stored.witness ?? noted
                stored.witness?.note(noted.positions)
            }
        }
        let text = JSON.text(stored) + "\n"
        try FileStore.replace(centralBankFile, with: text, mode: 0o600)
        Self.lastStored.withLock { $0 = (Array(text.utf8), stored) }
        // The order is booked, so it must not fail any more. If the disk is full, the next order saves the number.
        // The file is the lock, so it is written in place. The number never gets shorter.
        let revision = "\(stored.revision)\n"
        if pwrite(lock, revision, revision.utf8.count, 0) > 0 { fsync(lock) }
        return reply
    }
}
