import SuanpanClearingModel
import SuanpanClient
import SuanpanFaults
import SuanpanSupervisor
import SuanpanVerdicts
import SuanpanWorkspace

/// The run's part of the traps. The gateway chooses the requests that they hit.
extension ProgramRun {
    /// So many credits wait for a bank when it starts. They fill more than one page of events.
    static let backlog = 1_010
    /// How many seconds a late request is on its way at most.
    private static let lateTime = 20.0
    /// After so many seconds without a hit, the faults wait no longer. A payer must outlast a late response.
    private var idleTime: Double { traps.hasSeen(.payment) ? 40 : 20 }

    func tellGateway(_ traps: [Trap]) throws {
        let plan = TrapPlan(participant: record.participants[0], senders: setup?.traffic.senders ?? [], traps: traps)
        for id in record.participants { try workspace.gatewayFaults.traps(of: id).write(plan: plan) }
    }

    /// The references fall, so that a bank cannot tell a repeat by their order.
    func payBacklog() async throws {
        guard let setup else { return }
        let day = setup.firstDay
        let credits = try (1...Self.backlog).reversed().map { try setup.traffic.credit($0, on: day) }
        for part in try [credits] + setup.traffic.rarities(0, on: day) { try await setup.send(part) }
    }

    /// Reads the gateway's notes and does its tasks, until the program has ended.
    func followGateway() async throws {
        defer { awaitsTraps = false }
        let files = workspace.gatewayFaults.traps(of: record.participants[0])
        var offset = 0
        var isBank = false
        var isLastRound = false
        while !isLastRound {
            isLastRound = hasEnded
            let awaitsBooking = awaitsTraps && !isBank && traps.planned.contains(.crashInPage)
            try await Task.sleep(for: .milliseconds(awaitsBooking ? 5 : 50))
            for note in files.notes(TrapNote.self, after: &offset) { try await take(note, from: files) }
            if !isBank, setsTraps, traps.hits.contains(where: { $0.trap == .backlog }), hasBooked {
                isBank = true
                // Only the journal shows that a bank is in the middle of a page. A bank that writes it later is killed
                // when it polls again.
                if traps.planned.contains(.crashInPage) { _ = try await perform(.crashInPage, with: nil) }
            }
            let missed = setsTraps ? missedTraps(isBank: isBank || ledger?.hasAnswered == true) : []
            // This trap comes last, because a payer in the same program needs the change of the day for itself.
            if missed == [.sameReference] { try? await repeatReference() }
            let isOver = !awaitsTraps || hasEnded || areTrapsOver(missed: missed)
            while let late = latePayments.first, isOver && awaitsTraps || hasEnded || clock.now > late.due {
                latePayments.removeFirst()
                _ = try? await setup?.client.submit([late.record])
            }
            if isOver { awaitsTraps = false }
        }
    }

    /// From now on, the program meets no trap, so that it can finish its work.
    func endTraps() async throws {
        setsTraps = false
        try tellGateway([])
        // A program that has just been started again may not handle SIGTERM yet.
        try await waitUntil(for: .seconds(ProgramRecord.grace)) {
            hasEnded
                || crash == nil && traps.crashes.allSatisfy { time in traps.requests.contains { $0.end > time + 1 } }
        }
    }

    private func missedTraps(isBank: Bool) -> [Trap] {
        traps.planned.filter { traps.result(of: $0, isBank: isBank, approves: ledger?.hasApproved == true) == .missed }
    }

    private func areTrapsOver(missed: [Trap]) -> Bool {
        // A program shows its roles with its first requests.
        guard state == .active, clock.now > record.began + 2 else { return false }
        // A fault before its time-out would excuse an answer that the bank has not sent again.
        if traps.hits.contains(where: { $0.trap == .failedAnswers && clock.now < $0.time + ProgramRecord.responseTime })
        {
            return false
        }
        let lastHit = max(record.began, traps.hits.last?.time ?? 0)
        return missed.isEmpty || clock.now > min(record.began + trapTime, lastHit + idleTime)
    }

    /// Pays a credit that differs from one of the backlog only in its day.
    private func repeatReference() async throws {
        guard let setup, !hasEnded, let day = try await openNextDay(setup.client) else { return }
        let twin = try setup.traffic.credit(1, on: day)
        if case .decided(let decision) = try await setup.send([twin])[0], decision.outcome == .accepted {
            add(.init(.sameReference, payment: "\(twin.record.id)", time: clock.now))
        }
    }

    private func add(_ hit: TrapRecord.Hit) {
        if !traps.hits.contains(where: { $0.trap == hit.trap }) {
            settings.log("\(Int(hit.time)) s: trap: \(hit.trap.text)")
        }
        traps.hits.append(hit)
    }

    private func take(_ note: TrapNote, from files: TrapFiles) async throws {
        switch note {
        case .request(let request):
            traps.add(
                request.kind, status: request.status, begin: clock.seconds(at: request.begin),
                end: clock.seconds(at: request.end))
        case .hit(let trap, let payment, let time):
            add(TrapRecord.Hit(trap, payment: payment, time: clock.seconds(at: time)))
        case .task(let trap, let bytes, let number):
            let payment = bytes?.withUnsafeBytes { $0.loadUnaligned(as: Instruction.self) }
            // If a fault of the cluster is in the way, the gateway tries the trap again with the next request.
            try await files.end(task: number, isDone: (try? perform(trap, with: payment)) == true)
        }
    }

    /// Returns whether the trap is set.
    private func perform(_ trap: Trap, with payment: Instruction?) async throws -> Bool {
        guard let client = setup?.client, setsTraps, !hasEnded else { return false }
        guard let payment else {
            return try await trap.isCrash ? restartProgram(for: trap) : openNextDay(client) != nil
        }
        switch trap {
        case .lateRequest, .crashInRequest:
            latePayments.append((payment, clock.now + Self.lateTime))
            return true
        case .rejection, .lostRejection, .unknownThenRejected:
            // The operator suspends a party for a moment. That rejects a payment of any kind and any amount.
            let active = Self.bank(
                record.participants.contains(payment.creditor) ? payment.creditor : payment.id.instructing)
            var suspended = active
            suspended.status = .suspended
            let isSuspended = (try? await workspace.changeDirectory([.participant(suspended)])) != nil
            let isRejected = isSuspended ? await rejects(payment, client) : false
            // An interruption of the run must not leave the party suspended.
            _ = try await Task {
                try await waitUntil(for: .seconds(Run.timeout)) {
                    (try? await workspace.changeDirectory([.participant(active)])) != nil
                }
            }.value
            return isRejected
        default: return await rejects(payment, client)
        }
    }

    /// Submits a record, and returns whether its payment is rejected.
    private func rejects(_ record: Instruction, _ client: SuanpanClient) async -> Bool {
        guard case .decided(let decision) = try? await client.submit([record]).first?.result else { return false }
        return decision.isFinal && decision.outcome != .accepted
    }

    private func restartProgram(for trap: Trap) async throws -> Bool {
        if crashes.contains(trap) { return true }
        crash = trap
        program.crash()
        try await waitUntil(every: .milliseconds(5), for: .seconds(Run.timeout)) { crash == nil || hasEnded }
        return crashes.contains(trap)
    }

    /// `nil` = a shard has not opened it in time.
    private func openNextDay(_ client: SuanpanClient) async throws -> BusinessDay? {
        let day = client.topology.calendar.day(at: Clocks.wall()).next
        try await workspace.admin.changeCalendar { $0.openedThrough = day }
        for shard in client.clearingShards {
            guard try await waitUntil(for: .seconds(10), { try await client.testDay(of: shard) >= day }) else {
                return nil
            }
        }
        setup?.environment.variables["SUANPAN_DAY"] = day.compactText
        return day
    }
}
