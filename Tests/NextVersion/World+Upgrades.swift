// scripts/check/mutations.py adds this file to the simulator of its copy, which also knows the version of version.toml.

import Glibc
import SuanpanClearingModel
import SuanpanEngine
import SuanpanFileFormats
import SuanpanLogStore
import SuanpanWire

/// What the operators plan, and what the world has seen of the upgrade.
struct Upgrade {
    /// Otherwise all programs are the released one, and the world is the same as without the invented version.
    let isOn: Bool
    /// How long the nodes go forth and back before the operators try to upgrade; `nil` = they never do.
    var after: UInt64?
    var random: SeededRandom
    var isOrdered = false
    /// The nodes of the first map that has required the new version, without those that have used such a map.
    var unaware: [NodeID]?
    var isActive = false
    /// How many programs have ended because they were too old.
    var refusals = 0

    init(_ parameters: WorldParameters) {
        isOn = parameters.script.map { $0 == .mapLagsBehindUpgrade } ?? (getenv("SUANPAN_UPGRADES") != nil)
        random = parameters.draws.stream("upgrade")
        if !random.oneIn(8) { after = random.below(UInt64(parameters.seconds) * 600_000 + 1) }
    }
}

/// The program on a machine.
struct NodeProgram {
    var version = ClusterVersion.old
    /// The version for the next start; `nil` = it is drawn.
    var next: ClusterVersion?
    /// Whether the process has started on a disk that needs a newer program.
    var isTooOld = false
    var cannotWriteMap = false
}

extension ClusterVersion {
    /// The versions between which a world upgrades. `SUANPAN_UPGRADES` has the old one.
    static let old = getenv("SUANPAN_UPGRADES").map { ClusterVersion(field: atoi($0)) } ?? .released
    static var new: Self { old.next }

    /// Runs code as a program that knows no later version.
    func running<Result>(_ body: () -> Result) -> Result {
        let before = Self.highest
        Self.highest = self
        defer { Self.highest = before }
        return body()
    }
}

extension SimulatedClient {
    /// Every other client stays one version behind.
    var version: ClusterVersion { number % 2 == 0 ? .old : .highest }
}

extension Machine {
    /// `nil` if the file is missing or damaged.
    fileprivate var identityVersion: ClusterVersion? {
        disk.contents(.identity).flatMap { FileHeader(identityFile: $0) }?.version
    }
}

extension World {
    private var shards: [ShardID] { topology.placements.map(\.shard) }
    private var drawsVersions: Bool { ClusterVersion.highest == .new && parameters.script == nil }
    private var wantsUpgrade: Bool { upgrade.after.map { now >= safetyStart + $0 } ?? false }

    // MARK: Operators

    func chooseProgram(for machine: Machine) {
        if let next = machine.program.next.take() {
            machine.program.version = next
        } else if drawsVersions {
            let isOld = wantsUpgrade ? !isHealing && upgrade.random.oneIn(5) : upgrade.random.oneIn(2)
            machine.program.version = isOld ? .old : .new
        }
        machine.program.isTooOld = machine.identityVersion ?? .zero > machine.program.version
        if upgrade.isOn { trace.add(.notice, at: now, node: machine.position, 0, "knows \(machine.program.version)") }
    }

    /// Runs five times in a simulated second.
    func continueUpgrade() {
        guard drawsVersions else { return }
        let running = machines.filter { $0.isUp && $0.drain == nil && now >= $0.pausedUntil }
        guard wantsUpgrade else {
            guard !isHealing, upgrade.random.oneIn(6), !running.isEmpty else { return }
            return drain(upgrade.random.pick(running), downFor: 10_000)
        }
        if let old = running.first(where: { $0.program.version == .old }), upgrade.random.oneIn(2) {
            restart(old, with: .new)
        }
        if !isHealing, map.requiredVersion == .old, !mapEditor.edits.map(\.edit).contains(.upgrade(.new)) {
            orderUpgrade()
        }
    }

    private func restart(_ machine: Machine, with version: ClusterVersion) {
        machine.program.next = version
        drain(machine, downFor: 10_000)
    }

    private func orderUpgrade() {
        upgrade.isOrdered = true
        mapEditor.append(.upgrade(.new))
    }

    /// A program has met a version that it does not know. The operators do what its message says.
    func replaceProgram(of machine: Machine, after failure: EngineFailure) {
        if !upgrade.isOrdered || !failure.isConfiguration { failGoingBack(failure.text) }
        upgrade.refusals += 1
        machine.program.next = .new
        crash(machine, power: false, downFor: 10_000)
    }

    /// Checks a disk operation. Returns an error to keep a node's map behind those of the others.
    func intercept(_ operation: DiskOperation, of machine: Machine) -> DiskError? {
        switch operation.kind {
        case .list, .read, .close: return nil
        default: if machine.program.isTooOld { failStayingOut("node \(machine.node) performs \(operation.kind)") }
        }
        guard case .open(.mapTemporary, _) = operation.kind, machine.engine?.map.activeVersion == .old,
            machine.program.cannotWriteMap
                || drawsVersions && !isHealing && map.requiredVersion == .new && upgrade.random.oneIn(5)
        else { return nil }
        return DiskError(code: DiskError.noSpaceCode, message: "no room for the map")
    }

    // MARK: Invariants

    private func failGoingBack(_ details: String) {
        fail("NodesMayGoBack", "nothing of the new version is written before all nodes require it", details)
    }

    private func failStayingOut(_ details: String) {
        fail("OldProgramsStayOut", "an old program changes nothing on a disk that has seen the new version", details)
    }

    /// Runs after each loop iteration.
    func checkVersions(of machine: Machine, _ engine: Engine) {
        guard upgrade.isOn else { return }
        let map = engine.map
        if map.requiredVersion == .new {
            let nodes = map.topology.nodes.map(\.id)
            upgrade.unaware = (upgrade.unaware ?? nodes).filter { $0 != machine.node && nodes.contains($0) }
        }
        if map.activeVersion == .new, !upgrade.isActive {
            upgrade.isActive = true
            trace.add(.notice, at: now, node: machine.position, 0, "the new version is active")
            if map.epoch == .zero, let node = upgrade.unaware?.first {
                failGoingBack("the version is active, and node \(node) has never required it")
            }
        }
        let hasEntries = shards.contains { engine.clusterVersion(of: $0) == .new }
        if hasEntries, !upgrade.isActive { failGoingBack("node \(machine.node) has applied an entry of it") }
        if hasEntries || map.requiredVersion == .new, engine.isRunning,
            checker.track(machine.node)?.wasDamaged == false, machine.identityVersion == .old
        {
            failStayingOut("node \(machine.node) uses the new version, and its file 'identity' has the old one")
        }
    }

    /// What an upgrade has still to do. A node that is dead, and still in the map, holds it up.
    var notUpgraded: [String] {
        guard map.activeVersion == .new else {
            let isDue = map.requiredVersion == .new && living.count == map.topology.nodes.count
            return isDue ? ["the required version is not active"] : []
        }
        return shards.filter { shard in !living.contains { $0.engine?.clusterVersion(of: shard) == .new } }
            .map { "shard \($0) lacks the active version" }
    }

    // MARK: The script

    /// The nodes go forth, back and forth. Then a leader gets both maps of the upgrade late. Meanwhile credits of the
    /// new version reach it, and it takes over a shard that has this version.
    func upgradeWithLaggard() throws(MissedEvent) {
        for version in [ClusterVersion.new, .old, .new] {
            for machine in machines {
                restart(machine, with: version)
                try wait("a node runs again") { machine.program.next == nil && machine.engine?.isRunning == true }
                try waitForDecisions(20)
            }
        }
        try wait("the preferred nodes lead") {
            shards.allSatisfy { leader(of: $0) == machine(map.wanted($0)[0]).position }
        }
        let laggard = machines.first { $0.position != leader(of: .directory) }!
        let other = shards.last { leader(of: $0) != laggard.position }!
        _ = run(until: now + 500_000)
        laggard.program.cannotWriteMap = true
        orderUpgrade()
        try wait("the version is required") { map.requiredVersion == .new }
        _ = run(until: now + 1_000_000)
        laggard.program.cannotWriteMap = false
        try wait("the laggard requires it") { laggard.engine?.map.requiredVersion == .new }
        laggard.program.cannotWriteMap = true
        try wait("another leader writes it") { laggard.engine?.clusterVersion(of: other) == .new }
        try waitForDecisions(100)
        orderTransfer(other, to: laggard.node)
        try wait("the laggard leads that shard") { leader(of: other) == laggard.position }
        try waitForDecisions(50)
        laggard.program.cannotWriteMap = false
        try wait("all shards have the version") { notUpgraded.isEmpty }
        restart(laggard, with: .old)
        try wait("the old program is refused") { upgrade.refusals == 1 }
    }
}
