import SuanpanClearingModel
import SuanpanLedger
import SuanpanTestKit
import SuanpanWire

/// What a random world is made of.
extension RandomWorld {
    mutating func randomParticipant(_ number: UInt32) -> Participant {
        let id = Self.id(number)
        let before = model.participants[id]
        let kinds: [ParticipantKind] = [
            .bank, .bank, .bank, .paymentInstitution, .acquirer, .settlementAgent, .regulator,
        ]
        return Participant(
            id: id, kind: before?.kind ?? (id.sponsor == nil ? random.pick(kinds) : .indirect),
            status: random.chance(75) ? .active : random.pick(ParticipantStatus.allCases),
            currency: before?.currency ?? (random.chance(90) ? 156 : 840),
            netDebitCap: random.below(random.chance(40) ? 6_000_000 : 60_000),
            responseTimeout: UInt16(random.below(30)),
            isInDefault: random.chance(5), hasStandIn: accounts.chance(15))
    }

    mutating func randomPermission() -> Permission {
        let kinds: [ParticipantKind] = [.bank, .paymentInstitution, .indirect, .acquirer]
        return Permission(
            instructing: ParticipantID(UInt32(1 + random.below(8))),
            debtors: random.chance(60) ? .every(random.pick(kinds)) : .one(Self.id(UInt32(1 + random.below(40)))),
            kinds: random.chance(70) ? .payments : InstructionKinds(random.pick(InstructionKind.allCases)),
            maximumAmount: 1 + random.below(4_000), floorLimit: random.chance(50) ? nil : random.below(1_000),
            dailyCap: random.chance(30) ? 1 + random.below(20_000) : 0,
            reservedCap: random.chance(30) ? random.below(3_000) : nil,
            status: random.chance(80) ? .active : random.pick(PermissionStatus.allCases))
    }

    mutating func randomBlockRow() -> BlockRow {
        let scope = accounts.pick(AccountBlock.Scope.allCases)
        let block = block(Self.id(UInt32(1 + accounts.below(35))).rawValue, 1 + accounts.below(2), scope)
        return BlockRow(number: Int(accounts.below(12)), block: scope == .lifted ? .blank : block)
    }

    mutating func randomRecord() -> Instruction {
        if random.chance(10), let end = randomEnd() { return end }
        if random.chance(5) { return randomCash() }
        if random.chance(10) { return randomRefund() }
        if random.chance(5), let note = randomNote() { return note }
        let isAuthorised = random.chance(40)
        let other = BusinessDay(testDay.rawValue - 1 + UInt16(random.below(8)))
        let day = model.openDays.isEmpty || random.chance(5) ? other : random.pick(model.openDays)
        // There are few authorisers, so that some of them are offline.
        let debtor = UInt32(1 + random.below(isAuthorised ? 11 : 45))
        let sequence = random.below(isAuthorised ? 3_000 : 30)
        let id = TransactionID(
            debtor: Self.id(debtor),
            instructing: Self.id(random.chance(50) ? debtor : UInt32(random.chance(97) ? 1 + random.below(10) : 50)),
            day: day, sequence: sequence)
        if random.chance(3) { return .queryOrVoid(id) }
        var record = Instruction(
            id: id, kind: random.pick(InstructionKind.allCases.filter(\.isPlain)), amount: 1 + random.below(3_000),
            currency: random.chance(97) ? 156 : 840, creditor: Self.id(UInt32(1 + random.below(isAuthorised ? 11 : 43)))
        )
        if random.chance(2) { record.amount = 0 }
        if random.chance(2) { record.amount = Limits.maximumAmount + random.below(2) }
        if random.chance(10) { record.acceptBy = UInt32(random.below(86_400_000)) }
        if isAuthorised {
            let timeout = 1 + random.below(random.chance(70) ? 30 : UInt64(Limits.longestTimeout))
            record = record.withAuthorisation(random.below(2) == 0 ? .debtor : .creditor, timeout: UInt16(timeout))
            if random.chance(20) { sign(&record) }
        }
        if random.chance(2) { record.authorisedBy = AuthorisingSide(rawValue: UInt8(random.below(4))) }
        // A leader logs no `queryOrVoid` with a body, and no rejection without a reason.
        let strange = UInt8(random.below(256))
        if random.chance(1), strange != InstructionKind.queryOrVoid.rawValue { record.kindCode = strange }
        if random.chance(1) { record.timeoutOrReason = 5 }
        if random.chance(1) { record.id.instructing = .none }
        record.reference = random.below(2)
        return record.between(accounts.below(3), accounts.below(3))
    }

    /// A deposit or a withdrawal, nearly always of a settlement agent.
    private mutating func randomCash() -> Instruction {
        let agents = model.participants.values.filter { $0.kind == .settlementAgent }.map(\.id).sorted()
        let agent = agents.isEmpty || random.chance(5) ? Self.id(UInt32(1 + random.below(50))) : random.pick(agents)
        let id = TransactionID(
            debtor: Self.id(UInt32(1 + random.below(45))), instructing: agent,
            day: random.pick(model.openDays + [testDay]), sequence: 10_000 + random.below(300))
        var record = Instruction(
            id: id, kind: random.chance(40) ? .deposit : .withdrawal, amount: 1 + random.below(5_000),
            currency: random.chance(97) ? 156 : 840, creditor: .none)
        if random.chance(2) { record.amount = random.chance(50) ? 0 : Limits.maximumAmount + 1 }
        if random.chance(2) { record.creditor = ParticipantID(1) }
        return record
    }

    /// A refund of one of a few payments. The shard does not know whether somebody has made them.
    private mutating func randomRefund() -> Instruction {
        let newest = model.newestDay
        let day = random.chance(5) ? newest.before(9) : random.chance(20) ? newest.before(1) : newest
        let payer = Self.id(UInt32(1 + random.below(3)))
        let original = Instruction(
            id: TransactionID(debtor: payer, instructing: payer, day: day, sequence: 1), kind: .payout,
            amount: random.chance(95) ? 4_000 : 3_000, currency: 156, creditor: .none)
        let debtor = Self.id(UInt32(5 + random.below(8)))
        let id = TransactionID(
            debtor: debtor, instructing: debtor, day: random.pick(model.openDays + [testDay]),
            sequence: 20_000 + random.below(3_000))
        var refund = Instruction.refund(1 + random.below(4_500), of: original, id: id)
            .between(accounts.below(3), accounts.below(3))
        refund.isUnverifiedRefund = accounts.chance(30)
        return random.chance(30)
            ? refund.withAuthorisation(random.below(2) == 0 ? .debtor : .creditor, timeout: 20) : refund
    }

    /// Makes a signing of a payment. Only some name the debtor's bank as authoriser, as they must.
    private mutating func sign(_ record: inout Instruction) {
        record.makeSigning(maximumAmount: random.next(), validUntil: BusinessDay(UInt16(random.below(65_536))))
        if random.chance(50) { record.amount = 0 }
    }

    /// A note about a payment, which may have failed or not. Some payments get several notes.
    private mutating func randomNote() -> Instruction? {
        guard !decided.isEmpty else { return nil }
        let known = decided.suffix(40)
        let (failed, successor) = (random.pick(Array(known)), random.pick(Array(known)))
        return .note(random.chance(95) ? failed : successor, resumedBy: successor)
    }

    private static let reasons = Outcome.allCases.filter { Outcome.declineReasons.contains($0) }

    /// A record that may end a payment which waits, or which has waited. Some records differ from the payment, and some
    /// are for payments that nobody has sent.
    private mutating func randomEnd() -> Instruction? {
        let waiting = model.reservations.map(\.record)
        let known = waiting.isEmpty || random.chance(25) ? Array(requests.suffix(20)) : waiting
        guard !known.isEmpty else { return nil }
        var request = random.pick(known)
        if random.chance(8) { request.amount += 1 }
        if random.chance(8) { request.id.dayAndSequence ^= 1 << 40 }
        switch random.below(100) {
        case 0..<35: return request.kind == .sign ? request.accepting(agreement: random.below(4)) : request.accepting
        case 35..<80: return request.rejecting(random.pick(Self.reasons))
        case 88..<92: return request.cancelling
        case 80..<88: return .queryOrVoid(request.id)
        default: return request.expiring
        }
    }
}
