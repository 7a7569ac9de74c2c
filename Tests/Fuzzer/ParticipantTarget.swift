import SuanpanClearingModel
import SuanpanTestKit
import SuanpanWire
import Synchronization

/// No input of a participant may stop a node or a shard. Each input gets a new cluster, so a failure repeats.
func participant(_ bytes: [UInt8]) throws {
    let fuzzed = try FuzzedCluster()
    fuzzed.send(bytes)
    fuzzed.requireService()
    reached.withLock { all in
        // The run's log shows how far the inputs get into the ledger.
        for outcome in fuzzed.outcomes where all.insert(outcome).inserted { print("new outcome: \(outcome.name)") }
    }
}

private let reached = Mutex<Set<Outcome>>([])

/// Conversations with every kind of record, and every request that a participant may send.
func participantSeeds() throws -> [[UInt8]] {
    let (cluster, slots) = (FuzzedCluster.topology.cluster, FuzzedCluster.topology.slots)
    var sequence = UInt64(0)
    func pay(_ debtor: UInt32 = 1, _ creditor: UInt32 = 2, _ amount: UInt64 = 5, by: UInt32? = nil) -> Instruction {
        sequence += 1
        return payment(debtor, creditor, amount, sequence: sequence, instructing: by)
    }
    func frame(
        _ event: FuzzedCluster.Event?, _ manner: FuzzedCluster.Manner, _ encode: (inout WireWriter) -> Void
    ) -> [UInt8] {
        var writer = WireWriter()
        encode(&writer)
        (writer.bytes[6], writer.bytes[7]) = (event?.rawValue ?? 0, manner.rawValue)
        return writer.bytes
    }
    func batch(_ records: [Instruction], then: FuzzedCluster.Event? = nil, _ by: FuzzedCluster.Manner = []) -> [UInt8] {
        frame(then, by) { Submit.encode(request: 1, shard: slots.route(records[0].id), records, into: &$0) }
    }
    func each(_ records: Instruction...) -> [UInt8] { records.flatMap { batch([$0]) } }
    func ask(_ request: some ClientMessage, _ by: FuzzedCluster.Manner = []) -> [UInt8] {
        frame(nil, by) { request.encode(request: 2, into: &$0) }
    }

    let (paid, failed, first) = (pay(1, 2, 100), pay(1, 2, 0), ParticipantID(1))
    let (home, indirect) = (slots.home(of: first), sponsored(1, by: 1).id.rawValue)
    let filler = (0..<10).map { _ in pay() }
    var blocked = pay(9)
    blocked.debtorAccount = 77
    var seeds = [
        each(paid, paid, failed, .queryOrVoid(pay().id), blocked, pay(103), pay(104, 2, 11), pay(1, 105)),
        each(pay(1, 103), pay(1, 1), pay(12), pay(1, 2, 401, by: 106), .refund(1, of: failed, id: pay(2).id)),
        each(pay(1, 2, 400, by: 106), pay(1, 2, 300, by: 106), pay(indirect), pay(2, indirect)),
        each(pay(113, 2, Limits.maximumAmount), pay(113, 3, Limits.maximumAmount), pay(2, 113, Limits.maximumAmount)),
        each(paid, .refund(60, of: paid, id: pay(2).id)) + batch(filler, then: .timeouts)
            + each(paid, .refund(41, of: paid, id: pay(2).id), .refund(40, of: paid, id: pay(2).id)),
        batch([paid], then: .settlement) + batch([paid], then: .nextDay) + batch([paid], then: .restart)
            + each(.refund(1, of: paid, id: pay(2).id)),
        each(failed, .note(failed.id, resumedBy: pay().id)),
    ]
    seeds += Notice.Subject.allCases.map { each(paid, .notice(Notice($0, to: first, about: paid.id), id: pay(2).id)) }
    for side in [AuthorisingSide.debtor, .creditor] {
        let one = pay().withAuthorisation(side)
        seeds += [one.accepting, one.rejecting(.accountInsufficientFunds), one.cancelling, .queryOrVoid(one.id)].map {
            each(one, $0, one.accepting)
        }
        seeds.append(batch([one], then: .timeouts) + each(one, one.accepting, pay().withAuthorisation(side)))
    }
    let signing = Instruction.sign(
        pay().id, paying: 5, currency: 156, to: paid.creditor, maximumAmount: 500, validUntil: .none,
        timeout: .seconds(10))
    let source = Instruction.sourceLeg(
        pay().id, paying: 7_750, currency: 156, to: ParticipantID(108),
        for: ExchangeOrder(amount: 1_000, payee: ParticipantID(105), provider: ParticipantID(107)),
        timeout: .seconds(10))
    let destination = source.destinationLeg(in: 978)!
    seeds += [
        each(signing, signing.accepting(agreement: 7)),
        each(source, source.accepting, destination, destination.accepting),
    ]

    var purchase = pay().withAuthorisation()
    let token = BillToken(bill: .bill(of: purchase.creditor, day: testDay, sequence: 1), secret: 9)
    let registration = Instruction.registration(
        BillTerms(merchant: MerchantID(7), account: 3, amount: 5, currency: 156, lifetime: 60), token)
    let bill = Bill(registration, registeredAt: .zero, in: ClearingCalendar())!
    purchase.bill = bill.id
    let claims = [Claim(for: purchase, hold: 9), .closing].enumerated().map {
        Instruction.claim($1, id: token.claimID($0), secret: token.secret)
    }
    let inquiry = Instruction.inquiry(about: purchase.id, for: bill, acceptBy: 1, from: ParticipantID(106))
    seeds.append(each(registration, claims[0], purchase, inquiry, purchase.accepting, claims[1]))

    let cash = [InstructionKind.deposit, .withdrawal].map {
        Instruction(id: pay(by: FuzzedCluster.agent.rawValue).id, kind: $0, amount: 50, currency: 156, creditor: .none)
    }
    seeds.append(batch(cash, .byAgent) + each(paid))
    seeds += [WindowOperation.cutOff(WindowID(2)), .settled(WindowID(1), digest: 1), .schedule(seconds: 1)].map {
        each(paid) + ask(WindowRequest($0), .byAgent) + ask(ReportRequest(shard: home, window: WindowID(1)), .byAgent)
    }
    let subscription = Subscribe(shard: home, filter: .all, participant: first, cluster: cluster, next: .zero)
    let own = DirectoryChange.ownMerchant(merchant(1_000_001))
    seeds += [
        ask(Query(shard: home, ids: [paid.id, failed.id], waits: true)), ask(FetchRequest(paid.id)),
        ask(PositionRequest(participant: first)), ask(ClusterRequest()), ask(WindowRequest()), ask(subscription),
        ask(DirectoryChangeRequest(changes: [own, .standIn(first, true)])),
        ask(ConditionalChangeRequest(changes: [ConditionalChange(from: nil, to: own)])),
    ].map { each(paid) + batch(filler) + $0 + each(pay()) }
    return seeds + DirectoryListRequest.Subject.allCases.map { ask(DirectoryListRequest($0)) }
}
