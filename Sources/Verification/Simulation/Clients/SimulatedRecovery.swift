import SuanpanBackup
import SuanpanClearingModel
import SuanpanGrowth

/// One invocation of `admin recover` or `admin restore`. It drives the real steps, as `Recoverer` does.
final class SimulatedRecovery {
    /// How long the command may take after its confirmation, and after each restored part, in microseconds.
    private static let timeout: UInt64 = 10_000_000

    private var recovery: DisasterRecovery
    private let backup: VerifiedBackup?
    private var restore: BackupRestore?
    private var epoch = Epoch.zero
    /// The command dies before it takes so many more steps that change something.
    private var stepsLeft: Int
    private var call: SimulatedCall?
    private var deadline = UInt64.max
    private(set) var isOver = false

    init(_ recovery: DisasterRecovery, backup: VerifiedBackup?, diesAfter steps: Int?) {
        self.recovery = recovery
        self.backup = backup
        stepsLeft = steps ?? .max
    }

    /// Runs five times in a simulated second.
    func tick(in world: World) {
        if recovery.hasFenced { world.confirmDate() }
        if let call, !call.isOver { return call.tick(in: world) }
        guard world.now < deadline else { return end("times out: \(recovery.waitingFor)", in: world) }
        if recovery.step == .pause { recovery.resume(now: MonotonicTime(rawValue: world.now * 1_000)) }
        advance(in: world)
    }

    private func advance(in world: World) {
        while call?.isOver ?? true, !isOver, recovery.step != .pause {
            if deadline < .max { stepsLeft -= 1 }
            guard stepsLeft > 0 else {
                world.strikes(.interruptedRecovery)
                return end("is interrupted", in: world)
            }
            switch recovery.step {
            case .send(let request, let node):
                call = SimulatedCall(request, to: world.machine(node.id), as: world.office.authority, in: world) {
                    [unowned self, unowned world] in
                    recovery.heard($0)
                    advance(in: world)
                }
            case .confirm(let plan):
                guard recovery.earlier == world.disaster.recoveries else { return end("is overtaken", in: world) }
                guard world.confirms(plan, backup: backup) else { return end("is not confirmed", in: world) }
                recovery.confirm()
                epoch = plan.map.epoch
                deadline = world.now + Self.timeout
            case .restore(let source, _):
                restore = restore ?? backup.map { BackupRestore(source, epoch: epoch, from: $0) }
                continueRestore(on: world.machine(source.node), in: world)
            case .done(let plan):
                world.recovered(by: plan)
                end(plan == nil ? "finds nothing lost" : "is done", in: world)
            case .refused(let refusal):
                world.refused(refusal)
                end("is refused: \(refusal)", in: world)
            case .pause: break
            }
        }
    }

    private func continueRestore(on machine: Machine, in world: World) {
        switch restore!.step {
        case .send(let request):
            call = SimulatedCall(request, to: machine, as: world.office.authority, in: world) {
                [unowned self, unowned world] reply in
                restore?.heard(reply)
                // Without a reply, it pauses until the next tick.
                guard let reply else { return }
                if reply.wanted != .base { deadline = world.now + Self.timeout }
                if world.now < deadline { advance(in: world) }
            }
        case .done:
            world.strikes(.restore)
            restore = nil
            deadline = world.now + Self.timeout
            recovery.restored()
        case .failed(let error):
            end("fails: \(error)", in: world)
            // The operators do what the message says.
            if case .conflict = error, machine.unmounted == nil { world.wipe(machine, downFor: 100_000) }
        }
    }

    func end(_ how: String, in world: World) {
        call?.cancel(in: world)
        isOver = true
        world.disaster.lastEnd = how
        world.trace.add(.notice, at: world.now, node: 0, 0, "the recovery \(how)")
    }
}
