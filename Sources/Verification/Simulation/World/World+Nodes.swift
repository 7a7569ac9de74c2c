import SuanpanClearingModel
import SuanpanEngine
import SuanpanFileFormats
import SuanpanLogStore

/// The processes of the nodes: their loop iterations, their disks and how they end.
extension World {
    // MARK: Start and exit

    func start(_ machine: Machine) {
        precondition(!machine.isUp, "one process a node")
        machine.life += 1
        service.disturb(at: now)
        machine.drain = nil
        machine.isGone = false
        machine.isBarred = false
        machine.isIterationScheduled = false
        machine.work = (0, now)
        machine.lanes = DiskLane.all
        if machine.disk.dropCache(&diskRandom) { checker.powerLost(machine.node) }
        trace.add(.started, at: now, node: machine.position, 0, "started")
        let newcomer = Newcomer(cluster: topology.cluster, node: machine.node)
        machine.newcomer = newcomer
        newcomer.start()
        scheduleIteration(machine)
    }

    /// Carries out the effects of a newcomer. When it knows its incarnation and a map, the engine takes its place.
    private func iteration(_ machine: Machine, _ newcomer: Newcomer) {
        carryOut(newcomer.takeEffects(), of: machine)
        guard machine.newcomer === newcomer, let (replica, map) = newcomer.result,
            machine.lanes.allSatisfy(\.operations.isEmpty)
        else { return }
        machine.newcomer = nil
        endWires(of: machine, silently: false)
        if machine.replica != replica, incarnations.contains(replica) {
            fail("IncarnationsOnce", "no two disks get the same incarnation", "\(replica) was given again")
        }
        if machine.replica != replica { incarnations.append(replica) }
        machine.replica = replica
        startEngine(machine, as: replica, map)
    }

    private func startEngine(_ machine: Machine, as replica: ReplicaID, _ map: ClusterMap) {
        machine.leap = 0
        machine.mayDistrustClock = sleptAt != nil || startError != 0
        let seed = parameters.draws.hash("node \(machine.position), process \(machine.life)")
        var secretRandom = SeededRandom(seed: seed ^ 0x5EC2E7)
        var configuration = EngineConfiguration(
            replica: replica, map: map, seed: seed, secret: ClusterSecret(using: &secretRandom),
            logOptions: parameters.logOptions, ledgerOptions: parameters.ledgerOptions)
        configuration.runOptions = parameters.runOptions
        configuration.scrubPeriod = .seconds(seed % 4 == 0 ? 3 : 20)
        configuration.horizonDelay = parameters.horizonDelay
        configuration.shardQueueRecords = parameters.shardQueueRecords
        configuration.entryRecords = parameters.entryRecords
        configuration.snapshotChunkBytes = parameters.snapshotChunk
        configuration.repairReplyBytes = parameters.snapshotChunk
        configuration.checkpointLagSegments = parameters.checkpointLagSegments
        configuration.feedWindowBytes = parameters.feedWindow
        configuration.feedRecords = parameters.feedRecords
        if plan.contains(where: { $0.kind == .busyNodes }) { configuration.replayBytes = 4 << 10 }
        let engine = Engine(configuration: configuration, now: monotonic(machine), wall: wall(machine))
        machine.engine = engine
        machine.nextTick = .max
        trace.add(.started, at: now, node: machine.position, map.number, "runs as \(replica)")
        if !machine.hasRehearsalDisk { checker.started(replica, engine: engine, disk: machine.disk) }
        engine.start()
        carryOut(engine.takeEffects(), of: machine)
        scheduleTick(machine)
        for (index, link) in links.enumerated() where link.second == machine.position { redial(index, after: 1_000) }
    }

    /// The process ends at once. With `power`, the disk also loses what was not durable.
    func crash(_ machine: Machine, power: Bool, downFor: UInt64?) {
        loseWitness(machine)
        guard machine.isUp else {
            if power { losePower(machine) }
            return
        }
        machine.engine = nil
        machine.newcomer = nil
        machine.crash = nil
        trace.add(.stopped, at: now, node: machine.position, power ? 1 : 0, power ? "power cut" : "killed")
        checker.stopped(machine.node)
        for lane in machine.lanes {
            // The kernel may finish an operation that it had started.
            if lane.isBusy, let operation = lane.operations.first, diskRandom.oneIn(2) {
                _ = perform(operation, of: machine)
            }
        }
        machine.lanes = DiskLane.all
        if power { losePower(machine) }
        // The other side learns of the end only if the kernel still runs.
        endWires(of: machine, silently: power)
        machine.life += 1
        service.disturb(at: now)
        if let downFor, !machine.isDeadForEver {
            queue.push(.start(node: machine.position, life: machine.life), at: now + max(downFor, 1_000))
        }
    }

    private func endWires(of machine: Machine, silently: Bool) {
        for (id, number, side) in machine.wires {
            discardUnsent(on: id, of: machine)
            if let wire = wires[number] { endSide(side, of: wire, silently: silently) }
        }
        machine.wires = []
    }

    private func losePower(_ machine: Machine) {
        machine.disk.losePower(&diskRandom)
        trace.add(.powerLost, at: now, node: machine.position)
        checker.powerLost(machine.node)
    }

    /// The process is asked to stop. It first transfers its leaderships.
    func drain(_ machine: Machine, downFor: UInt64) {
        guard let engine = machine.engine, engine.isRunning, machine.drain == nil else {
            return crash(machine, power: false, downFor: downFor)
        }
        machine.drain = (deadline: now + 1_000_000, downFor: downFor)
        trace.add(.notice, at: now, node: machine.position, 0, "stopping in order")
        engine.stop()
        scheduleIteration(machine)
        queue.push(.drained(node: machine.position, life: machine.life), at: now + 10_000)
    }

    func drained(_ machine: Machine, _ life: Int) {
        guard machine.life == life, let engine = machine.engine, let drain = machine.drain else { return }
        guard engine.isDrained || now >= drain.deadline else {
            return queue.push(.drained(node: machine.position, life: life), at: now + 10_000)
        }
        engine.sayGoodbye()
        carryOut(engine.takeEffects(), of: machine)
        crash(machine, power: false, downFor: drain.downFor)
    }

    // MARK: Loop iterations

    func scheduleIteration(_ machine: Machine) {
        guard !machine.isIterationScheduled, machine.isUp else { return }
        machine.isIterationScheduled = true
        let at = max(now + parameters.iteration * machine.slowness, machine.resumesAt)
        queue.push(.iteration(node: machine.position, life: machine.life), at: at)
    }

    /// Sets the time of the next tick, unless an earlier one is set. A world's ticks may come late.
    private func scheduleTick(_ machine: Machine) {
        guard let engine = machine.engine else { return }
        let due = now + max(engine.tickInterval.nanoseconds / 1_000, parameters.tick * machine.slowness)
        guard due < machine.nextTick else { return }
        machine.nextTick = due
        queue.push(.tick(node: machine.position, life: machine.life), at: due)
    }

    func tick(_ machine: Machine, _ life: Int) {
        guard machine.life == life, let engine = machine.engine, now >= machine.nextTick else { return }
        if now < machine.resumesAt {
            // A real process reads its sockets before it checks timeouts. So the tick comes just after the packets
            // that have waited for the end of the pause.
            return queue.push(.tick(node: machine.position, life: life), at: machine.resumesAt + 1)
        }
        let monotonic = monotonic(machine)
        let wall = wall(machine)
        trace.add(.tick, at: now, node: machine.position, wall.rawValue)
        trace.mix(monotonic.rawValue)
        noteSlowReaders(of: machine)
        measureLinks(of: machine, all: true)
        engine.measureClients(now: monotonic) { undeliveredBytes(of: machine, on: $0) }
        engine.tick(now: monotonic, wall: wall)
        scheduleIteration(machine)
        machine.nextTick = .max
        scheduleTick(machine)
    }

    func iteration(_ machine: Machine, _ life: Int) {
        guard machine.life == life else { return }
        if now < machine.resumesAt {
            return queue.push(.iteration(node: machine.position, life: life), at: machine.resumesAt)
        }
        machine.isIterationScheduled = false
        if let newcomer = machine.newcomer { return iteration(machine, newcomer) }
        guard let engine = machine.engine else { return }
        let wall = wall(machine)
        trace.add(.iteration, at: now, node: machine.position, wall.rawValue)
        measureLinks(of: machine, all: false)
        engine.endIteration(now: monotonic(machine), wall: wall)
        checker.turned(machine.node, engine: engine)
        if let (shard, index, fault) = awaitedCommit, checker.references[shard.position].committed > index {
            awaitedCommit = nil
            queue.push(.heal(fault), at: now)
        }
        carryOut(engine.takeEffects(), of: machine)
        if machine.engine === engine, case let records = engine.metrics.appliedRecords {
            machine.work = (records, now + (records - machine.work.records) * machine.recordTime)
            if machine.work.endsAt - now >= Limits.minimumTimeout.nanoseconds / 1_000 {
                stalledAt = machine.work.endsAt
            }
        }
        if !strikes(machine, .iteration) { scheduleTick(machine) }
    }

    /// Whether a planned crash happens at this point. If so, the process has ended when this returns.
    func strikes(_ machine: Machine, _ point: Machine.CrashPoint) -> Bool {
        guard machine.crash?.point == point, machine.drain == nil else { return false }
        machine.crash!.after -= 1
        guard machine.crash!.after <= 0, let crash = machine.crash else { return false }
        strikes(point == .largeWrite ? .tornWrite : .crashPoint)
        trace.add(.fault, at: now, node: machine.position, 0, "crash at \(point)")
        self.crash(machine, power: crash.power, downFor: crash.downFor)
        // The next process ends too: while it erases the torn tail, or before new batches have covered its place.
        if point == .largeWrite, !faultRandom.oneIn(3) {
            machine.crash = (.sync, Int(faultRandom.within(1...8)), faultRandom.oneIn(2), crash.downFor)
        }
        return true
    }

    func carryOut(_ effects: EngineEffects, of machine: Machine) {
        guard machine.isUp else { return }
        let life = machine.life
        // The snapshot's checkpoint is durable, and the log's new start is not written yet.
        if effects.events.contains(where: { $0.kind == .snapshotApplied }), strikes(machine, .snapshot) { return }
        for operation in effects.disk {
            trace.mix(operation)
            machine.lanes[DiskLane.index(of: operation.lane)].operations.append(operation)
            if strikes(machine, .diskOperation) { return }
        }
        if !effects.disk.isEmpty { for lane in machine.lanes.indices { beginDisk(machine, lane) } }
        for id in effects.dirty {
            let parts = machine.takeOutput(id)
            trace.mix(id.rawValue)
            trace.mix(parts)
            send(parts, from: machine, on: id)
            if strikes(machine, .output) { return }
        }
        for id in effects.abort { discardUnsent(on: id, of: machine) }
        for id in effects.close + effects.abort {
            trace.mix(id.rawValue)
            close(id, of: machine)
        }
        for event in effects.events {
            let fields = event.fields.map { "\($0.0)=\($0.1)" }.joined(separator: " ")
            trace.add(.notice, at: now, node: machine.position, 0, "\(event.kind.rawValue) \(fields)")
            if [.entriesMismatch, .stateMismatch].contains(event.kind), let shard = event.shard,
                event.kind == .stateMismatch || disaster.recorded == .zero && !disaster.isOpen
            {
                fail("ReplicasAgree", "without a loss, no replica finds that it differs", "shard \(shard): \(fields)")
            }
            if event.kind == .damagedRecords, !machine.hasRehearsalDisk {
                checker.reportedDamage(machine.node, fields)
            }
            // Damage begins to matter when it is found, which may be long after it was done.
            if event.kind == .damagedRecords || event.kind == .runDamaged, isHealing { service.disturb(at: now) }
            if event.kind == .replicaBarred { machine.isBarred = true }
            if event.kind == .snapshotBegins, let shard = event.shard { maySnapshotLoseItsSender(shard) }
        }
        if let failure = effects.fatal, machine.life == life { failed(machine, failure) }
    }

    /// Sometimes moves the leadership when a snapshot starts. The new leader may still have the entries and be faster
    /// than the snapshot.
    private func maySnapshotLoseItsSender(_ shard: ShardID) {
        guard !isHealing, plan.contains(where: { $0.kind == .transfer || $0.kind == .hunt }), faultRandom.oneIn(2)
        else { return }
        strikes(.transfer)
        orderTransfer(shard, to: nil)
    }

    // MARK: Disk

    private func beginDisk(_ machine: Machine, _ lane: Int) {
        guard !machine.lanes[lane].isBusy, let operation = machine.lanes[lane].operations.first else { return }
        machine.lanes[lane].isBusy = true
        var microseconds: UInt64 =
            switch operation.kind {
            case .sync, .syncDirectory: parameters.syncLatency
            case .write(_, _, let slabs): 20 + UInt64(slabs.reduce(0) { $0 + $1.count }) / 1_000
            case .read: 100
            default: 50
            }
        microseconds += diskRandom.below(microseconds / 2 + 1)
        if diskRandom.oneIn(200) { microseconds *= 10 }
        microseconds *= machine.diskSlowness
        if operation.lane == .read { microseconds += machine.readDelay }
        if case .sync = operation.kind { microseconds += machine.syncDelay }
        // A world's write batches are tiny. A real one would take this backlog along, so the delay counts only once.
        if case .sync(.segment) = operation.kind, machine.logSyncDelay > 0,
            machine.engine?.inspectResources().unsyncedBytes ?? 0 <= 2 * parameters.logOptions.batchBytes
        {
            microseconds += machine.logSyncDelay
        }
        queue.push(.disk(node: machine.position, life: machine.life, lane: lane), at: now + microseconds)
    }

    func diskDone(_ machine: Machine, _ life: Int, _ lane: Int) {
        guard machine.life == life, let operation = machine.lanes[lane].operations.first else { return }
        if now < machine.diskStalledUntil {
            // The end of a phase may end the stall earlier.
            let at = min(machine.diskStalledUntil, now + 100_000)
            return queue.push(.disk(node: machine.position, life: life, lane: lane), at: at)
        }
        // The disk continues while the process is stopped, but the process learns of it later.
        if now < machine.resumesAt {
            return queue.push(.disk(node: machine.position, life: life, lane: lane), at: machine.resumesAt)
        }
        let point: Machine.CrashPoint? =
            switch operation.kind {
            case _ where operation.lane == .runs: .run
            case .write(.checkpointTemporary, _, _), .rename: .checkpoint
            case .write: .write
            case .sync: .sync
            default: nil
            }
        if let point, strikes(machine, point) { return }
        if case .sync(let file) = operation.kind, machine.disk.hasLargeWrite(file), strikes(machine, .largeWrite) {
            return
        }
        if machine.lanes[lane].end(operation, perform(operation, of: machine)) {
            for completion in machine.lanes[lane].ended { machine.completed(completion, at: now) }
            machine.lanes[lane].observed()
            scheduleIteration(machine)
        }
        beginDisk(machine, lane)
    }

    private func perform(_ operation: DiskOperation, of machine: Machine) -> DiskCompletion.Result {
        if let broken = machine.lanes[DiskLane.index(of: operation.lane)].broken { return .failed(broken) }
        let result = machine.disk.perform(operation.kind)
        trace.mix(operation.id, result)
        if case .failed(let error) = result {
            failed(operation, error, of: machine)
            return result
        }
        switch operation.kind {
        case .write(let file, let offset, let slabs):
            trace.add(.diskWrite, at: now, node: machine.position, operation.id)
            checker.wrote(machine.node, file: file, offset: offset, slabs: slabs)
        case .sync(let file):
            trace.add(.diskSync, at: now, node: machine.position)
            checker.synced(machine.node, file: file)
        case .rename(_, let to): checker.renamed(machine.node, to: to)
        case .remove: break
        case .syncDirectory: checker.directorySynced(machine.node)
        default:
            if case .freeSpace = operation.kind, machine.disk.isFull { strikes(.diskFull) }
            trace.add(.diskOther, at: now, node: machine.position, operation.id)
        }
        return result
    }

    private func failed(_ operation: DiskOperation, _ error: DiskError, of machine: Machine) {
        // The node learns of the failure when the other operations of its batch have ended.
        let toldAt = now + machine.syncDelay + machine.logSyncDelay
        if case .read = operation.kind {} else if operation.lane != .runs { machine.excusedUntil = toldAt + 2_000_000 }
        switch (error.code, operation.kind) {
        case (DiskError.noSpaceCode, _): strikes(.diskFull)
        case (DiskError.unreadableCode, .write): strikes(.failWrite)
        case (DiskError.unreadableCode, .sync): strikes(.failSync)
        default: break
        }
        trace.add(.diskOther, at: now, node: machine.position, operation.id, "disk: \(error)")
    }

    // MARK: Processes that stop by themselves

    private func failed(_ machine: Machine, _ failure: EngineFailure) {
        trace.add(.failure, at: now, node: machine.position, 0, failure.text)
        // Damage has destroyed both copies of the identity. The operator does what the message says.
        if machine.newcomer != nil, failure.isConfiguration, machine.isDamaged, machine.unmounted == nil {
            return wipe(machine, downFor: 200_000)
        }
        // A disaster recovery has given the disk up. The operator does what the message says.
        if failure.text.contains("recovered without this disk"), machine.unmounted == nil {
            return wipe(machine, downFor: 200_000)
        }
        let isExcused = now < machine.excusedUntil || parameters.isBeyondBudget || isReplaced(machine)
        if !isExcused {
            fail("NodeStands", "a node stops by itself only if its disk fails to write or sync", failure.text)
        }
        crash(machine, power: false, downFor: 200_000)
    }

    /// Gives the node an empty disk. It just starts, and waits until the directory admits it.
    func wipe(_ machine: Machine, downFor: UInt64) {
        insert(SimulatedDisk(), of: nil, into: machine, downFor: downFor)
        machine.unmounted = nil
        machine.isDamaged = false
        machine.isEmptied = false
        trace.add(.fault, at: now, node: machine.position, 0, "wiped")
    }

    /// Stops the node, and starts it with another disk.
    func insert(_ disk: SimulatedDisk, of replica: ReplicaID?, into machine: Machine, downFor: UInt64) {
        crash(machine, power: false, downFor: nil)
        machine.disk = disk
        machine.hasRehearsalDisk = false
        machine.replica = replica
        checker.changedDisk(of: machine.node, to: replica)
        queue.push(.start(node: machine.position, life: machine.life), at: now + downFor)
    }

    /// Gives the node an empty disk under its old name, as if somebody had copied the file `identity` to a new disk.
    ///
    /// - Parameter isLogOnly: the checkpoints stay. They are then the only sign that the node has lost its votes.
    func empty(_ machine: Machine, downFor: UInt64, isLogOnly: Bool = false) {
        crash(machine, power: false, downFor: nil)
        // The crash has wiped the disk, if that was an old image which nobody had noticed yet.
        guard let replica = machine.replica else { return }
        if isLogOnly { machine.disk.eraseLog() } else { machine.disk.erase() }
        machine.disk.put(NodeIdentity(cluster: topology.cluster, replica: replica).encoded, as: .identity)
        machine.isDamaged = true
        machine.isEmptied = true
        trace.add(
            .fault, at: now, node: machine.position, 0,
            "emptied\(isLogOnly ? " but for its checkpoints" : ""), and keeps its name")
        checker.damaged(machine.node)
        queue.push(.start(node: machine.position, life: machine.life), at: now + downFor)
    }
}
