import FoundationEssentials
import Glibc
import SuanpanClearingModel
import SuanpanText
import Synchronization

/// `rates.csv`, for a process that runs while rates are added. Each look costs one system call.
package final class RateFile: Sendable {
    private let path: String
    private let copy: String?
    private let refused: @Sendable (String) -> Void
    private let last = Mutex((stamp: [Int](), table: RateTable(), usedUntil: WallTime.zero, refusal: String?.none))

    /// There are no rates until the file exists and is valid.
    ///
    /// - Parameters:
    ///   - copy: a file that keeps the lines in force, so that a restart accepts no rewritten history either.
    ///   - refused: gets the reason, once, if the file is broken or has rewritten its history. The old rates stay in
    ///     force.
    package init(path: String, copy: String? = nil, refused: @escaping @Sendable (String) -> Void = { _ in }) {
        self.path = path
        self.copy = copy
        self.refused = refused
        guard let copy, let table = try? RateTable(csv: InputFile(copy, limit: .table).bytes) else { return }
        last.withLock { $0.table = table }
    }

    /// - Parameter time: the latest moment that the caller will ask about.
    package func table(at time: WallTime) -> RateTable {
        last.withLock { last in
            var status = stat()
            let exists = stat(path, &status) == 0
            let stamp = [Int(status.st_ino), status.st_size, status.st_ctim.tv_sec, status.st_ctim.tv_nsec]
            if exists, stamp != last.stamp {
                do {
                    let bytes = try InputFile(path, limit: .table).bytes
                    last.stamp = stamp
                    last.table.void(by: bytes)
                    let table = try RateTable(csv: bytes)
                    // Without a rate, nothing was quoted.
                    if !last.table.rates.isEmpty { try table.check(continues: last.table, usedUntil: last.usedUntil) }
                    last.table = table
                    // On a full disk, the copy stays behind. It is still a beginning of the file.
                    if let copy { try? Data(table.csv.utf8).write(to: URL(filePath: copy), options: .atomic) }
                    last.refusal = table.unconfirmed.map { "\(path): \($0)" }
                } catch {
                    let reason = "\(path): \(error)" + (copy.map { "; \($0) has the lines in force" } ?? "")
                    last.refusal = reason
                    if last.stamp == stamp { refused(reason) }
                }
            }
            last.usedUntil = max(last.usedUntil, time)
            return last.table
        }
    }

    /// Why the file's content is not in force. `nil` = it is.
    ///
    /// Each gateway looks every second, also while it quotes nothing. So all of them refuse a rate that comes late.
    package func refusal(at time: WallTime) -> String? {
        _ = table(at: time)
        return last.withLock { $0.refusal }
    }
}
