import SuanpanClearingModel
import SuanpanEngine
import SuanpanEngineTestKit
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("Fetching a payment by its id")
struct FetchTests {
    private let scenario: Scenario
    private let cluster: EngineCluster
    private let shard = ShardID(1)
    private let debtor = CertificateHolder.participant(ParticipantID(1))
    private let creditor = CertificateHolder.participant(ParticipantID(2))
    private let instructing = CertificateHolder.participant(ParticipantID(3))
    private let stranger = CertificateHolder.participant(ParticipantID(4))

    init() throws {
        scenario = try Scenario(shards: 1)
        cluster = scenario.cluster
        let permission = Permission(instructing: ParticipantID(3), debtors: .one(ParticipantID(1)), maximumAmount: 999)
        scenario.change([.permission(permission)])
        try cluster.require(cluster.directoryReached(UInt64(scenario.participants.count) + 1))
    }

    /// Those who see every record of an id.
    private var payersAndOverseers: [CertificateHolder] { [debtor, instructing, .operator("o"), .regulator("r")] }

    private func debit(_ number: UInt64, amount: UInt64 = 100) -> Instruction {
        var debit = payment(1, 2, amount, sequence: number, instructing: 3, day: scenario.day)
        (debit.debtorAccount, debit.reference, debit.digest) = (42, 9, (1, 2, 3, 4))
        return debit
    }

    private func decide(_ record: Instruction, as outcome: Outcome) throws -> Decision {
        let decision = try #require(scenario.decide(record))
        try #require(decision.outcome == outcome)
        return decision
    }

    private func fetch(_ id: TransactionID, as holder: CertificateHolder) throws -> FetchReply {
        try #require(scenario.fetch(id, as: holder))
    }

    /// The holder gets what it gets for an id that nobody has used.
    private func expectHidden(_ id: TransactionID, from holder: CertificateHolder) throws {
        let unused = TransactionID(debtor: id.debtor, instructing: id.instructing, day: id.day, sequence: 999_999)
        let reply = try fetch(id, as: holder)
        #expect(reply.decision.status == .notFound && reply.payment == nil)
        #expect(try reply == fetch(unused, as: holder) && reply == fetch(unused, as: .regulator("r")))
    }

    /// Sends fetches to a node without waiting. Their request ids count from 1.
    private func send(_ ids: [TransactionID], as holder: CertificateHolder, to node: NodeID) -> TestClient {
        let client = TestClient([holder])
        cluster.connect(client, to: node)
        var writer = WireWriter()
        for (number, id) in ids.enumerated() { FetchRequest(id).encode(request: UInt64(number + 1), into: &writer) }
        cluster.send(writer.bytes, from: client)
        cluster.settle()
        return client
    }

    private var leader: EngineCluster.Machine {
        get throws { cluster.machine(try #require(cluster.leader(of: shard))) }
    }

    // MARK: - Who sees what

    @Test("shows an accepted payment to all its parties and to overseers, and to nobody else")
    func accepted() throws {
        let expected = FetchReply(try decide(debit(1), as: .accepted), debit(1))
        for holder in payersAndOverseers + [creditor] { #expect(try fetch(debit(1).id, as: holder) == expected) }
        for holder in [stranger, .node(NodeID(1))] { try expectHidden(debit(1).id, from: holder) }
    }

    @Test("shows the creditor only the outcome of a rejected payment")
    func rejected() throws {
        let record = debit(1, amount: 1_000)
        let decision = try decide(record, as: .permissionLimitExceeded)
        for holder in payersAndOverseers { #expect(try fetch(record.id, as: holder) == FetchReply(decision, record)) }
        #expect(try fetch(record.id, as: creditor) == FetchReply(decision))
        try expectHidden(record.id, from: stranger)
    }

    @Test(
        "follows a reservation to its end, and shows the creditor the records that its subscription would",
        arguments: [AuthorisingSide.debtor, AuthorisingSide.creditor], [true, false])
    func reserved(authoriser: AuthorisingSide, isApproved: Bool) throws {
        let request = debit(1).withAuthorisation(authoriser, timeout: 6_000)
        let end = isApproved ? request.accepting : request.rejecting(.debitDeclined)
        for (record, outcome) in [(request, Outcome.reserved), (end, isApproved ? .accepted : .debitDeclined)] {
            let decision = try decide(record, as: outcome)
            #expect(try fetch(request.id, as: debtor) == FetchReply(decision, record))
            let isNotified = authoriser == AuthorisingSide.creditor || outcome == .accepted
            #expect(try fetch(request.id, as: creditor) == FetchReply(decision, isNotified ? record : nil))
            try expectHidden(request.id, from: stranger)
        }
    }

    @Test("returns the record that has voided an id, and the note that names its successor")
    func voidedAndNoted() throws {
        let (void, note) = (Instruction.queryOrVoid(debit(1).id), Instruction.note(debit(1).id, resumedBy: debit(2).id))
        for (record, outcome) in [(void, Outcome.voided), (note, .noted)] {
            let decision = try decide(record, as: outcome)
            #expect(try fetch(record.id, as: instructing) == FetchReply(decision, record))
            #expect(try fetch(record.id, as: creditor).decision.status == .notFound)
        }
    }

    @Test("makes a stranger wait for the disk, whether the id exists or not")
    func sameWait() throws {
        _ = try decide(debit(1), as: .accepted)
        let leader = try leader
        leader.holdsDisk = true
        let ids = (1...50).map { debit($0).id }
        let (prying, own) = (send(ids, as: stranger, to: leader.node), send(ids, as: debtor, to: leader.node))
        cluster.run(milliseconds: 10)
        #expect(!prying.frames.contains { $0.0.type == .fetchReply } && prying.refusals.isEmpty)
        #expect(own.frames.count { $0.0.type == .fetchReply } == 49)
        leader.holdsDisk = false
        cluster.releaseDisk(leader)
        cluster.run(milliseconds: 10)
        let replies = prying.frames.filter { $0.0.type == .fetchReply }.map(\.1)
        #expect(replies.count == 50 && Set(replies).count == 1)
        #expect(leader.engine?.inspectResources().originalReads == 0 && !leader.has(.originalUnreadable))
    }

    /// The day has no other record, so the creditor's fetch reads this one to take its time.
    @Test("does not take a response that has decided nothing for the payment")
    func decoyWithTheSameID() throws {
        let stray = debit(1).withAuthorisation(timeout: 6_000).accepting
        _ = try decide(stray, as: .notReserved)
        for holder in [creditor, debtor, stranger] {
            #expect(try fetch(stray.id, as: holder).decision.status == .notFound)
        }
    }

    // MARK: - Leaders, days and disks

    @Test("needs a leader that a quorum confirms")
    func linearizable() throws {
        _ = try decide(debit(1), as: .accepted)
        let leader = try leader
        let others = cluster.machines.map(\.node).filter { $0 != leader.node }
        #expect(send([debit(1).id], as: debtor, to: others[0]).refusals[1]?.leader == leader.node)
        cluster.silent = Set(others.flatMap { [[leader.node, $0], [$0, leader.node]] })
        let client = send([debit(1).id], as: debtor, to: leader.node)
        try cluster.require(client.refusals[1]?.code == .notLeader)
        #expect(client.reply(to: 1) as FetchReply? == nil)
    }

    @Test("works for a closed day, and says to everybody that a forgotten day has expired")
    func days() throws {
        let record = debit(1)
        let expected = FetchReply(try decide(record, as: .accepted), record)
        cluster.jump(days: 2)
        try cluster.require(cluster.daysAre { $0.lowerBound > record.id.day })
        for holder in [debtor, creditor] { #expect(try fetch(record.id, as: holder) == expected) }
        try expectHidden(record.id, from: stranger)

        try scenario.settleFirstWindow()
        for _ in 1...2 {
            cluster.jump(days: 2)
            let today = scenario.day
            try cluster.require(cluster.daysAre { $0.contains(today) })
        }
        let reply = try fetch(record.id, as: debtor)
        #expect(reply.decision.status == .expired && reply.payment == nil)
        for holder in [creditor, stranger] { #expect(try fetch(record.id, as: holder) == reply) }
    }

    @Test("never returns damaged bytes of a large entry, but those of another replica")
    func damaged() throws {
        let batch = (1...300).map { debit($0, amount: 1) }
        let leader = try leader
        cluster.connect(scenario.client, to: leader.node)
        let request = scenario.submit(batch)
        try cluster.require(scenario.client.decisions[request] != nil && cluster.isLevel)
        try #require(leader.disk.flip(batch[299].id))
        let client = send([batch[299].id], as: creditor, to: leader.node)
        cluster.run(milliseconds: 50)
        #expect(client.reply(to: 1) == FetchReply(try #require(scenario.client.decisions[request])[299], batch[299]))
        #expect(leader.has(.damagedRecords) && leader.engine?.metrics.recordsFetched == 1)
    }

    @Test(
        "is refused if no replica can read the record, and a stranger's also for an unknown id",
        arguments: [(true, 1), (false, 1), (false, 2)] as [(Bool, UInt64)])
    func unreadable(isCreditor: Bool, number: UInt64) throws {
        _ = try decide(debit(1), as: .accepted)
        try cluster.require(cluster.isLevel)
        for machine in cluster.machines { try #require(machine.disk.flip(debit(1).id)) }
        let client = send([debit(number).id], as: isCreditor ? creditor : stranger, to: try leader.node)
        try cluster.require(client.refusals[1] != nil)
        #expect(client.refusals[1]?.code == .unavailable && client.refusals[1]?.inDoubt == false)
    }

    @Test("counts towards the limits of reads")
    func limits() throws {
        _ = try decide(debit(1), as: .accepted)
        let leader = try leader
        leader.holdsDisk = true
        let ids = Array(repeating: debit(1).id, count: Limits.connectionWindowRequests + 1)
        let client = send(ids, as: stranger, to: leader.node)
        #expect(client.refusals[UInt64(ids.count)]?.code == .overloaded && client.refusals[1] == nil)
        #expect(leader.engine?.inspectResources().originalReads == 1, "all wait for the same entry")
    }
}
