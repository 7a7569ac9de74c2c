import SuanpanBackup
import SuanpanClearingModel
import SuanpanEngine
import SuanpanWire

/// `suanpan backup`: it drives the real `BackupFollower`, as `BackupService` does. Now and then the process is killed,
/// or its target is full.
final class SimulatedBackup {
    private static let authority = Authority(roles: [.backup("backup")])

    let files = MemoryBackupFiles()
    private var follower: BackupFollower?
    private var calls: [SimulatedCall] = []
    private var random: SeededRandom
    private var ticks = 0

    init(seed: UInt64) { random = SeededRandom(seed: seed) }

    var problem: BackupError? { follower?.problem }

    /// Runs five times in a simulated second.
    func tick(in world: World) {
        ticks += 1
        for call in calls { call.tick(in: world) }
        guard ticks % 5 == 0 else { return }
        files.isFull = !world.isHealing && random.oneIn(10)
        if !world.isHealing, random.oneIn(10) { return stop(in: world) }
        do throws(BackupError) {
            if follower == nil {
                follower = try BackupFollower(
                    files, cluster: world.topology.cluster, nodes: world.map.topology.nodes, seed: random.next(),
                    baseInterval: .seconds(3), now: MonotonicTime(rawValue: world.now * 1_000))
            }
        } catch {
            return world.fail(OneHistory.name, OneHistory.rule, "the backup does not start: \(error)")
        }
        follower?.tick()
        send(in: world)
    }

    func stop(in world: World) {
        for call in calls { call.cancel(in: world) }
        follower = nil
        calls = []
        files.isFull = false
    }

    private func send(in world: World) {
        calls.removeAll(where: \.isOver)
        for call in follower?.calls(now: MonotonicTime(rawValue: world.now * 1_000)) ?? [] {
            calls.append(
                SimulatedCall(call.request, to: world.machine(call.node.id), as: Self.authority, in: world) {
                    [unowned self, unowned world] in
                    follower?.heard(call, $0)
                    send(in: world)
                })
        }
    }
}
