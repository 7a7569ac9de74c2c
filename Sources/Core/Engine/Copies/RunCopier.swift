import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanLogStore
import SuanpanWire

/// Limits the bytes of old entries, runs and snapshots that a node copies from its peers, so that payments come first.
struct CopyBudget {
    /// A node may save up for this long, so that a late tick loses nothing.
    private static let burst = MonotonicTime.Span.milliseconds(50)
    private static let slowSync = MonotonicTime.Span.milliseconds(100)

    /// The next request waits until then.
    private(set) var due = MonotonicTime(0)

    mutating func spend(_ bytes: Int, in engine: Engine) {
        let now = engine.now
        let halves: UInt64 = engine.persists.age(now: now) > Self.slowSync ? 1 : engine.backfill.isBusy ? 2 : 8
        let rate = engine.configuration.copyBytesPerSecond * halves / 2
        if due + Self.burst < now { due = MonotonicTime(now.rawValue - Self.burst.nanoseconds) }
        due = due + MonotonicTime.Span(nanoseconds: UInt64(bytes) * 1_000_000_000 / rate)
    }
}

extension Engine {
    func noteCopied(_ bytes: Int) {
        copyBudget.spend(bytes, in: self)
    }

    /// Whether the disk has room for old entries and runs, beside that for new payments.
    var hasRoomForCopies: Bool {
        let room = UInt64(configuration.logOptions.diskReserveBytes + 2 * configuration.logOptions.segmentBytes)
        return !isDiskFull && freeBytes ?? 0 >= room
    }
}

/// Fetches missing runs and damaged blocks from peers, one run at a time. Meanwhile the replica votes and applies.
///
/// ```
///  a gap ──▶ runListRequest ──▶ the peer's names ──▶ RunRepair ──▶ runRequest ──▶ runReply ──▶ checked, written
/// ```
final class RunCopier {
    private static let timeout = MonotonicTime.Span.seconds(2)
    /// With `Limits`, ten years of the top level.
    private static let maximumNames = 40_000

    private var pending: (node: NodeID, token: UInt64, at: MonotonicTime)?
    /// The peers that did not have the wanted blocks.
    private var tried: [NodeID] = []

    /// Requests a peer's names for each shard that is not whole. Called once a second.
    func watch(in engine: Engine) {
        for shard in engine.groups.clearing where shard.missingRunRecords > 0 {
            let whole = engine.wholePeers(of: shard.group)
            let nodes = whole.isEmpty ? engine.copySources(of: shard.group) : whole
            guard !nodes.isEmpty else { continue }
            engine.sendFrame(.runListRequest, to: nodes[Int(engine.random.below(UInt64(nodes.count)))]) {
                $0.id(shard.shard)
            }
        }
    }

    /// Requests the blocks that the repair wants, if the budget allows it.
    func goOn(in engine: Engine) {
        if let pending {
            guard engine.now - pending.at >= Self.timeout || !engine.isConnected(to: pending.node) else { return }
            tried.append(pending.node)
            self.pending = nil
        }
        engine.runs.continueRepairs(now: engine.now)
        guard let repair = engine.runs.repair, let blocks = repair.wanted, engine.now >= engine.copyBudget.due,
            !engine.restoreTarget.brings(repair.name)
        else { return }
        guard let group = engine.groups[repair.name.shard] else { return repair.giveUp() }
        // The leader has the most work, so it is tried last.
        let nodes = engine.hasRoomForCopies ? engine.copySources(of: group).filter { !tried.contains($0) } : []
        guard let node = nodes.first(where: { $0 != group.raft.leader?.node }) ?? nodes.first else {
            tried = []
            return repair.giveUp()
        }
        let token = engine.token()
        pending = (node, token, engine.now)
        engine.sendFrame(.runRequest, to: node) {
            $0.u64(token)
            repair.name.encode(into: &$0)
            $0.u32(UInt32(blocks.lowerBound))
            $0.u32(UInt32(blocks.count))
        }
    }

    func receive(_ type: FrameType, _ reader: inout WireReader, from node: NodeID, in engine: Engine) throws(WireError)
    {
        switch type {
        case .runListRequest:
            guard let shard = engine.groups[try reader.id()]?.clearing else { return }
            let names = RunKind.allCases.flatMap { shard.runs($0).offeredNames }.prefix(Self.maximumNames)
            engine.sendFrame(.runListReply, to: node) { for name in names { name.encode(into: &$0) } }
        case .runListReply:
            var names: [RunName] = []
            while reader.left > 0 { names.append(try RunName(decoding: &reader)) }
            guard let shard = names.first.flatMap({ engine.groups[$0.shard]?.clearing }) else { return }
            for kind in RunKind.allCases { shard.runs(kind).adopt(names) }
        case .runRequest:
            let (token, name, first) = (try reader.u64(), try RunName(decoding: &reader), Int(try reader.u32()))
            let count = try reader.count("blocks of a run", atMost: RunRepair.blocksAtOnce)
            engine.runs.read(first..<first + count, of: name) { [unowned engine] blocks in
                engine.sendFrame(.runReply, to: node) {
                    $0.u64(token)
                    $0.raw(blocks.bytes)
                }
            }
        default:
            let (token, blocks) = (try reader.u64(), try reader.raw(reader.left))
            guard pending?.node == node, pending?.token == token, let repair = engine.runs.repair else { return }
            pending = nil
            engine.noteCopied(blocks.count)
            engine.metrics.fetchedRunBytes += UInt64(blocks.count)
            repair.take(blocks)
            tried = repair.wanted == nil ? [] : tried + [node]
            goOn(in: engine)
        }
    }
}
