import SuanpanClearingModel
import SuanpanEngine
import SuanpanEngineTestKit
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("Links that are full or long")
struct FullLinkTests {
    private let shard = ShardID(1)
    private let scenario: Scenario
    private let cluster: EngineCluster
    private let leader: NodeID
    private let followers: [NodeID]
    private var sent: UInt64 = 0
    /// The most bytes that have waited on any link during `pay`.
    private var mostUnsent = 0

    init() throws {
        scenario = try Scenario(shards: 1)
        cluster = scenario.cluster
        cluster.run(milliseconds: 500)
        let leader = try #require(cluster.leader(of: shard))
        (self.leader, followers) = (leader, cluster.machines.map(\.node).filter { $0 != leader })
    }

    private func slowAll(_ pace: Pace) { for machine in cluster.machines { cluster.slow(machine.node, pace) } }

    /// Offers the leader 1,000 payments a second, which is 128 KB on each of its links. Returns the requests.
    @discardableResult
    private mutating func pay(seconds: Int) -> [UInt64] {
        (0..<seconds * 20).map { _ in
            if let node = cluster.leader(of: shard), scenario.client.connection?.node != node {
                cluster.connect(scenario.client, to: node)
            }
            let request = scenario.submit((1...50).map { scenario.payment(sent + $0, from: 0, to: 1, amount: 1) })
            sent += 50
            cluster.run(milliseconds: 50)
            mostUnsent = max(mostUnsent, cluster.paces.keys.map(cluster.unsentBytes).max() ?? 0)
            return request
        }
    }

    @Test("a follower that cannot keep up gets no long queue, and catches up later")
    mutating func oneLink() {
        cluster.slow(leader, to: [followers[0]], Pace(bytesPerSecond: 50_000))
        let requests = pay(seconds: 15)
        #expect(mostUnsent < 50_000 && requests.allSatisfy { scenario.client.decisions[$0] != nil })
        cluster.paces = [:]
        cluster.run(milliseconds: 500)
        let agree = cluster.hashesAgree
        #expect(agree)
    }

    @Test("what no quorum's links can carry is refused, and a dead leader is replaced")
    mutating func allLinks() {
        slowAll(Pace(bytesPerSecond: 80_000))
        pay(seconds: 5)
        let requests = pay(seconds: 5)
        let refused = requests.count { scenario.client.refusals[$0]?.code == .overloaded }
        let decided = requests.count { scenario.client.decisions[$0] != nil }
        #expect(refused >= 25 && decided >= 35 && mostUnsent < 80_000, "\(refused), \(decided), \(mostUnsent)")
        cluster.kill(cluster.leader(of: shard) ?? leader)
        cluster.expect(cluster.leader(of: shard) != nil, within: 2_000)
    }

    @Test("a leader that will hand over for its narrow links has nothing shed", arguments: [10_000, 30_000, 80_000])
    mutating func narrowLeader(bytesPerSecond: Int) {
        cluster.slow(leader, to: followers, Pace(bytesPerSecond: bytesPerSecond))
        let codes = pay(seconds: 6).compactMap { scenario.client.refusals[$0]?.code }
        #expect(cluster.leader(of: shard).map(followers.contains) == true)
        #expect(codes.contains(.unavailable) && !codes.contains(.overloaded), "\(codes)")
    }

    @Test("one entry that takes seconds passes, and costs no election")
    func largeEntry() {
        cluster.kill(followers[0])
        slowAll(Pace(bytesPerSecond: 50_000))
        cluster.connect(scenario.client, to: leader)
        let request = scenario.submit((1...2_000).map { scenario.payment($0, from: 0, to: 1, amount: 1) })
        cluster.expect(scenario.client.decisions[request] != nil, within: 7_000)
        let hasLost = cluster.machine(leader).has(.leadershipLost)
        #expect(!hasLost)
    }

    @Test("heartbeats do not fill a link that is too narrow for all of them")
    func heartbeats() throws {
        slowAll(Pace(bytesPerSecond: 5_000))
        cluster.run(milliseconds: 30_000)
        let unsent = cluster.paces.keys.map(cluster.unsentBytes).max() ?? 0
        #expect(unsent < 10_000)
        cluster.connect(scenario.client, to: try #require(cluster.leader(of: shard)))
        let request = scenario.submit(scenario.payment(1, from: 0, to: 1))
        cluster.expect(scenario.client.decisions[request] != nil, within: 5_000)
    }

    @Test("a node that catches up with many changes of the directory does not announce each of them")
    func changesOfTheDirectory() throws {
        let node = try #require(cluster.machines.first { $0.node != cluster.leader(of: .directory) }).node
        cluster.kill(node)
        for cap in 1...UInt64(200) { scenario.change([.participant(bank(12, netDebitCap: cap))]) }
        cluster.slow(node, Pace(bytesPerSecond: 20_000))
        cluster.start(node)
        var unsent = 0
        for _ in 0..<100 {
            cluster.run(milliseconds: 20)
            unsent = max(unsent, cluster.paces.keys.filter { $0[0] == node }.map(cluster.unsentBytes).max() ?? 0)
        }
        #expect(cluster.directoryReached(212) && unsent < 15_000, "\(unsent)")
    }

    @Test("nodes connect over links that take two seconds, and their shard counts as able to decide")
    mutating func longLinks() {
        slowAll(Pace(milliseconds: 2_000))
        // The shard has an election, and then returns to its preferred leader.
        cluster.run(milliseconds: 60_000)
        pay(seconds: 6)
        var isStalled = false
        for _ in 0..<5 {
            pay(seconds: 1)
            if cluster.leader(of: shard).flatMap({ cluster.machine($0).engine?.isStalled(shard) }) != false {
                isStalled = true
            }
        }
        #expect(!isStalled && !scenario.client.decisions.isEmpty)
    }

    @Test("a payment takes one round trip, also if a leader could close hundreds of entries in that time")
    func longRoundTrip() throws {
        slowAll(Pace(milliseconds: 300))
        cluster.run(milliseconds: 30_000)
        cluster.connect(scenario.client, to: try #require(cluster.leader(of: shard)))
        var requests: [UInt64] = []
        var late = 0
        for number in 1...UInt64(1_000) {
            requests.append(scenario.submit(scenario.payment(number, from: 0, to: 1, amount: 1)))
            cluster.run(milliseconds: 4)
            // The payment that was sent 700 ms ago. The first two seconds are left out.
            if number > 675, scenario.client.decisions[requests[requests.count - 175]] == nil { late += 1 }
        }
        #expect(late == 0)
    }

    @Test("a new leader commits in one round trip, although its distant follower lacks its last entries")
    mutating func firstCommit() throws {
        let (near, far) = (followers[0], followers[1])
        for node in [leader, near] { cluster.slow(node, to: [far], Pace(milliseconds: 400)) }
        cluster.run(milliseconds: 5_000)
        // Only the near follower gets the last entry, and never learns that it is committed.
        cluster.partitions = [[leader, far].sorted()]
        cluster.machine(leader).holdsDisk = true
        cluster.connect(scenario.client, to: leader)
        _ = scenario.submit(scenario.payment(1, from: 0, to: 1, amount: 1))
        cluster.run(milliseconds: 20)
        cluster.kill(leader)
        try cluster.require(cluster.machine(near).engine?.groupStatuses()[1].part == .leader, within: 10_000)
        let before = cluster.machine(near).log.count { $0.kind == .shardReady }
        cluster.expect(cluster.machine(near).log.count { $0.kind == .shardReady } > before, within: 1_000)
    }

    @Test("a distant follower keeps up with many small entries, so it is ready when the quorum needs it")
    func distantFollower() {
        cluster.slow(leader, to: [followers[0]], Pace(milliseconds: 800))
        cluster.run(milliseconds: 5_000)
        cluster.connect(scenario.client, to: leader)
        for number in 1...UInt64(3_000) {
            _ = scenario.submit(scenario.payment(number, from: 0, to: 1, amount: 1))
            cluster.run(milliseconds: 4)
        }
        cluster.kill(followers[1])
        let request = scenario.submit(scenario.payment(5_000, from: 0, to: 1, amount: 1))
        cluster.expect(scenario.client.decisions[request] != nil, within: 3_500)
        // The follower's last word was that it has a quick quorum, with the voter that is dead now.
        #expect(!cluster.machine(leader).has(.leadershipTransfer))
    }

    @Test("credits are not repeated while their confirmation is on its way")
    func credits() throws {
        let scenario = try Scenario()
        let cluster = scenario.cluster
        for machine in cluster.machines { cluster.slow(machine.node, Pace(milliseconds: 400)) }
        cluster.run(milliseconds: 30_000)
        let (source, destination, creditor) = try scenario.crossing()
        #expect(scenario.decide(scenario.payment(1, from: 0, to: creditor))?.outcome == .accepted)
        cluster.expect(cluster.confirmedBatches(from: source, to: destination) == 1, within: 5_000)
        let batches = cluster.running.reduce(0) { $0 + ($1.engine?.metrics.creditBatchesSent ?? 0) }
        #expect(batches == 1)
    }

    @Test("a lost batch of credits is repeated in time, although later ones follow")
    func lostCredits() throws {
        let scenario = try Scenario()
        let cluster = scenario.cluster
        for machine in cluster.machines { cluster.slow(machine.node, Pace(milliseconds: 100)) }
        cluster.run(milliseconds: 30_000)
        let (source, destination, creditor) = try scenario.crossing()
        let (from, to) = (try #require(cluster.leader(of: source)), try #require(cluster.leader(of: destination)))
        try #require(from != to)
        cluster.connect(scenario.client, to: from)
        for number in 1...UInt64(6) {
            _ = scenario.submit(scenario.payment(number, from: 0, to: creditor))
            if number == 1 {
                let sent = cluster.machine(from).engine?.metrics.creditBatchesSent
                cluster.run(milliseconds: 190)
                cluster.silent = [[from, to].sorted()]
                try cluster.require(cluster.machine(from).engine?.metrics.creditBatchesSent != sent)
                cluster.silent = []
            }
            cluster.run(milliseconds: 400)
        }
        #expect(cluster.confirmedBatches(from: source, to: destination) > 0)
    }

    @Test("a shard with small entries gets its share of a link that another one keeps full")
    func smallEntriesOnAFullLink() throws {
        let scenario = try Scenario(shards: 4)
        let cluster = scenario.cluster
        cluster.run(milliseconds: 500)
        let debtors = scenario.participants.indices
        let shards = debtors.map { cluster.topology.slots.route(scenario.payment(1, from: $0, to: $0).id) }
        let pairs = debtors.flatMap { one in debtors.map { (one, $0) } }
        let (small, large) = try #require(
            pairs.first { shards[$0] != shards[$1] && cluster.leader(of: shards[$0]) == cluster.leader(of: shards[$1]) }
        )
        let leader = try #require(cluster.leader(of: shards[small]))
        let follower = try #require(cluster.machines.first { $0.node != leader })
        cluster.connect(scenario.client, to: leader)
        cluster.slow(leader, to: [follower.node], Pace(bytesPerSecond: 100_000))
        for step in 0..<UInt64(600) {
            if step < 200 { _ = scenario.submit(scenario.payment(step + 1, from: small, to: large, amount: 1)) }
            if step % 5 == 0 {
                _ = scenario.submit(
                    (1...50).map { scenario.payment(step * 50 + $0, from: large, to: small, amount: 1) })
            }
            cluster.run(milliseconds: 10)
        }
        let lengths = [cluster.machine(leader), follower].compactMap(\.engine).map { engine in
            (0..<engine.inspectedGroups).map(engine.inspectGroup).first { $0.shard == shards[small] }?.raft.lastIndex
        }
        #expect(try #require(lengths[0]) - #require(lengths[1]) < 30)
    }

    @Test("confirmations pass links that repeated credits keep full in both directions")
    func confirmations() throws {
        // Node 1 leads two shards, and node 4 the other two. Only these two nodes link the two halves.
        var topology = ClusterTopology.sample(nodes: 6, shards: 4)
        let (near, far) = ((1...3).map { NodeID($0) }, (4...6).map { NodeID($0) })
        for place in 0...4 { topology.placements[place].nodes = place <= 2 ? near : far }
        let scenario = try Scenario(EngineCluster(topology))
        let cluster = scenario.cluster
        let homes = scenario.participants.map(topology.slots.home)
        func isNear(_ shard: ShardID) -> Bool { shard.rawValue <= 2 }
        // A batch has a line for each creditor, so it takes many to fill a link.
        let creditors = (13...1_200).map { ParticipantID($0) }
        scenario.change(creditors.map { .participant(bank($0.rawValue)) })
        cluster.run(milliseconds: 500)
        cluster.partitions = Set(near.flatMap { one in far.map { [one, $0] } })
        for round in 0..<UInt64(8) {
            for debtor in homes.indices where homes.firstIndex(of: homes[debtor]) == debtor {
                cluster.connect(scenario.client, to: try #require(cluster.leader(of: homes[debtor])))
                let beyond = creditors.filter { isNear(topology.slots.home(of: $0)) != isNear(homes[debtor]) }
                _ = scenario.submit(
                    beyond.map { creditor in
                        let number = round * 10_000 + UInt64(creditor.rawValue)
                        var payment = scenario.payment(number, from: debtor, to: 0, amount: 1)
                        payment.creditor = creditor
                        return payment
                    })
                cluster.settle()
            }
            cluster.run(milliseconds: 30)
        }
        cluster.slow(near[0], to: [far[0]], Pace(bytesPerSecond: 20_000))
        cluster.partitions.remove([near[0], far[0]])
        let streams = Set(homes).flatMap { from in Set(homes).filter { isNear($0) != isNear(from) }.map { (from, $0) } }
        cluster.expect(streams.allSatisfy { cluster.confirmedBatches(from: $0, to: $1) >= 8 }, within: 120_000)
    }

    @Test("credits get their share of a link that entries keep full")
    func creditsOnAFullLink() throws {
        let scenario = try Scenario()
        let cluster = scenario.cluster
        cluster.run(milliseconds: 500)
        let (source, destination, creditor) = try scenario.crossing()
        let (from, to) = (try #require(cluster.leader(of: source)), try #require(cluster.leader(of: destination)))
        try #require(from != to)
        cluster.connect(scenario.client, to: from)
        for machine in cluster.machines { cluster.slow(machine.node, Pace(bytesPerSecond: 75_000)) }
        // The shard commits with its other follower, so entries always wait for this link.
        cluster.slow(from, to: [to], Pace(bytesPerSecond: 50_000))
        // No other leader would have a faster quorum.
        let others = cluster.machines.map(\.node).filter { $0 != from && $0 != to }
        cluster.slow(to, to: others, Pace(milliseconds: 100, bytesPerSecond: 75_000))
        var confirmed: [UInt64] = []
        for step in 0..<UInt64(320) {
            _ = scenario.submit((1...50).map { scenario.payment(step * 50 + $0, from: 0, to: creditor, amount: 1) })
            cluster.run(milliseconds: 50)
            if step % 80 == 79 { confirmed.append(cluster.confirmedBatches(from: source, to: destination)) }
        }
        #expect(zip(confirmed, confirmed.dropFirst()).allSatisfy(<), "\(confirmed)")
    }
}
