import SuanpanClearingModel
import SuanpanLedger
import SuanpanRaft
import SuanpanWire

/// The path of a payment through the leader. The leader checks the payment in the receive buffer, copies it once into
/// the open entry, and replies when the entry is applied.
extension Payments {
    func submit(_ submit: Submit, bytes: Int, _ reply: ReplyAddress, _ connection: Connection) {
        guard let group = replicas.groups[submit.shard], let shard = group.clearing else {
            return replicas.refuse(
                reply, shard: submit.shard, replicas.groups.isClearing(submit.shard) ? .notLeader : .wrongShard)
        }
        guard let leader = leader(of: submit.shard) else { return replicas.refuseAsFollower(reply, group) }
        if let refusal = refusal(of: submit, requests: 1, bytes: bytes, connection, leader) {
            if refusal.code == .diskFull { RareEvent.diskFullRefused.happened() }
            if refusal.code != .shuttingDown, refusal.record == nil {
                shard.availability.countRefused(submit.count, now: now)
            }
            return replicas.refuse(
                reply, shard: submit.shard, refusal.code, record: refusal.record, message: refusal.message)
        }
        charge(submit, requests: 1, bytes: bytes, to: connection, shard)
        let request = PendingRequest(reply: reply, count: submit.count, bytes: bytes, account: connection.account)
        admit(request, submit.records, SortedRunSearch(shard), to: leader)
    }

    /// Takes requests of one record each, as if they had come one after the other. Usually all are admitted at once.
    ///
    /// - Parameter requests: the request id of each record.
    func submit(singles: Submit, requests: [UInt64], _ connection: Connection) {
        if singles.count > 1, admitTogether(singles, requests, connection) { return }
        for (slot, request) in requests.enumerated() {
            let record = singles.records.dropFirst(slot * Instruction.size).prefix(Instruction.size)
            submit(
                Submit(shard: singles.shard, records: UnsafeRawBufferPointer(rebasing: record)),
                bytes: Submit.singleFrameBytes, ReplyAddress(connection: connection.id, request: request), connection)
        }
    }

    /// Returns `false` and admits nothing if a request may be refused, wait for the disk, or need a new entry.
    private func admitTogether(_ singles: Submit, _ requests: [UInt64], _ connection: Connection) -> Bool {
        let bytes = singles.count * Submit.singleFrameBytes
        guard let leader = leader(of: singles.shard),
            leader.open.records + singles.count
                <= min(leader.sequence.recordRoom, context.configuration.entryRecords, Limits.maximumRecords),
            refusal(of: singles, requests: singles.count, bytes: bytes, connection, leader) == nil
        else { return false }
        var search = SortedRunSearch(leader.replica)
        let facts = facts(for: singles.records, &search, leader)
        guard !search.isUnreadable, !search.needsDisk else { return false }
        charge(singles, requests: singles.count, bytes: bytes, to: connection, leader.replica)
        let pending = requests.lazy.map { [id = connection.id, account = connection.account] in
            PendingRequest(
                reply: ReplyAddress(connection: id, request: $0), count: 1, bytes: Submit.singleFrameBytes,
                account: account)
        }
        add(pending, singles.records, facts, to: leader)
        return true
    }

    /// Why the leader does not take these records now; `nil` = it does. Changes nothing.
    ///
    /// - Parameters:
    ///   - requests: the number of requests in which the records came.
    ///   - bytes: the size of these requests.
    private func refusal(
        of submit: Submit, requests: Int, bytes: Int, _ connection: Connection, _ leader: ShardLeader
    ) -> Refusal? {
        let shard = leader.replica
        if phase != .running { return Refusal(.shuttingDown) }
        if replicas.isDiskFull {
            return Refusal(.diskFull, message: "the node's disk is full: free space or move the leader")
        }
        if let wrong = check(submit, connection.authority) {
            return Refusal(wrong.code, record: wrong.record, message: wrong.message)
        }
        if let refusal = replicas.dateRefusal(of: leader.group) { return refusal }
        if now >= shard.rules.paysUntil || leader.waitsAfterLoss, submit.debitsAnew {
            return Refusal(.unavailable, message: leader.lossBlockers.first?.why ?? "the shard waits for the directory")
        }
        if leader.waitsForLinks, !submit.onlyEndsPayments { return leader.fullLinksRefusal }
        let account = connection.account
        guard shard.queue.hasRoom(for: submit.count, of: account),
            connection.pendingRequests + requests <= Limits.connectionWindowRequests,
            connection.pendingBytes + bytes <= Limits.connectionWindowBytes, duplicateCheck.hasRoom(for: account),
            !shard.areRunsBehind && !isFlooded(leader, by: account) || submit.onlyEndsPayments
        else { return Refusal(.overloaded) }
        return nil
    }

    /// Counts requests towards the limits of their account and their connection.
    private func charge(_ submit: Submit, requests: Int, bytes: Int, to connection: Connection, _ shard: ClearingShard)
    {
        shard.queue.add(submit.count, to: connection.account)
        connection.pendingRequests += requests
        connection.pendingBytes += bytes
    }

    /// Whether full entries have waited long for the pipeline, and this account has its part in them. A sender that
    /// keeps to its limit (`Admission` in the client) never causes that. One that ignores it must not delay the others.
    private func isFlooded(_ leader: ShardLeader, by account: Account) -> Bool {
        guard leader.replica.queue[account] >= Limits.maximumRecords / 4, let oldest = leader.closed.first else {
            return false
        }
        return now - oldest.entry.closedAt > ShardLeader.longestWait
    }

    /// Looks the records up, and puts them into the open entry together with their facts. If that needs the disk, the
    /// request waits, and later requests pass it. Then it comes here again.
    private func admit(
        _ request: PendingRequest, _ records: UnsafeRawBufferPointer, _ search: SortedRunSearch, to leader: ShardLeader
    ) {
        var search = search
        let shard = search.shard
        guard leader.open.records + request.count <= leader.sequence.recordRoom else {
            return refuseQueued(
                request, of: shard, .notSupported,
                "shard \(shard.shard) has numbered the \(Ordinal.count) records that it can, and decides "
                    + "no more: continue in a new cluster with more shards; queries still work")
        }
        if !leader.open.hasRoom(records: request.count, atMost: context.configuration.entryRecords) {
            // Closing an entry stamps it with the time. A stamp from a wrong clock would make all later stamps wrong
            // too.
            guard shard.group.mayStamp(in: context) else { return refuseQueued(request, of: shard, .overloaded) }
            leader.addWaitingSections()
            leader.close()
        }
        let facts = facts(for: records, &search, leader)
        guard !search.isUnreadable else { return refuseUnreadable(request, Slab(copying: records), search) }
        guard !search.needsDisk else { return readPages(for: request, Slab(copying: records), search, leader) }
        add(CollectionOfOne(request), records, facts, to: leader)
    }

    /// The facts that records need in the open entry. They are complete unless `search` says otherwise afterwards.
    private func facts(for records: UnsafeRawBufferPointer, _ search: inout SortedRunSearch, _ leader: ShardLeader)
        -> [Fact]
    {
        let shard = search.shard
        if leader.open.records == 0 { leader.sequence.horizon = max(leader.sequence.horizon, shard.horizons.due) }
        if let earlier = search.horizon, earlier < leader.sequence.horizon { RareEvent.horizonPassedLookUp.happened() }
        let horizon = leader.sequence.horizon
        search.horizon = horizon
        return shard.ledger.facts(for: records, horizon: horizon) { search.find($0, $1, in: $2) }
    }

    private func add(
        _ requests: some Collection<PendingRequest>, _ records: UnsafeRawBufferPointer, _ facts: [Fact],
        to leader: ShardLeader
    ) {
        let count = records.count / Instruction.size
        leader.open.add(requests, records: records, facts: facts)
        leader.queuedRecords += count
        leader.isQuiet = false
        context.metrics.submittedRecords += UInt64(count)
        context.metrics.facts += UInt64(facts.count)
    }

    @inline(never)
    private func readPages(
        for request: PendingRequest, _ records: Slab, _ search: SortedRunSearch, _ leader: ShardLeader
    ) {
        let number = leader.awaitingPages.next
        leader.awaitingPages.next += 1
        leader.awaitingPages.requests[number] = request
        pageReads.read(search, for: request) { [unowned self, weak leader] search in
            // The end of the leadership has refused the request already.
            guard let leader, leader.awaitingPages.requests.removeValue(forKey: number) != nil else { return }
            guard !search.isUnreadable else { return refuseUnreadable(request, records, search) }
            guard leader.isReady, phase == .running, !replicas.isDiskFull else {
                return refuseQueued(request, of: search.shard, .notLeader)
            }
            withExtendedLifetime(records) { admit(request, records.bytes, search, to: leader) }
        }
    }

    /// If the run was given up, the refusal names a record that needs it. The client then sends the others again.
    @inline(never)
    private func refuseUnreadable(_ request: PendingRequest, _ records: Slab, _ search: SortedRunSearch) {
        defer { withExtendedLifetime(records) {} }
        RareEvent.runUnavailable.happened()
        let shard = search.shard
        func needsRun(_ slot: Int) -> Bool {
            let bytes = records.bytes.dropFirst(slot * Instruction.size).prefix(Instruction.size)
            let record = UnsafeRawBufferPointer(rebasing: bytes)
            return search.fails { _ = shard.ledger.facts(for: record, horizon: search.horizon ?? .zero, in: $0) }
        }
        if replicas.hasGivenUpPast(shard), let record = (0..<request.count).first(where: needsRun) {
            return refuseQueued(request, of: shard, .unavailableForGood, record: record)
        }
        refuseQueued(request, of: shard, .unavailable, "a run with older ids or refunds cannot be read on this replica")
    }

    /// Refuses a request that has its share of the limits, but is in no entry.
    private func refuseQueued(
        _ request: PendingRequest, of shard: ClearingShard, _ code: RefusalCode, _ message: String = "",
        record: Int? = nil
    ) {
        if code != .notLeader { shard.availability.countRefused(record == nil ? request.count : 1, now: now) }
        shard.dequeue(request)
        links.release(request)
        replicas.refuse(request.reply, shard: shard.shard, code, record: record, message: message)
    }

    /// Checks each record without looking at the ledger. If one record is wrong, the whole request is refused, and none
    /// of its records is decided.
    private func check(_ submit: Submit, _ authority: Authority) -> (code: RefusalCode, record: Int, message: String)? {
        let slots = context.configuration.topology.slots
        // Nearly all records pass this short form of the checks below, which needs no copy of them.
        @inline(__always)
        func isUsual(_ record: Instruction) -> Bool {
            guard slots.route(record.id) == submit.shard else { return false }
            if record.isPlainPayment { return authority.mayInstruct(record.id.instructing) }
            return record.isPlainApproval && record.authorisedBy == .debtor && authority.mayInstruct(record.id.debtor)
        }
        for slot in 0..<submit.count where !isUsual(submit[slot]) {
            let instruction = submit[slot]
            switch instruction.error {
            case .notSupported: return (.notSupported, slot, instruction.unsupportedPart)
            case .malformed: return (.malformed, slot, instruction.wrongPart)
            case nil where instruction.act == .expire:
                return (.notSupported, slot, "only the shard itself ends a payment whose authorisation has timed out")
            case nil: break
            }
            let sender = instruction.sender
            guard authority.mayInstruct(sender) || instruction.act == .cancel && authority.operatorName != nil else {
                return (
                    .unauthorised, slot,
                    "the certificate (\(authority.summary)) does not name participant \(sender), who "
                        + instruction.roleOfSender
                )
            }
            guard slots.route(instruction.id) == submit.shard else {
                return (.wrongShard, slot, "the id belongs to shard \(slots.route(instruction.id))")
            }
        }
        return nil
    }

    /// Replies to the requests of an entry that was just applied. Neighbours from one connection are served together.
    func reply(to requests: [PendingRequest], of entry: RaftEntry, by leader: ShardLeader) {
        let decisions = leader.replica.decisions
        var next = 0
        var slot = 0
        while next < requests.count {
            let first = (request: next, slot: slot)
            let request = requests[next]
            while next < requests.count, requests[next].reply.connection == request.reply.connection,
                request.reply.isNobody
                    || !(slot..<slot + requests[next].count).contains(where: { decisions[$0].awaitsCheck })
            {
                slot += requests[next].count
                next += 1
            }
            if next > first.request {
                send(decisions[first.slot..<slot], to: requests[first.request..<next], by: leader)
            } else {
                slot += request.count
                next += 1
                checkDuplicates(decisions[first.slot..<slot], of: request, in: entry, by: leader)
            }
        }
        guard !leader.voids.isEmpty else { return }
        for check in leader.continueVoids() { start(check) }
    }

    /// - Parameter requests: at least one, all from the same connection.
    private func send(
        _ decisions: ArraySlice<Decision>, to requests: ArraySlice<PendingRequest>, by leader: ShardLeader
    ) {
        guard let account = requests[requests.startIndex].account else {
            // The leader has written these records itself.
            context.distributions.count(decisions)
            return leader.isEndingReservations = false
        }
        leader.replica.queue.add(-decisions.count, to: account)
        links.release(requests)
        links.send(
            decisions, .submitReply, of: leader.shard, delay: leader.responseDelay.milliseconds,
            roundTrip: leader.group.quorumRoundTrip, to: requests)
    }

    private func checkDuplicates(
        _ decisions: ArraySlice<Decision>, of request: PendingRequest, in entry: RaftEntry, by leader: ShardLeader
    ) {
        let check = PendingCheck(request, shard: leader.replica, kind: .submit, decisions: Array(decisions))
        check.responseDelay = leader.responseDelay.milliseconds
        check.takeRecords(of: entry)
        if check.voided.isEmpty { start(check) } else { leader.voids.append(check) }
    }

    private func start(_ check: PendingCheck) {
        check.shard.dequeue(check.request)
        duplicateCheck.start(check)
    }
}

extension Decision {
    /// Whether the reply must wait for the duplicate check: the ledger knows the id already, or its day has closed.
    fileprivate var awaitsCheck: Bool {
        statusCode == SubmitStatus.needsDuplicateCheck.rawValue || outcomeCode == Outcome.dayClosed.rawValue
    }
}

extension Submit {
    /// Whether a record is a new payment or withdrawal.
    fileprivate var debitsAnew: Bool {
        (0..<count).contains { self[$0].act == .payment && self[$0].kind != .deposit && !self[$0].isPaidOut }
    }

    /// Whether all records are responses or cancellations, so that the request begins no work.
    fileprivate var onlyEndsPayments: Bool { (0..<count).allSatisfy { self[$0].act?.isEnd == true } }
}

extension Instruction {
    /// The participant that the certificate must name.
    fileprivate var sender: ParticipantID {
        switch act {
        case .accept, .reject: authoriser ?? .none
        case .cancel: id.debtor
        case .note where kind == .bill || claim == .closing: id.debtor
        case .note where kind == .claim: relatedID.instructing
        case .note where kind == .inquiry: creditor
        default: id.instructing
        }
    }

    fileprivate var roleOfSender: String {
        switch act {
        case .accept, .reject: "authorises this payment"
        case .cancel: "is the debtor"
        case .note where kind == .bill || claim == .closing: "is the acquirer"
        default: kind == .inquiry ? "inquires" : "instructs this payment"
        }
    }

    /// What this version does not support in the record, as a text for people.
    fileprivate var unsupportedPart: String {
        guard let kind else {
            return "there is no kind \(kindCode): payments have the kinds 1 to 5, 6 is a deposit, 7 a withdrawal, 8 a "
                + "refund, 9 a signing, 32 makes an id void, 33 is a note, 34 a claim, 35 an inquiry, 38 a bill, "
                + "42 a notice, and an authorisation response has the payment's kind + 64 (approval), "
                + "+ 96 (cancellation) or + 128 (decline)"
        }
        if id.isNote, kind != .note { return "only a note or a bill has the highest bit of the sequence" }
        return "the flags must be 0, 1 or 2, and this kind of record has no related id"
    }

    /// What is wrong in the record, as a text for people.
    fileprivate var wrongPart: String {
        if id.debtor == .none || id.instructing == .none && kind != .claim && kind != .bill {
            return "the id has no debtor or no instructing participant"
        }
        if let wrong = productFieldError { return wrong }
        switch act {
        case .payment where kind?.isCash == true:
            return "a deposit or withdrawal has no authorisation, no timeout, no acceptBy and no creditor"
        case .payment:
            return !needsAuthorisation
                ? "the payment needs no authorisation, so its timeout must be 0"
                : "the timeout must be 1 to \(Limits.longestTimeout), in units of 100 ms"
        case .note: return "a request to make an id void has only its id and its kind"
        case .cancel: return "only a payment that the creditor authorises is cancelled; a debtor declines"
        default:
            return !needsAuthorisation
                ? "the payment needs no authorisation, so it takes no response"
                : "\(timeoutOrReason) is no reason that a bank may give: see the outcomes "
                    + "\(Outcome.declineReasons.lowerBound.rawValue) to \(Outcome.declineReasons.upperBound.rawValue)"
        }
    }
}
