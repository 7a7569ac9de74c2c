import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanGrowth
import SuanpanText
import SuanpanWire
import SuanpanWorkspace

/// What a disaster recovery or a restore keeps.
struct RecoveryPreview: Encodable {
    struct Shard: Encodable {
        let id: ShardID
        let replicasLeft: Int
        let node: NodeID
        let fromBackup: Bool
        let usesBackup: Bool
        let lastIndex: LogIndex
        let ledgerTime: WallTime
        /// The last entry that is given up because it lies behind damage.
        let cutThrough: LogIndex?
        let missingEntries: UInt64
        let daysWithoutIds: [String]
        let daysWithoutRefunds: [String]
    }

    /// A shard that stays down.
    struct Down: Encodable {
        let id: ShardID
        /// If the backup has the shard: the nodes that could take it.
        var needsOneOf: [NodeID]?

        fileprivate var warning: String {
            let cause =
                needsOneOf.map { "Only the backup has \([id].named), and none of \($0.named) runs on an empty disk" }
                ?? "Nothing is left of \([id].named)"
            return "\(cause), so it stays down. The others go on paying, but no window can settle. Afterwards only a "
                + "backup can bring it back, and no disk that is lost now."
        }
    }

    /// The side of a fork that is given up. Its last entry and time are `nil` if its disk is gone.
    struct Fork: Encodable {
        let shard: ShardID
        let node: NodeID
        let firstIndex: LogIndex
        let lastIndex: LogIndex?
        let ledgerTime: WallTime?
    }

    /// The new epoch; `nil` = nothing is lost.
    var epoch: Epoch?
    /// The shards that have lost their quorum.
    var shards: [Shard] = []
    var down: [Down] = []
    var forks: [Fork] = []

    init() {}

    init(_ plan: DisasterRecovery.Plan) {
        epoch = plan.map.epoch
        forks = plan.forks.map { fork, end in
            Fork(
                shard: fork.shard, node: fork.replica.node, firstIndex: fork.index, lastIndex: end?.index,
                ledgerTime: end?.ledgerTime)
        }.sorted { ($0.shard, $0.node) < ($1.shard, $1.node) }
        shards = plan.sources.map {
            Shard(
                id: $0.shard, replicasLeft: $0.replicasLeft, node: $0.node, fromBackup: $0.needsBackup,
                usesBackup: $0.usesBackup, lastIndex: $0.end.index, ledgerTime: $0.end.ledgerTime,
                cutThrough: $0.cutThrough, missingEntries: $0.missing.entries,
                daysWithoutIds: $0.missing.idDays.map(\.compactText),
                daysWithoutRefunds: $0.missing.refundDays.map(\.compactText))
        }
        down = plan.map.downShards.map { shard in
            let nodes = plan.map.wanted(shard)
            return Down(id: shard, needsOneOf: plan.down.contains(.noPlace(shard, nodes)) ? nodes : nil)
        }
    }

    /// Throws afterwards, unless the user has accepted the loss.
    func show(on output: OutputOptions, acceptsLoss: Bool) throws(Failure) {
        output.render(self, text: text)
        guard !acceptsLoss else { return }
        throw Failure(
            .notConfirmed,
            "nothing was changed. Later payments would be gone, even if they were acknowledged. If no disk with them "
                + "can be brought back, repeat the command with --accept-loss")
    }

    var text: String {
        if shards.isEmpty, down.isEmpty { return "every shard has a leader, and goes on with what it has" }
        let warnings = (shards.flatMap(\.warnings) + down.map(\.warning)).map { warning in
            warning.split(separator: " ").map(String.init).wrapped(indent: "").map { "\($0)\n" }.joined()
        }
        return ((shards.isEmpty ? [] : [sourcesText]) + warnings).joined(separator: "\n")
    }

    private var sourcesText: String {
        Table(
            ["shard", "replicas left", "recovers from", "last entry", "last decision (UTC)"],
            rows: shards.map { shard in
                [
                    "\(shard.id)", "\(shard.replicasLeft)", shard.origin,
                    "\(shard.lastIndex)", shard.ledgerTime.decision,
                ]
            }
        ).text + forksText
    }

    private var forksText: String {
        guard !forks.isEmpty else { return "" }
        let rows = forks.map { fork -> [String] in
            [
                "\(fork.shard)", "node \(fork.node)", "\(fork.firstIndex)", fork.lastIndex?.description ?? "?",
                fork.ledgerTime?.decision ?? "?",
            ]
        }
        return "\nThe other side of each fork is given up. 'suanpan audit' lists its payments.\n"
            + Table(["shard", "given up on", "from entry", "last entry", "last decision (UTC)"], rows: rows).text
    }
}

extension RecoveryPreview.Shard {
    fileprivate var origin: String {
        fromBackup ? "the backup" : "node \(node)" + (usesBackup ? " and the backup" : "")
    }

    /// What damage costs the shard, one paragraph for each kind.
    fileprivate var warnings: [String] {
        func days(_ days: [String], of what: String) -> String? {
            days.first.map { "\(what) of \($0)" + (days.count > 1 ? " to \(days[days.count - 1])" : "") }
        }
        let name = [id].named
        let unless = "Unless another disk or the backup has them, they are given up"
        var found: [String] = []
        if id.isDirectory, lastIndex == .zero {
            found.append("Nothing is left of the directory. It gets back only what the shards know.")
        } else if let cutThrough {
            found.append(
                "Damage ends the log of \(name) after entry \(lastIndex). The later ones, up to \(cutThrough), are "
                    + "given up. Copy the data directories first, and look for a backup without this damage.")
        }
        if missingEntries > 0 {
            found.append(
                "In \(name), \(missingEntries) older entries are missing. \(unless): their ids keep their outcomes, "
                    + "and subscribers are told of the gap.")
        }
        let needs = [days(daysWithoutIds, of: "ids"), days(daysWithoutRefunds, of: "refunds of payments")]
        if case let needs = needs.compactMap({ $0 }), !needs.isEmpty {
            found.append(
                "In \(name), sorted runs are missing. \(unless): requests that need them stay unavailable. That may "
                    + "hit \(needs.joined(separator: ", and ")). A backup can rebuild runs only while one of the "
                    + "shard's nodes runs on an empty disk.")
        }
        return found
    }
}
