import SuanpanBackup
import SuanpanClearingModel

/// `suanpan backup`: it drives the real `BackupFollower`, as `BackupService` does. Now and then the process is killed,
/// its target is full, or its files are lost.
final class SimulatedBackup {
    private static let authority = Authority(roles: [.backup("backup")])
    private static let rule = "a backup says that it is current only if it can be restored"

    let files = MemoryBackupFiles()
    private var follower: BackupFollower?
    private var calls: [SimulatedCall] = []
    private var random: SeededRandom
    private var ticks = 0
    /// Whether files were lost since the backup was last current.
    private var isHurt = false

    init(seed: UInt64) { random = SeededRandom(seed: seed) }

    var lineage: Lineage? { follower?.map?.lineage }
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
        follower?.place = "simulated:/backup"
        if mayLoseFiles(in: world), random.oneIn(6) { loseFiles(in: world) }
        follower?.tick()
        if isHurt, follower?.ends != nil {
            isHurt = false
            do { _ = try VerifiedBackup(files) } catch { return world.fail("BackupRestorable", Self.rule, "\(error)") }
        }
        send(in: world)
    }

    /// Scripts and scenarios rely on their backup. The next tick must scrub all files.
    private func mayLoseFiles(in world: World) -> Bool {
        world.parameters.script == nil && world.parameters.scenario == nil && !world.isHealing && !world.disaster.isOpen
            && !files.isFull && follower?.ends != nil && files.files.count < BackupFollower.scrubbedFiles / 2
    }

    private func loseFiles(in world: World) {
        let names = files.names()
        let name = names[Int(random.below(UInt64(names.count)))]
        let fault: String
        switch random.below(5) {
        case 0:
            files.files = [:]
            fault = "all files are deleted"
        case 1, 2:
            files.remove(name)
            fault = "\(name) is deleted"
        default:
            let offset = Int(random.below(UInt64(files.files[name]!.count)))
            files.files[name]![offset] ^= 1
            fault = "\(name) is damaged at \(offset)"
        }
        isHurt = true
        world.trace.add(.fault, at: world.now, node: 0, 0, "backup: \(fault)")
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
