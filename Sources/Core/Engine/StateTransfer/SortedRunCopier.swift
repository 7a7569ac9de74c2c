import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanLogStore
import SuanpanWire

/// Fetches missing runs and damaged blocks from peers, one run at a time. Meanwhile the replica votes and applies.
///
/// ```
///  a gap ──▶ runListRequest ──▶ the peer's names ──▶ SortedRunRepair ──▶ runRequest ──▶ runReply ──▶ checked, written
/// ```
final class SortedRunCopier: NodePart {
    /// The most names in a reply. With the sizes in `Limits`, these are the largest sorted runs of ten years.
    private static let maximumNames = 40_000

    private var fetch = PeerFetch(timeout: .seconds(2))
    /// Identifies the last request for blocks.
    private var token: UInt64 = 0

    let context: NodeContext
    private let links: Links
    private let replicas: Replicas
    private let budget: CopyBudget
    private let restoreTarget: RestoreTarget

    init(
        _ context: NodeContext, _ links: Links, _ replicas: Replicas, _ budget: CopyBudget,
        _ restoreTarget: RestoreTarget
    ) {
        self.context = context
        self.links = links
        self.replicas = replicas
        self.budget = budget
        self.restoreTarget = restoreTarget
    }

    /// Requests a peer's names for each shard that lacks sorted runs. Called once a second.
    func watch() {
        for shard in replicas.groups.clearing where shard.missingRunRecords > 0 {
            let complete = replicas.peersWithAllRuns(of: shard.group)
            let nodes = complete.isEmpty ? replicas.copySources(of: shard.group) : complete
            guard !nodes.isEmpty else { continue }
            links.sendFrame(.runListRequest, to: nodes[Int(context.random.below(UInt64(nodes.count)))]) {
                $0.id(shard.shard)
            }
        }
    }

    /// Requests the blocks that the repair wants, if the budget allows it.
    func requestBlocks() {
        guard !fetch.awaitsReply(over: links) else { return }
        fetch.skipAsked()
        replicas.runs.continueRepairs(now: now)
        guard let repair = replicas.runs.repair, let blocks = repair.wanted, now >= budget.due,
            !restoreTarget.brings(repair.name)
        else { return }
        guard let group = replicas.groups[repair.name.shard] else { return repair.giveUp() }
        let nodes = replicas.hasRoomForCopies ? replicas.copySources(of: group) : []
        guard let node = fetch.ask(among: nodes, leader: group.raft.leader?.node, now: now) else {
            fetch.reset()
            return repair.giveUp()
        }
        token = context.token()
        links.sendFrame(.runRequest, to: node) {
            $0.u64(token)
            repair.name.encode(into: &$0)
            $0.u32(UInt32(blocks.lowerBound))
            $0.u32(UInt32(blocks.count))
        }
    }

    func receive(_ type: FrameType, _ reader: inout WireReader, from node: NodeID) throws(WireError) {
        switch type {
        case .runListRequest:
            guard let shard = replicas.groups[try reader.id()]?.clearing else { return }
            let names = SortedRunKind.allCases.flatMap { shard.runs($0).offeredNames }.prefix(Self.maximumNames)
            links.offerFrame(.runListReply, to: node) { for name in names { name.encode(into: &$0) } }
        case .runListReply:
            var names: [SortedRunName] = []
            while reader.left > 0 { names.append(try SortedRunName(decoding: &reader)) }
            guard let shard = names.first.flatMap({ replicas.groups[$0.shard]?.clearing }) else { return }
            for kind in SortedRunKind.allCases { shard.runs(kind).adopt(names) }
        case .runRequest:
            let token = try reader.u64()
            let name = try SortedRunName(decoding: &reader)
            let first = Int(try reader.u32())
            let wanted = try reader.count("blocks of a run", atMost: SortedRunRepair.blocksAtOnce)
            let size = SortedRunRepair.blockBytes
            let count = links.pieceBytes(for: node, atMost: wanted * size) / size
            replicas.runs.read(first..<first + count, of: name) { [unowned self] blocks in
                links.offerFrame(.runReply, to: node) {
                    $0.u64(token)
                    $0.raw(blocks.bytes)
                }
            }
        default:
            let token = try reader.u64()
            let blocks = try reader.raw(reader.left)
            guard fetch.asked == node, token == self.token, let repair = replicas.runs.repair else { return }
            budget.spend(blocks.count, rate: replicas.copyRate, now: now)
            context.metrics.fetchedRunBytes += UInt64(blocks.count)
            let asked = repair.wanted
            repair.take(blocks)
            // Over a narrow link, a peer sends only the first blocks.
            if repair.wanted != asked { fetch.reset() } else { fetch.skipAsked() }
            requestBlocks()
        }
    }
}
