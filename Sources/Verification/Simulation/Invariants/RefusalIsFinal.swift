import SuanpanAudit
import SuanpanClearingModel

/// Compares every refusal with the log, up to the end of the run.
struct RefusalIsFinal: Invariant {
    static let rule =
        "a refused record was not decided and never will be, unless somebody sends it again (`RecordResult.refused`)"
    private(set) var tally = Tally()

    /// How often any client has sent an id, as a payment or to void it.
    private var attempts: [TransactionID: Int] = [:]
    private var refused: [(id: TransactionID, shard: ShardID, epoch: Epoch?)] = []

    mutating func sent(_ id: TransactionID) { attempts[id, default: 0] += 1 }
    func attempts(_ id: TransactionID) -> Int { attempts[id] ?? 0 }

    /// Checks a refusal only if the id was sent once. Otherwise the log does not tell which attempt it contains.
    ///
    /// - Parameter epoch: of the log that has caused the refusal; `nil` = no log has.
    mutating func refused(
        _ id: TransactionID, _ shard: ShardID, byHistoryOf epoch: Epoch?, _ replay: LiveReplay
    ) -> String? {
        guard attempts[id] == 1 else { return nil }
        refused.append((id, shard, epoch))
        return look(id, shard, replay)
    }

    /// Checks all refusals again at the end of a run, when no request is open any more.
    ///
    /// - Parameter lostIn: for each shard, the last epoch in which its history went back.
    mutating func finished(_ replay: LiveReplay, lostIn: [Epoch]) -> String? {
        for (id, shard, epoch) in refused where attempts[id] == 1 {
            if let epoch, epoch < lostIn[shard.position] { continue }
            if let found = look(id, shard, replay) { return found }
        }
        return nil
    }

    private mutating func look(_ id: TransactionID, _ shard: ShardID, _ replay: LiveReplay) -> String? {
        tally.checks += 1
        return replay.decision(of: id, in: shard).map { "\(id) was refused, and \($0.text)" }
    }
}
