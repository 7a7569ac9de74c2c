import SuanpanClearingModel
import SuanpanLedger
import SuanpanLogStore
import SuanpanRaft
import SuanpanWire

/// A request that contains ids which the ledger already knows. The reply waits until the original records are read and
/// compared.
final class PendingCheck {
    enum Kind { case submit, query, fetch }

    /// The request counts towards its connection's limits until it has its reply.
    let request: PendingRequest
    let shard: ClearingShard
    let kind: Kind
    var decisions: [Decision]
    /// The shard's `ResponseDelay` in milliseconds, for the reply to a submit.
    var responseDelay: UInt16 = 0
    /// Called before the reply or the refusal is sent.
    var ended: () -> Void = {}
    /// What a fetch returns besides its decision.
    private(set) var fetched: Instruction?
    /// Whether a fetch comes from somebody whom the id does not name, and whether it reads the record of another id.
    var isOfStranger = false
    private(set) var isDecoy = false
    /// The secret of a bill that a fetch has come with.
    var secret: UInt64?
    /// The records whose ids must still be looked up, with their positions in `decisions`.
    var unlocated: [(position: Int, record: Instruction)] = []
    /// The submitted records that are not compared yet, with their positions in `decisions`. For a query or a fetch,
    /// records that contain only the id.
    var open: ArraySlice<(position: Int, record: Instruction)> = []
    /// The ids of reserved payments that the request voids. The check begins when these payments have ended.
    private(set) var voided: [TransactionID] = []
    /// The ordinals of the originals of `open`.
    private(set) var ordinals: ArraySlice<Ordinal> = []
    /// Whether the present read of the log counts towards `Limits.originalReads`.
    var countsAsRead = false
    /// Whether a read has failed that this request shared with another one.
    var hasFailedRead = false
    /// Number of repeated payments in a submit.
    private(set) var repeats = 0
    /// The entry that has the submitted records.
    private var entry = LogIndex.zero
    /// The positions of the records that came after their business day had closed.
    private var late: Set<Int> = []

    init(_ request: PendingRequest, shard: ClearingShard, kind: Kind, decisions: [Decision] = []) {
        self.request = request
        self.shard = shard
        self.kind = kind
        self.decisions = decisions
        shard.searches += 1
    }

    deinit { shard.searches -= 1 }

    /// Takes the submitted records from their entry, which was just applied.
    func takeRecords(of entry: RaftEntry) {
        self.entry = entry.index
        for (position, decision) in decisions.enumerated() {
            guard decision.status == .needsDuplicateCheck || decision.outcome == .dayClosed else { continue }
            let offset = EntryHeader.recordOffset(Int(decision.slot))
            let record = entry.payload.bytes.loadUnaligned(fromByteOffset: offset, as: Instruction.self)
            if decision.outcome == .dayClosed, decision.status == .decided {
                late.insert(position)
                // After a business day has closed, apply returns `dayClosed` for every id of that day. But the payment
                // may have been accepted while the day was open. Then the sender must get the first result. Otherwise
                // the sender may pay a second time, under another id.
                unlocated.append((position, record))
            } else if decision.outcome == .reserved, record.kind == .queryOrVoid {
                voided.append(record.id)
                unlocated.append((position, record))
            } else {
                open.append((position, record))
            }
        }
        repeats = open.count + unlocated.count
    }

    /// Looks the ids up. Unless the search needs the disk or fails, `open` is complete afterwards, and in the order of
    /// the log. So originals of the same entry are neighbours.
    func locate(_ search: inout SortedRunSearch) {
        let ledger = shard.ledger
        let hits = unlocated.map { ledger.lookup($0.record.id, isBlind: isOfStranger) { search.find($0, $1, in: $2) } }
        guard !search.needsDisk, !search.isUnreadable else { return }
        for ((position, record), hit) in zip(unlocated, hits) {
            if let hit {
                decisions[position].outcomeCode = hit.outcome.rawValue
                decisions[position].statusCode = SubmitStatus.needsDuplicateCheck.rawValue
            } else if ledger.isExpired(record.id.day) {
                decisions[position].statusCode = SubmitStatus.expired.rawValue
            }
            // A stranger must not learn whether an id exists: not from the time or order of replies, and not from a
            // refusal because a record is unreadable. So for an unknown id it waits for the read of another record.
            guard let ordinal = hit?.ordinal ?? (isOfStranger ? ledger.decoy(for: record.id) : nil) else { continue }
            isDecoy = hit == nil
            decisions[position].index = ordinal.rawValue
            open.append((position, record))
        }
        unlocated = []
        open.sort { decisions[$0.position].index < decisions[$1.position].index }
        ordinals = open.map { Ordinal(decisions[$0.position].index) }[...]
    }

    /// The submitted records of closed days whose sorted runs were given up end as `expired`. Their request is logged,
    /// so a refusal would leave its other records in doubt. Returns whether there were any.
    func expire(unreadableIn search: SortedRunSearch) -> Bool {
        guard kind == .submit else { return false }
        let lost = unlocated.filter { one in search.fails { _ = shard.ledger.lookup(one.record.id, in: $0) } }
        let positions = Set(lost.map(\.position))
        for (position, _) in lost { decisions[position].statusCode = SubmitStatus.expired.rawValue }
        unlocated.removeAll { positions.contains($0.position) }
        return !lost.isEmpty
    }

    /// Completes the decision of the first open record, whose original was given up. It keeps the outcome that the
    /// index has, and gets no position. Returns `false` if the request wants the original itself.
    ///
    /// Only the original could show that a sender whom the id does not name may learn the outcome, that a bill or claim
    /// is the sender's own, or that a payment is the one that an inquiry asks about. Those end as `expired`.
    func resolveFromIndex(for sender: Authority?) -> Bool {
        guard kind != .fetch, let (slot, record) = open.popFirst(), ordinals.popFirst() != nil else { return false }
        let maySee = sender?.maySee(record.id) == true && record.id.instructing != .none && record.kind != .inquiry
        let outcome = maySee ? decisions[slot].outcome : nil
        decisions[slot] = Decision(
            outcome: outcome ?? .unsupported, status: !maySee ? .expired : kind == .submit ? .duplicate : .decided,
            slot: 0, window: .zero, index: .zero, shard: shard.shard, ledgerTime: .zero)
        return true
    }

    /// Completes the decision of the first open record with the data of its original.
    ///
    /// Anybody can send an authorisation response with any id, and name itself as the creditor. And anybody can
    /// fetch. So a sender that is no party of the original gets what it would get for an unknown id.
    func resolve(_ status: SubmitStatus, _ original: StoredRecord, for sender: Authority?) {
        guard let (slot, record) = open.popFirst(), ordinals.popFirst() != nil else { return }
        var decision = decisions[slot]
        let storedSecret = original.instruction.billSecret
        let hasToken = storedSecret != 0 && storedSecret == secret ?? record.billSecret
        let maySee = hasToken || sender?.mayLearn(of: original.instruction, by: record) == true
        // A decoy may have the requested id by chance, if it is a record that decided nothing.
        if status == .chooseAnotherSequence || isDecoy || kind == .fetch && !maySee {
            // The requested id was never decided, because the record has another one. Or it must look like that.
            decision.statusCode = (kind == .submit ? status : .notFound).rawValue
            decision.outcomeCode = Outcome.unsupported.rawValue
            decision.index = entry.rawValue
        } else if maySee {
            decision.statusCode = (kind == .submit ? status : .decided).rawValue
            decision.index = original.index.rawValue
            decision.slot = UInt16(original.slot)
            decision.ledgerTime = original.ledgerTime
            decision.window = original.window
            let line = PaymentNotification(decision, original.instruction)
            if kind == .fetch, hasToken || sender?.mayRead(line) == true { fetched = line.payment }
        } else {
            RareEvent.thirdPartyResponse.happened()
            let outcome = late.contains(slot) ? Outcome.dayClosed : .notReserved
            decision.statusCode = SubmitStatus.decided.rawValue
            decision.outcomeCode = outcome.rawValue
            decision.index = entry.rawValue
        }
        decisions[slot] = decision
    }
}

extension Authority {
    /// Whether the sender of a record learns the outcome of the stored record with its id.
    ///
    /// An inquiry goes by what it names, even for a party: another payment under the claimed id does not pay the bill.
    /// A `queryOrVoid` names no bill. Every inquiry learns of it, or else a till would wait at a claim that the wallet
    /// has passed.
    fileprivate func mayLearn(of stored: Instruction, by record: Instruction) -> Bool {
        record.kind == .inquiry ? stored.kind == .queryOrVoid || record.asksAbout(stored) : maySee(stored)
    }

    /// Whether a party gets the record too. A payment that never reached the creditor must not show it the payer's
    /// account.
    fileprivate func mayRead(_ line: PaymentNotification) -> Bool {
        maySee(line.payment.id) || line.isShownToCreditor
    }
}
