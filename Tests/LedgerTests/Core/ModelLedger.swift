import SuanpanClearingModel
import SuanpanLedger

/// The ledger once more, slow and plain: dictionaries, one rule after the other, no index, no dense tables. It keeps
/// every single payment, and adds them up again whenever it needs a sum.
/// It shares only value types with the code under test.
struct ModelLedger {
    /// What one payment, or one line of a credit batch, has changed for one participant.
    struct Posting {
        var window: UInt32
        /// Negative for a debit.
        var amount: Int128
        var payments: UInt64 = 1
    }
    struct Seen {
        var id: TransactionID
        var outcome: Outcome
        var ordinal: UInt64
    }
    struct Debtor: Hashable {
        var permission: Permission
        var debtor: ParticipantID
        var day: BusinessDay
    }
    struct Creditor: Hashable {
        var id: ParticipantID
        var window: UInt32
    }
    struct Sum: Equatable {
        var amount: UInt64
        var count: UInt64
    }

    let shard: ShardID
    let slots: SlotMap
    let fingerprint: Fingerprint
    /// How many payments may wait for authorisation.
    let room: Int
    let refundDays: Int
    var participants: [ParticipantID: Participant] = [:]
    /// The latest permission for each instructing participant and debtors.
    var permissions: [Permission] = []
    /// An account is in this list once at most.
    var blocks: [BlockRow] = []
    var openDays: [BusinessDay] = []
    var newestDay = BusinessDay(0)
    var seen: [BusinessDay: [UInt64: Seen]] = [:]
    var postings: [ParticipantID: [Posting]] = [:]
    var windows = WindowState.first
    var closedThrough: UInt32 = 0
    /// Up to which window the credits of each other shard are complete.
    var complete: [ShardID: UInt32]
    /// What the central bank has to collect, for closed windows.
    var dues: [ParticipantID: [Posting]] = [:]
    /// Deposits less withdrawals.
    var prefunded: [ParticipantID: Int128] = [:]
    var used: [Debtor: UInt64] = [:]
    /// Credits that left for other shards, over all time.
    var sent: [Creditor: Sum] = [:]
    var nextOrdinal: UInt64 = 0
    /// The payments that wait for authorisation, oldest first.
    var reservations: [Reservation] = []
    var parties: [ParticipantID: Party] = [:]
    /// Refunds that are accepted or reserved.
    var refunds: [Instruction] = []

    init(shard: ShardID, others: [ShardID], slots: SlotMap, fingerprint: Fingerprint, options: LedgerOptions) {
        self.shard = shard
        complete = Dictionary(uniqueKeysWithValues: others.map { ($0, 0) })
        self.slots = slots
        self.fingerprint = fingerprint
        room = options.reservations
        refundDays = options.products.refundDays
    }

    /// A participant, and those that it sponsors.
    func group(_ id: ParticipantID) -> [ParticipantID] { [id] + participants.keys.filter { $0.sponsor == id } }

    func available(_ id: ParticipantID) -> Int128 {
        let group = group(id)
        return Int128(participants[id]!.netDebitCap) + money(group, through: windows.open.rawValue)
            - group.reduce(0) { $0 + reserved($1) }
    }

    mutating func set(_ permission: Permission) {
        permissions.removeAll { $0.instructing == permission.instructing && $0.debtors == permission.debtors }
        permissions.append(permission)
    }

    mutating func set(_ row: BlockRow) {
        blocks.removeAll {
            $0.number == row.number
                || ($0.block.participant, $0.block.account) == (row.block.participant, row.block.account)
        }
        if row.block.scope != .lifted { blocks.append(row) }
    }

    private func isBlocked(_ record: Instruction) -> Bool {
        blocks.map(\.block).contains { block in
            let account = (block.participant, block.account)
            return block.scope != .receiving && account == (record.id.debtor, record.debtorAccount)
                || block.scope != .paying && account == (record.creditor, record.creditorAccount)
        }
    }

    mutating func open(_ day: BusinessDay) {
        guard day > newestDay, openDays.count < 3 else { return }
        openDays.append(day)
        newestDay = day
    }

    mutating func close(_ day: BusinessDay) {
        if !reservations.contains(where: { $0.record.id.day == day }) { openDays.removeAll { $0 == day } }
    }

    mutating func decide(_ record: Instruction, ledgerTime: WallTime) -> (
        outcome: Outcome, isNew: Bool, ordinal: UInt64
    ) {
        let ordinal = nextOrdinal
        nextOrdinal += 1
        let print = fingerprint(record.id)
        let isOpen = openDays.contains(record.id.day)
        let outcome: Outcome
        if isOpen, let before = seen[record.id.day]?[print] {
            let isWaiting = before.id == record.id && before.outcome == .reserved
            guard isWaiting, let ended = end(record, ordinal, ledgerTime) else {
                if before.outcome == .voided || before.outcome == .reserved { noteResponse(record, ordinal) }
                return (before.outcome, false, before.ordinal)
            }
            outcome = ended
        } else {
            outcome = judge(record, ordinal, ledgerTime)
        }
        if isOpen, outcome.isKept {
            seen[record.id.day, default: [:]][print] = Seen(id: record.id, outcome: outcome, ordinal: ordinal)
        }
        return (outcome, true, ordinal)
    }

    private func permission(for record: Instruction, debtor: Participant) -> Permission? {
        let given = permissions.filter { $0.instructing == record.id.instructing && $0.status != .withdrawn }
        let decisive =
            given.first { $0.debtors == .one(debtor.id) } ?? given.first { $0.debtors == .every(debtor.kind) }
        return decisive?.status == .active ? decisive : nil
    }

    /// A regulator only reads, and an indirect participant waits until its sponsor is known.
    func moves(_ one: Participant) -> Bool {
        one.kind != .regulator && (one.id.sponsor.map { participants[$0] != nil } ?? true)
    }

    /// Why a payment of known participants is not allowed now; `nil` = it is.
    func missingRight(of record: Instruction) -> Outcome? {
        func maySend(_ id: ParticipantID) -> Bool {
            participants[id].map { $0.status.maySend && !$0.isInDefault && moves($0) } ?? false
        }
        let (id, creditor) = (record.id, participants[record.creditor]!)
        if id.instructing != id.debtor {
            let kinds = permission(for: record, debtor: participants[id.debtor]!)?.kinds ?? []
            if !kinds.contains(InstructionKinds(record.kind!)) { return .noPermission }
        }
        if !maySend(id.debtor) || !maySend(id.debtor.direct) { return .debtorSuspended }
        if !(creditor.status.mayReceive && moves(creditor)) { return .creditorSuspended }
        return maySend(id.instructing) ? nil : .instructingSuspended
    }

    private mutating func judge(_ record: Instruction, _ ordinal: UInt64, _ time: WallTime) -> Outcome {
        if record.error != nil { return .unsupported }
        if slots.route(record.id) != shard { return .unsupported }
        if !openDays.contains(record.id.day) { return record.id.day <= newestDay ? .dayClosed : .dayNotOpen }
        if record.act?.isEnd == true { return .notReserved }
        if record.kind == .queryOrVoid { return .voided }
        if record.kind == .bill || record.claim == .closing { return .noted }
        if let claim = record.claim {
            let id = claim.payment
            let payment = Instruction(
                id: id, kind: InstructionKind(rawValue: claim.kindCode)!, amount: 1, currency: 0,
                creditor: record.id.debtor)
            let areKnown = [id.debtor, id.instructing, payment.creditor].allSatisfy { participants[$0] != nil }
            let isPayable = openDays.contains(id.day) && id.day.start(offsetMinutes: 480) <= time
            return areKnown && isPayable && missingRight(of: payment) == nil ? .noted : .notReserved
        }
        if record.kind == .inquiry { return .notReserved }
        if record.kind == .note {
            let failed = seen[record.id.day]?[fingerprint(record.id.payment)]?.outcome ?? .reserved
            return failed == .accepted || failed == .reserved ? .notFailed : .noted
        }
        if record.kind == .deposit || record.kind == .withdrawal { return judgeCash(record) }
        let midnight = record.id.day.start(offsetMinutes: 480).rawValue
        if record.acceptBy > 0, time.rawValue > midnight + UInt64(record.acceptBy) * 1_000 { return .acceptByPassed }
        let isDue = record.id.day < ClearingCalendar().openDays(at: time).lowerBound
        if isDue, record.authoriser != nil { return .acceptByPassed }
        if record.amount == 0, record.kind != .sign { return .amountZero }
        if record.amount > Limits.maximumAmount { return .amountOverLimit }
        guard let debtor = participants[record.id.debtor] else { return .debtorUnknown }
        guard let creditor = participants[record.creditor] else { return .creditorUnknown }
        guard let instructing = participants[record.id.instructing] else { return .instructingUnknown }
        if let refusal = missingRight(of: record) { return refusal }
        if debtor.id == creditor.id { return .sameParticipant }
        if debtor.currency != record.currency || creditor.currency != record.currency { return .currencyNotAccepted }
        if record.kind != .refund || record.isUnverifiedRefund {
            if isBlocked(record) { return .blockedByAuthority }
            for block in blocks.map(\.block) {
                let hidesPayer = block.participant == debtor.id && record.debtorAccount == 0
                let hidesPayee =
                    block.participant == creditor.id && record.creditorAccount == 0 && record.kind == .refund
                if hidesPayer && block.scope.stopsPaying || hidesPayee && block.scope.stopsReceiving {
                    return .accountMissing
                }
            }
        }
        var capKey: Debtor?
        let permission = instructing.id == debtor.id ? nil : permission(for: record, debtor: debtor)
        if let permission {
            if record.amount > permission.maximumAmount { return .permissionLimitExceeded }
            let isRaised = permission.debtors == .one(debtor.id) && permission.dailyCap > 0
            let floorLimit = debtor.hasStandIn && !isRaised ? 0 : permission.floorLimit
            if record.amount > floorLimit, record.authoriser != debtor.id { return .authorisationRequired }
            if permission.dailyCap > 0 {
                // Sums belong to the pair of instructing participant and debtors, not to one version of the permission.
                var identity = Permission(
                    instructing: permission.instructing, debtors: permission.debtors, maximumAmount: 0)
                identity.kinds = []
                let key = Debtor(permission: identity, debtor: debtor.id, day: record.id.day)
                if used[key, default: 0] + record.amount > permission.dailyCap { return .permissionLimitExceeded }
                capKey = key
            }
        }
        if available(debtor.id) < Int128(record.amount) { return .insufficientFunds }
        if let sponsor = debtor.id.sponsor, available(sponsor) < Int128(record.amount) { return .insufficientFunds }
        if record.kind == .refund, let refusal = refusal(of: record) { return refusal }
        if record.acceptBy > 0, let party = record.authoriser.flatMap({ participants[$0] }),
            midnight + UInt64(record.acceptBy) * 1_000 < time.rawValue + UInt64(party.responseTimeout) * 100_000
        {
            return .acceptByPassed
        }
        if record.authoriser != nil, let permission {
            let held = reservations.map(\.record).filter {
                $0.id.debtor == debtor.id && $0.id.instructing == instructing.id
            }
            if held.reduce(record.amount, { $0 + $1.amount }) > permission.reservedCap {
                return .permissionLimitExceeded
            }
        }
        if let party = record.authoriser, isOffline(party, instructing.id, time) {
            return party == debtor.id ? .debtorOffline : .creditorOffline
        }
        if record.kind == .refund { refunds.append(record) }
        if let capKey { used[capKey, default: 0] += record.amount }
        if record.authoriser == nil {
            pay(record)
            return .accepted
        }
        reserve(Reservation(record: record, ordinal: ordinal, deadline: deadline(of: record, time), cap: capKey), time)
        return .reserved
    }

    /// Books a debit and a credit in the open window. A signing may have no first payment.
    mutating func pay(_ record: Instruction) {
        if record.amount == 0 { return }
        let (window, amount) = (windows.open.rawValue, Int128(record.amount))
        postings[record.id.debtor, default: []].append(Posting(window: window, amount: -amount))
        let key = Creditor(id: record.creditor, window: window)
        if slots.home(of: record.creditor) == shard {
            postings[record.creditor, default: []].append(Posting(window: window, amount: amount))
        } else {
            sent[key, default: Sum(amount: 0, count: 0)].amount += record.amount
            sent[key]!.count += 1
        }
    }
}
