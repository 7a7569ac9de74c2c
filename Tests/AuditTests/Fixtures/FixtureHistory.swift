import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanLedger
import SuanpanLogTestKit
import SuanpanTestKit
import SuanpanWire
import Testing

/// Writes the logs of a new fixture. Where a rule has a bound, a record stands on each side of it.
struct FixtureHistory {
    private let cluster = AuditedCluster(nodes: 1, shards: 2, participants: 30)

    init() {
        cluster.version = .highest
        cluster.prepare()
    }

    func withAllOutcomes() throws -> MemoryDisk {
        addParticipants()
        plainPayments()
        authorisations()
        try products()
        try bills()
        for _ in 0..<4 { workForOneWindow() }
        return finish()
    }

    /// A shard and the directory lose entries. Later the day ends.
    func withALoss() throws -> MemoryDisk {
        workForOneWindow()
        let kept = cluster.indexes
        cluster.changeDirectory()
        for _ in 0..<2 { cluster.round() }
        try cluster.beginEpoch(keeping: [0: kept[0], 1: kept[1]])
        for marker in [Marker.reopen(.transfersAreBack), .openDay(testDay.next), .closeDay(testDay)] {
            for shard in 1...cluster.shardCount { cluster.commit(shard) { _ = $0.add(marker) } }
            workForOneWindow(rounds: 2)
        }
        return finish()
    }

    private func finish() -> MemoryDisk {
        cluster.settle()
        cluster.hint()
        let disk = cluster.nodes[0].disk
        disk.put(.map, MapFile(ClusterMap(cluster.topology, bootstrapID: 1)).encoded)
        return disk
    }

    private func workForOneWindow(rounds: Int = 5) {
        for _ in 0..<rounds { cluster.round(withCash: true) }
        cluster.changeDirectory()
        cluster.cutOff()
        cluster.rest()
        cluster.settleWindow()
    }

    private func pay(
        _ debtor: UInt32 = 101, _ creditor: UInt32 = 102, amount: UInt64 = 5, by instructing: UInt32? = nil,
        day: BusinessDay = testDay, kind: InstructionKind = .agreementDebit
    ) -> Instruction {
        cluster.nextSequence += 1
        return payment(
            debtor, creditor, amount, sequence: cluster.nextSequence, instructing: instructing, day: day, kind: kind)
    }

    private func log(_ records: Instruction...) {
        for record in records { _ = cluster.decide(record) }
        cluster.settle()
    }

    private func addParticipants() {
        let people: [Participant] = [
            bank(101), bank(102), bank(103, status: .suspended), bank(104, netDebitCap: 10),
            Participant(id: ParticipantID(105), kind: .bank, currency: 978, netDebitCap: 1_000),
            Participant(id: ParticipantID(106), kind: .paymentInstitution, currency: 156, netDebitCap: 1_000),
            Participant(id: ParticipantID(107), kind: .fxProvider, currency: 978, netDebitCap: 1_000_000),
            Participant(id: ParticipantID(108), kind: .fxProvider, currency: 156, netDebitCap: 1_000_000),
            bank(109), bank(110), bank(111), bank(112), bank(113, netDebitCap: 2 * Limits.maximumAmount),
        ]
        cluster.commitDirectory(people.map { DirectoryChange.participant($0) })
        let changes: [DirectoryChange] = [
            .participant(sponsored(1, by: 101, netDebitCap: 80)),
            .permission(
                Permission(
                    instructing: ParticipantID(106), debtors: .every(.bank), maximumAmount: 500, floorLimit: 400,
                    dailyCap: 600)),
            .permission(Permission(instructing: ParticipantID(103), debtors: .every(.bank), maximumAmount: 500)),
            .block(AccountBlock(participant: ParticipantID(109), account: 77, scope: .both)),
            .defaulted(ParticipantID(112), true), .standIn(ParticipantID(104), true),
            .merchant(merchant(7)), .merchant(merchant(8, name: "")), .ownMerchant(merchant(1_001_000)),
        ]
        for change in changes { cluster.commitDirectory([change]) }
        // So many that the directory takes a checkpoint too.
        cluster.commitDirectory((UInt64(100)..<300).map { DirectoryChange.merchant(merchant($0)) })
        for shard in 1...cluster.shardCount { cluster.sendDirectory(shard) }
    }

    private func plainPayments() {
        for kind in InstructionKind.allCases where kind.isPlain { log(pay(kind: kind)) }
        for amount in [0, 1, Limits.maximumAmount, Limits.maximumAmount + 1] { log(pay(113, amount: amount)) }
        for amount: UInt64 in [501, 500, 401, 400, 201, 200] { log(pay(amount: amount, by: 106)) }
        log(pay(104, amount: 11), pay(104, amount: 10))
        let indirect = sponsored(1, by: 101).id.rawValue
        log(pay(indirect, amount: 81), pay(indirect, amount: 80), pay(102, indirect))
        // All pairs, so that the order of the checks counts too. Nobody has the id 999.
        let parties: [UInt32] = [101, 103, 105, 109, 112, 999]
        for debtor in parties {
            for other in parties { log(pay(debtor, other), pay(debtor, by: other)) }
        }
        log(pay(day: testDay.next), pay(day: testDay.before(1)))
        var blocked = pay(109)
        blocked.debtorAccount = 77
        var late = pay()
        late.acceptBy = 1
        let voided = pay()
        var unpayable = pay(109, amount: Limits.maximumAmount)
        unpayable.debtorAccount = 77
        log(unpayable)
        for account: UInt64 in [0, 77, 78] {
            var (incoming, outgoing) = (pay(102, 109), pay(109, 102))
            (incoming.creditorAccount, outgoing.debtorAccount) = (account, account)
            log(.refund(1, of: incoming, id: pay(109).id), .refund(1, of: outgoing, id: pay(102).id))
        }
        log(blocked, late, .queryOrVoid(voided.id), voided)
    }

    private func authorisations() {
        for reason in Outcome.allCases where Outcome.declineReasons.contains(reason) {
            let request = pay().withAuthorisation()
            log(request, request.rejecting(reason), request.accepting)
        }
        for side in [AuthorisingSide.debtor, .creditor] {
            let requests = (0..<6).map { _ in pay(110, 111).withAuthorisation(side) }
            log(requests[0].accepting, requests[0], requests[0].accepting)
            log(requests[1], requests[1].cancelling, requests[2], .queryOrVoid(requests[2].id))
            log(requests[2].cancelling)
            log(requests[3])
            cluster.wait(20_000_000)
            log(requests[3].expiring, requests[4])
            cluster.wait(Limits.offlineProbeInterval)
            log(requests[5], requests[5].accepting)
        }
        // It is still reserved in the checkpoints.
        log(pay().withAuthorisation(timeout: Limits.longestTimeout))
    }

    private func products() throws {
        let (paid, failed) = (pay(amount: 100), pay(amount: 0))
        log(paid, failed, .refund(60, of: paid, id: pay(102).id))
        // From here on, the earlier records are known only through facts.
        for shard in 1...cluster.shardCount { cluster.passHorizon(shard) }
        log(paid, .refund(41, of: paid, id: pay(102).id), .refund(40, of: paid, id: pay(102).id))
        log(.refund(5, of: pay(day: testDay.before(400)), id: pay(102).id))
        log(.note(failed.id, resumedBy: pay().id), .note(paid.id, resumedBy: pay().id))
        for subject in Notice.Subject.allCases {
            log(.notice(Notice(subject, to: paid.creditor, about: paid.id), id: pay(101).id))
            log(.notice(Notice(subject, to: paid.id.debtor, about: paid.id), id: pay(102).id))
        }
        let signing = Instruction.sign(
            pay().id, paying: 5, currency: 156, to: paid.creditor, maximumAmount: 500, validUntil: .none,
            timeout: .seconds(10))
        log(signing, signing.accepting, signing.accepting(agreement: 7))
        let source = Instruction.sourceLeg(
            pay().id, paying: 7_750, currency: 156, to: ParticipantID(108),
            for: ExchangeOrder(amount: 1_000, payee: ParticipantID(105), provider: ParticipantID(107)),
            timeout: .seconds(10))
        let destination = try #require(source.destinationLeg(in: 978))
        log(source, source.accepting, destination, destination.accepting)
    }

    private func bills() throws {
        var (first, forbidden) = (pay().withAuthorisation(), pay(by: 102))
        let token = BillToken(bill: .bill(of: first.creditor, day: testDay, sequence: 1), secret: 9)
        let registration = Instruction.registration(
            BillTerms(merchant: MerchantID(7), account: 3, amount: 5, currency: 156, lifetime: 60), token)
        let bill = try #require(Bill(registration, registeredAt: .zero, in: ClearingCalendar()))
        (first.bill, forbidden.bill) = (bill.id, bill.id)
        func claim(_ claim: Claim, _ position: Int) -> Instruction {
            .claim(claim, id: token.claimID(position), secret: token.secret)
        }
        let inquiry = Instruction.inquiry(about: first.id, for: bill, acceptBy: 1, from: ParticipantID(106))
        log(registration, claim(Claim(for: forbidden, hold: 9), 0), claim(Claim(for: first, hold: 9), 0))
        log(inquiry, first, inquiry, first.accepting, claim(.closing, 1))
    }
}
