import SuanpanClearingModel
import SuanpanSimulation
import SuanpanTestKit
import Testing

/// What broke others, each as a world with the faults that did it.
///
/// Besides that no invariant is violated each asserts, by the world's own lines, that what broke others did happen.
/// `RareEvent`s are no proof here: they are counted per process, over all tests.
@Suite("What broke others does not break a simulated cluster:", .needsSimulator)
struct ScenarioTests {
    /// A fault at a second of the safety phase, of a node counted from 1.
    private struct Fault {
        var kind: FaultKind
        var at: Double
        var lasts: Double
        var node = 1
        var seed: UInt64 = 1
    }

    private func run(
        _ faults: [Fault], seed: UInt64 = 1, seconds: Int = 20, _ adjust: (inout WorldParameters) -> Void = { _ in }
    ) -> Story {
        var parameters = WorldParameters(seed: seed)
        parameters.seconds = seconds
        adjust(&parameters)
        parameters.scenario = faults.sorted { $0.at < $1.at }.enumerated().map { number, fault in
            PlannedFault(
                number: number, kind: fault.kind, at: UInt64(fault.at * 1e6), lasts: UInt64(fault.lasts * 1e6),
                node: fault.node - 1, seed: fault.seed)
        }
        return Story(World(parameters: parameters))
    }

    private func expectValid(_ story: Story, _ location: SourceLocation = #_sourceLocation) {
        let result = story.result
        #expect(
            result.violation == nil,
            "\(result.violation.map { "\($0)" } ?? "")\n\(result.latest.joined(separator: "\n"))",
            sourceLocation: location)
        #expect(result.verdict == .valid && result.latencies.count > 500, sourceLocation: location)
    }

    private func checks(_ invariant: String, _ story: Story) -> UInt64 {
        story.result.coverage.rows.first { $0.invariant == invariant }?.checks ?? 0
    }

    /// All disks are slow: 5, 20 or 100 times, which is draw 0, 1 or 2.
    private func slowDisks(draw: UInt64) -> [Fault] {
        let seed = SeededRandom.seeds(1) { $0.below(3) == draw }[0]
        return (1...3).map { Fault(kind: .slowDisk, at: 1, lasts: 18, node: $0, seed: seed) }
    }

    /// When faults of a kind began.
    private func times(_ kind: FaultKind, _ story: Story) -> [(at: UInt64, node: Int)] {
        story.lines.filter { $0.text.hasPrefix("#") && $0.text.contains(" \(kind) of ") }
            .map { ($0.at, $0.node) }
    }

    @Test("a client that retries blindly pays once (jetcd, TiDB)")
    func blindRetry() {
        // Answers are lost with their connections, again and again, while many are due.
        let faults =
            (0..<18).map { Fault(kind: .resetLinks, at: 1 + Double($0), lasts: 0.1, seed: UInt64($0)) }
            + [Fault(kind: .burst, at: 1, lasts: 18)] + slowDisks(draw: 1)
        let story = run(faults)
        expectValid(story)
        #expect(checks("AcknowledgedOutcomes", story) > 500)
        // Of what callers wanted once only, the client asked for something twice: it was decided, and the answer lost.
        let wishes = Dictionary(grouping: story.received.filter { !$0.isQuery }, by: \.id)
        let repeated = wishes.values.filter { $0.count == 1 && $0[0].decision?.status == .duplicate }
        #expect(repeated.count >= 5)
    }

    @Test("a paused leader that wakes serves no stale read (etcd)", arguments: [1, 2, 3])
    func pausedLeader(node: Int) {
        // One after the other: each leads what it had taken over from the one before.
        let story = run(
            (0..<4).map { Fault(kind: .pause, at: 2 + 4 * Double($0), lasts: 1.5, node: 1 + (node - 1 + $0) % 3) })
        expectValid(story)
        #expect(checks("RealTimeOrder", story) > 500)
        var (queries, refusals) = (0, UInt64(0))
        for (at, node) in times(.pause, story) {
            let woken = at + 1_500_000
            let led = story.led(by: node, at: at)
            let taken = story.lines(.leader).filter { $0.node != node && (at...woken).contains($0.at) }
            #expect(!led.isEmpty && led.allSatisfy { shard in taken.contains { $0.shard == shard } })
            #expect(story.led(by: node, at: woken + 100_000).allSatisfy { !led.contains($0) })
            refusals += story.refused(by: node, before: woken + 2_000_000) - story.refused(by: node, before: at)
            queries += story.received.count {
                $0.isQuery && (at..<woken).contains($0.sentAt) && led.contains(story.shard(of: $0))
            }
        }
        // Clients had asked these nodes. They do not answer for a leader any more.
        #expect(queries > 0 && refusals > 0)
    }

    @Test("all clocks go back, and all nodes start with clocks that are days ahead")
    func wrongClocks() {
        let ahead = SeededRandom.seeds(1) { $0.below(3) == 2 && $0.below(2) == 1 }[0]
        let faults = [
            Fault(kind: .clocksBack, at: 1, lasts: 1, seed: ahead), Fault(kind: .clocksWrongAtStart, at: 6, lasts: 3),
        ]
        let story = run(faults, seconds: 10) { $0.banks = 1 }
        expectValid(story)
        #expect(checks("TimeoutsRun", story) > 500 && !story.lines(.clockAheadOfLog).isEmpty)
    }

    @Test("a damaged last write loses nothing while the intact replica is away (protocol-aware recovery)")
    func damagedLastWrite() {
        let story = run((0..<4).map { Fault(kind: .lastWrite, at: 1 + 5 * Double($0), lasts: 1, seed: UInt64($0)) })
        expectValid(story)
        #expect(!story.lines(.damagedRecords).isEmpty)
    }

    @Test("nodes that all start from old images decide nothing until a recovery", arguments: UInt64(1)...3)
    func oldImages(seed: UInt64) {
        let story = run([Fault(kind: .copiedBack, at: 3, lasts: 1, seed: seed)], seconds: 12)
        expectValid(story)
        #expect(checks("OldImagesWait", story) > 0 && !story.lines("the witness knows more").isEmpty)
        #expect(!story.lines(.epochBegins).isEmpty)
    }

    @Test("a leader with a stalled disk gives way in time, although the other quorum needs seconds for a sync")
    func stalledLeaderBesideSlowDisk() throws {
        // One disk needs two seconds for a sync, so the limit is 23 seconds.
        let slow = SeededRandom.seeds(1) { $0.below(3) != 0 && $0.below(5) == 4 }[0]
        let single = SeededRandom.seeds(1) { $0.below(4) != 0 }[0]
        var parameters = WorldParameters(seed: 1)
        (parameters.seconds, parameters.rate, parameters.mayLoseNodes) = (2, 20, false)
        var lateSuccessors = 0
        // The election takes longest if it begins just after a slow sync has.
        for stall in stride(from: UInt64(3_000_000), to: 5_000_000, by: 500_000) {
            parameters.scenario = [
                PlannedFault(number: 0, kind: .slowSyncs, at: 0, lasts: 100_000_000, node: 2, seed: slow),
                PlannedFault(number: 1, kind: .diskStall, at: stall, lasts: 100_000_000, node: 0, seed: single),
            ]
            for place in 0..<2 { parameters.scenario?[place].isOfLastingPhase = true }
            let story = Story(World(parameters: parameters))
            #expect(story.result.violation == nil)
            let limit = try #require(times(.diskStall, story).first).at + 23_000_000
            #expect(story.lines(.leadershipTransfer, node: 1).contains { $0.at < limit })
            lateSuccessors += story.lines("shard_ready ").count { (limit..<limit + 2_000_000).contains($0.at) }
        }
        #expect(lateSuccessors > 0)
    }

    @Test("a crash at saturation leaves index and ledger alike (etcd 13766)")
    func crashAtSaturation() {
        // Disks a hundred times as slow: clients have under way whatever they may.
        let faults =
            [Fault(kind: .burst, at: 1, lasts: 18)] + slowDisks(draw: 2)
            + (0..<16).map {
                Fault(kind: .crashPoint, at: 2 + Double($0), lasts: 0.3, node: 1 + $0 % 3, seed: UInt64($0))
            }
        let story = run(faults) { $0.rate = 800 }
        expectValid(story)
        #expect(checks("EqualStates", story) > 100)
        let crashes = story.lines("crash at ")
        #expect(crashes.count { story.underWay(at: $0.at) > 300 } >= 4, "of the 400 that may be")
    }

    @Test("no vote of a non-voter counts in a partition during a membership change (YugabyteDB)")
    func votesDuringChange() {
        var races = 0
        for seed in UInt64(1)...40 where races < 4 && hasElectionDuringChange(seed: seed) { races += 1 }
        #expect(races == 4)
    }

    private func hasElectionDuringChange(seed: UInt64) -> Bool {
        let story = run(
            [
                Fault(kind: .wipe, at: 2, lasts: 0.5, seed: seed), Fault(kind: .hunt, at: 2.5, lasts: 8, seed: seed),
                Fault(kind: .split, at: 11, lasts: 1, seed: seed),
            ] + slowDisks(draw: 2), seed: seed)
        expectValid(story)
        let replaced = story.lines(.learnerPromoted)
        #expect(Set(replaced.map(\.shard)).count == 5)
        // Elections between the step that takes the old replica out and the one that lets the new one vote.
        let steps = story.lines(.membership)
        let elections = story.lines(.leader).filter { election in
            guard let begun = steps.first(where: { $0.shard == election.shard }),
                let ended = replaced.last(where: { $0.shard == election.shard })
            else { return false }
            return (begun.at...ended.at).contains(election.at)
        }
        return !elections.isEmpty && checks("ElectedByQuorum", story) > 0
    }

    @Test("a power cut of all nodes loses nothing that was acknowledged (NATS)")
    func powerCut() {
        let story = run((0..<4).map { Fault(kind: .powerOffAll, at: 3 + 4 * Double($0), lasts: 0.3) })
        expectValid(story)
        #expect(checks("CommittedOnQuorum", story) > 500)
        #expect(story.lines("power cut").count >= 12)
    }

    @Test("flipped bits on one of five nodes at a time cost nothing (NATS)")
    func flippedBit() {
        // Bit rot, on another node only when nothing is left of it, now and then in the newest segment, which a start
        // has to read.
        let rot = SeededRandom.seeds(24) { random in
            let isFirst = [true, false].randomElement(using: &random) == true
            let isBitRot = random.below(4) == 0
            _ = random.below(3)
            return isFirst && isBitRot && random.below(4) == 1
        }
        var (found, repaired, whole) = (0, 0, UInt64(0))
        for world in 0..<4 {
            let faults = (0..<6).map {
                Fault(kind: .damage, at: 5 + 2.5 * Double($0), lasts: 0.3, seed: rot[6 * world + $0])
            }
            let story = run(faults, seed: UInt64(world + 1)) {
                $0.nodes = 5
                $0.replicas = 5
            }
            expectValid(story)
            let flips = story.lines("bitRot in ")
            #expect(!flips.isEmpty)
            #expect(["stalePage", "misdirectedWrite", "unreadable"].allSatisfy { story.lines($0 + " in ").isEmpty })
            let nodes = Set(flips.map(\.node))
            found += story.lines(.damagedRecords).filter { nodes.contains($0.node) }.count
            // What the log still needs comes back from a peer.
            repaired += story.lines(.entriesRepaired).filter { nodes.contains($0.node) }.count
            whole += checks("RepairCompletes", story)
        }
        #expect(found >= 5 && repaired >= 3 && whole > 0)
    }

    @Test("one slow node slows nobody else for the whole fault, and no client waits for ever (TigerBeetle)")
    func slowNode() {
        // A lost packet stalls a link for 200 ms, which is over 1% of one world. So the p99 needs several worlds.
        let worlds = (UInt64(1)...8).map(latenciesBesideSlowNode)
        let with = worlds.flatMap(\.with).sorted()
        let without = worlds.flatMap(\.without).sorted()
        // A quorum without the slow node has no slack: the slower of two disks counts.
        #expect(with[with.count * 99 / 100] < 4 * without[without.count * 99 / 100])
    }

    /// The latencies of one world in microseconds, with a slow node and without it.
    private func latenciesBesideSlowNode(seed: UInt64) -> (with: [UInt64], without: [UInt64]) {
        let faults = [
            Fault(kind: .slowDisk, at: 1, lasts: 18, node: 2), Fault(kind: .slowNode, at: 1, lasts: 18, node: 2),
        ]
        let slow = run(faults, seed: seed)
        let healthy = run([], seed: seed)
        expectValid(slow)
        expectValid(healthy)
        #expect(times(.slowNode, slow).count == 1 && times(.slowDisk, slow).count == 1)
        let begun = times(.slowNode, slow).first?.at ?? 0
        // Shards that others lead all the time, while it is slow.
        let its = slow.lines(.leader, node: 2).compactMap(\.shard)
        func latencies(_ story: Story) -> [UInt64] {
            story.received.filter {
                (begun..<begun + 18_000_000).contains($0.sentAt) && !its.contains(story.shard(of: $0))
                    && ($0.isQuery || $0.decision != nil)
            }.map(\.took).sorted()
        }
        let (with, without) = (latencies(slow), latencies(healthy))
        #expect(with.count > 500 && without.count > 500)
        #expect(with[with.count / 2] < 2 * without[without.count / 2])
        #expect(with.last ?? 0 < 300_000)
        // Whatever was wanted has ended, also of its own shards.
        #expect(slow.received.allSatisfy { $0.took < 6_000_000 || $0.isEarly })
        return (with, without)
    }

    /// That a process with the old incarnation is refused is shown with real ones: `aLostDiskComesBackAsANewReplica`.
    @Test("a node that lost its disk comes back as a new replica, and does not stop (dragonboat)")
    func lostDisk() {
        let story = run([Fault(kind: .wipe, at: 3, lasts: 0.2), Fault(kind: .powerOffAll, at: 9, lasts: 0.2)])
        expectValid(story)
        let node = story.lines("wiped").first?.node ?? 0
        let old = "\(node).1"
        let (replaced, members) = (story.lines(.learnerPromoted), story.lines(.membership))
        #expect(replaced.count == 5 && replaced.allSatisfy { $0["replica"] == "\(node).2" })
        // From the first step on the old replica is a member of nothing.
        #expect(!members.isEmpty && members.allSatisfy { !$0.text.contains(old) })
        #expect(story.lines(.replicaHalted).isEmpty)
        // It came back empty, and again after the power cut with what it has now.
        #expect(story.lines(.recovered, node: node).map { $0["replica"] } == [old[...], "\(node).2", "\(node).2"])
    }

    @Test("a leader behind a stalled disk steps down (etcd 13527)", arguments: [1, 2, 3])
    func stalledDisk(node: Int) {
        let oneDisk = SeededRandom.seeds(1) { $0.below(4) != 0 }[0]
        let story = run([Fault(kind: .diskStall, at: 5, lasts: 8, node: node, seed: oneDisk)])
        expectValid(story)
        let begun = times(.diskStall, story).first?.at ?? 0
        let led = story.led(by: node, at: begun)
        // It hands over after half a second, and steps down after one at the latest.
        let lost = story.lines(.leadershipLost, node: node).filter { (begun...begun + 1_200_000).contains($0.at) }
        #expect(!led.isEmpty && Set(lost.map(\.shard)) == Set(led))
        let taken = story.lines(.leader).filter { (begun...begun + 2_000_000).contains($0.at) && $0.node != node }
        #expect(led.allSatisfy { shard in taken.contains { $0.shard == shard } })
        #expect(story.led(by: node, at: begun + 8_000_000).isEmpty)
        // All tries, also those that nobody answered.
        let waits = story.received.filter { !$0.isEarly }.map(\.took)
        #expect(waits.allSatisfy { $0 < 2_000_000 })
    }

    @Test("two replicas that both need a snapshot get theirs (etcd 18055)")
    func twoSnapshots() {
        #expect((UInt64(1)...20).contains(where: hasTwoSnapshotsAtOnce))
    }

    private func hasTwoSnapshotsAtOnce(seed: UInt64) -> Bool {
        // Two are away for longer than their log is kept for them, and days pass, and the log with them.
        let away = [4, 5].map { Fault(kind: .isolate, at: 1, lasts: 36, node: $0, seed: 1) }
        let days = (0..<8).map { Fault(kind: .days, at: 3 + 4 * Double($0), lasts: 0.1, seed: UInt64($0)) }
        let story = run(away + days, seed: seed, seconds: 45) {
            $0.nodes = 5
            $0.replicas = 5
            // A day is forgotten only when it is settled.
            $0.hasSettlement = true
            $0.schedule = 1
            // So a transfer takes many round trips.
            ($0.snapshotChunk, $0.latency) = (4 << 10, 5_000)
        }
        expectValid(story)
        let (begun, installed) = (story.lines(.snapshotBegins), story.lines(.snapshotApplied))
        #expect(Set(installed.map(\.node)) == [4, 5])
        // Both were on their way at one time.
        let transfers = installed.compactMap { end in
            begun.last { $0.shard == end.shard && $0["replica"] == "\(end.node).1" && $0.at < end.at }
                .map { (node: end.node, from: $0.at, to: end.at) }
        }
        #expect(transfers.count == installed.count)
        return transfers.contains { one in
            transfers.contains { $0.node != one.node && $0.from < one.to && one.from < $0.to }
        }
    }

    @Test("what was voided stays so when the delayed first request arrives (any switch without a final void)")
    func delayedRequest() {
        // By chance, one world has between one and ten such requests.
        #expect((UInt64(1)...3).map(requestsOvertakenByVoids).reduce(0, +) >= 9)
    }

    /// Checks the first requests that arrive after their ids were voided, and returns their number.
    private func requestsOvertakenByVoids(seed: UInt64) -> Int {
        // Between the first client and one node after the other nothing gets through for a while: its payments wait on
        // their way, and meanwhile the other client has some of them voided.
        let firstClient: UInt64 = 3
        let pair = SeededRandom.seeds(1) { $0.below(6) == firstClient && $0.below(3) != 0 }[0]
        let faults = (0..<9).map {
            Fault(kind: .pair, at: 1 + 2 * Double($0), lasts: 1.5, node: 1 + $0 % 3, seed: pair)
        }
        let story = run(faults, seed: seed) { $0.rate = 800 }
        expectValid(story)
        var voided: [TransactionID: UInt64] = [:]
        for one in story.received where one.isVoid && one.decision?.outcome == .voided {
            voided[one.id] = voided[one.id] ?? one.at
        }
        let late = story.received.filter { one in
            !one.isQuery && !one.isVoid && voided[one.id].map { one.sentAt < $0 && $0 < one.at } ?? false
        }
        // Each first request is told of the void, as a duplicate or as another body under the id; none is decided.
        #expect(late.allSatisfy { $0.decision.map { $0.status == .duplicate && $0.outcome == .voided } ?? true })
        #expect(late.contains { $0.decision != nil && $0.took > 500_000 })
        return late.count
    }
}
