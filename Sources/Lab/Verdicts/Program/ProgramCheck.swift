import SuanpanClearingModel
import SuanpanFaults
import SuanpanText

/// Compares what a user's program has believed with the ledger. It is a pure function of the record and the faults.
package struct ProgramCheck {
    private typealias Payment = ProgramRecord.Payment

    /// The exit code of a process that has no handler for SIGTERM.
    private static let terminated: Int32 = 143

    /// A sentence for each case of a mistake. A mistake that was not looked for has no entry.
    package private(set) var cases: [ProgramMistake: [String]] = [:]
    private let program: ProgramRecord
    private let faults: [RunRecord.Fault]
    private let journal: ProgramJournal
    private let ledger: [String: Payment]

    package init(_ program: ProgramRecord, faults: [RunRecord.Fault]) {
        self.program = program
        self.faults = faults.filter { $0.failure == nil }
        journal = ProgramJournal(program.journal, senders: program.participants)
        ledger = Dictionary(program.payments.map { ($0.id, $0) }) { $1 }
        cases[.exit] = badExit.map { [$0] } ?? []
        if hasJournal { cases[.wrongLine] = journal.errors }
        guard program.isComplete else { return }
        let silence = "the ledger has no payment and no response of participant \(program.participants[0])"
        cases[.nothingSent] = sent.isEmpty && banks.isEmpty ? [silence] : []
        // A line that cannot be read would show as a mistake that the program has not made.
        guard hasJournal, journal.errors.isEmpty else { return }
        if !sent.isEmpty || !journal.attempts.isEmpty { checkOrders() }
        if !banks.isEmpty || !journal.bookings.isEmpty { checkBookings() }
        if !journal.amounts.isEmpty { cases[.wrongAmount] = wrongAmounts }
        if isAuthoriser { cases[.noResponse] = unanswered }
    }

    var hasJournal: Bool { !journal.isEmpty }

    /// Whether the program acts as the bank of its own participant, and so must respond to its requests.
    package var isAuthoriser: Bool { banks.contains(program.participants[0]) }

    /// Whether it is a payer of which no payment was accepted. Such a payer had no chance to pay twice.
    var isUntested: Bool { banks.isEmpty && !sent.isEmpty && !sent.contains(where: \.isAccepted) }

    /// Empty if the scenario has no traps.
    package var traps: [(trap: Trap, result: TrapRecord.Result)] {
        let record = program.traps
        guard !record.planned.isEmpty else { return [] }
        let isBank = isAuthoriser
        let approves = program.payments.contains { $0.isApproved && $0.creditor == program.participants[0] }
        return Trap.allCases.map { ($0, record.result(of: $0, isBank: isBank, approves: approves)) }
    }

    /// When the last payment was decided that the program has sent, answered or booked.
    var lastActivity: Double {
        let received = program.payments.filter { $0.isAnswered || journal.bookings[$0.id] != nil }
        return (sent + received).map(\.time).max() ?? 0
    }

    /// What the program has done, in numbers.
    var summary: String {
        let counts = [
            Set(journal.attempts.map(\.order)).count.counted("order"),
            "\(sent.count(where: \.isPaid).grouped) of \(sent.count.counted("payment")) accepted",
            "\(journal.bookings.count.counted("credit")) booked",
            "\(program.payments.count(where: \.isAnswered).counted("authorisation")) answered",
        ]
        return counts.joined(separator: ", ")
    }

    /// Which amounts the verdict leaves out; `nil` = the journal has one for each payment in it that was made.
    var uncomparedAmounts: String? {
        let paid = Set(journal.attempts.map(\.ledgerID) + journal.bookings.keys).filter { ledger[$0]?.isPaid == true }
        let count = paid.subtracting(journal.amounts.map(\.ledgerID)).count
        guard count > 0, journal.errors.isEmpty else { return nil }
        let which = count == paid.count ? "" : " for \(count.grouped) of \(paid.count.counted("payment"))"
        return "amounts were not compared\(which): add 'amount' or 'amountDecimal' to the journal's lines"
    }

    private var hits: [TrapRecord.Hit] { program.traps.hits }
    private var sent: [Payment] { program.payments.filter { program.participants.contains($0.instructing) } }

    /// The participants for which the program has booked or authorised anything. A mere payer has none.
    private var banks: Set<ParticipantID> {
        let booked = Set(journal.bookings.keys.compactMap { ledger[$0]?.creditor }).intersection(program.participants)
        return program.payments.contains(where: \.isAnswered) ? booked.union([program.participants[0]]) : booked
    }

    private var badExit: String? {
        if program.wasKilled { return "the program still ran \(Int(ProgramRecord.grace)) s after SIGTERM" }
        if program.exitCode == 0 || program.exitCode == Self.terminated && program.dueUntil != nil { return nil }
        let hit = hits.last { $0.time > program.ended - 3 }
        let when = moment(program.ended, faults(at: program.ended), hit)
        return "the program exited with code \(program.exitCode) \(when)"
    }

    /// One case for each payment that was made with another amount than a line has.
    private var wrongAmounts: [String] {
        var named: Set<String> = []
        return journal.amounts.compactMap { stated in
            // An order may have been refused because its id has paid another one.
            if let attempt = stated.attempt, journal.attempts[attempt].lines[.failed] != nil { return nil }
            guard let payment = ledger[stated.ledgerID], payment.isPaid, !payment.wasLost,
                stated.units != payment.amount, named.insert(payment.id).inserted
            else { return nil }
            let paid = Money(payment.amount, currency: Population.currency)
            let order = stated.attempt.map { " for order '\(journal.attempts[$0].order)'" } ?? ""
            return "line \(stated.line) has \(Money(stated.units, currency: Population.currency))\(order), but "
                + "\(payment.id) has paid \(paid)"
        }
    }

    // MARK: - A payer

    private mutating func checkOrders() {
        for mistake in [ProgramMistake.paidTwice, .changedDate, .believedFailed, .believedPaid, .unknownToProgram] {
            cases[mistake] = []
        }
        let attempts = journal.attempts.filter { ledger[$0.ledgerID]?.wasLost != true }
        let paidByOrder = Dictionary(grouping: attempts.filter { ledger[$0.ledgerID]?.isPaid == true }, by: \.order)
        let byOrder = Dictionary(grouping: attempts, by: \.order)
        let believers = Dictionary(grouping: attempts.filter { $0.lines[.paid] != nil }, by: \.ledgerID)
        for attempt in attempts {
            let name = "order '\(attempt.order)'"
            guard let payment = ledger[attempt.ledgerID], payment.isAccepted else {
                guard let line = attempt.lines[.paid] else { continue }
                note(.believedPaid, "line \(line) has \(name) as paid, but \(attempt.id) \(fate(of: attempt.ledgerID))")
                continue
            }
            if let all = paidByOrder[attempt.order], all.count > 1 {
                guard all[0].id == attempt.id else { continue }
                note(
                    .paidTwice,
                    "\(name) was paid \(all.count) times: as \(attempt.id) \(moment(of: payment)), and again as "
                        + "\(all[1].id) (lines \(attempt.firstLine) and \(all[1].firstLine))")
            } else if let later = byOrder[attempt.order]?.first(where: { $0.repeatsWithAnotherDate(attempt) }) {
                note(
                    .changedDate,
                    "\(name) was paid as \(attempt.id) \(moment(of: payment)), and line \(later.firstLine) has it "
                        + "as \(later.id)")
            } else if let line = attempt.lines[.failed] {
                // The id may belong to another order, and this one was refused for that.
                guard believers[payment.id]?.contains(where: { $0.order != attempt.order }) != true else { continue }
                note(.believedFailed, "line \(line) has \(name) as failed, but \(attempt.id) \(fate(of: payment.id))")
            } else if let line = attempt.lines[.paid] {
                guard let first = believers[payment.id]?.first, first.order != attempt.order else { continue }
                note(.believedPaid, "line \(line) has \(name) as paid, but \(attempt.id) paid order '\(first.order)'")
            } else {
                note(
                    .unknownToProgram,
                    "\(name) of line \(attempt.firstLine) has no outcome, but \(attempt.id) \(fate(of: payment.id))")
            }
        }
        let known = Set(journal.attempts.map(\.ledgerID))
        for payment in sent where payment.isPaid && !payment.wasLost && !known.contains(payment.id) {
            note(.unknownToProgram, "no line has the payment \(payment.id), which \(fate(of: payment.id))")
        }
    }

    // MARK: - A bank

    private mutating func checkBookings() {
        for mistake in [ProgramMistake.bookedTwice, .neverBooked, .neverCredited] { cases[mistake] = [] }
        for (id, lines) in journal.bookings.sorted(by: { $0.value[0] < $1.value[0] }) where ledger[id]?.wasLost != true
        {
            guard let payment = ledger[id], payment.isPaid else {
                note(.neverCredited, "line \(lines[0]) books \(id), which \(fate(of: id))")
                continue
            }
            if !program.participants.contains(payment.creditor) {
                let kind = TransactionID(id)?.debtor == program.participants[0] ? "is a debit, and " : ""
                note(
                    .neverCredited, "line \(lines[0]) books \(id), which \(kind)credits participant \(payment.creditor)"
                )
            } else if lines.count > 1 {
                let when = moment(of: payment, asEvent: true)
                note(.bookedTwice, "lines \(lines[0]) and \(lines[1]) both book \(id), credited once \(when)")
            }
        }
        let banks = banks
        // A program that has ended by itself owes only the credits that it has clearly passed over.
        let newest = journal.bookings.keys.compactMap { ledger[$0]?.time }.max() ?? 0
        let due = program.dueUntil ?? newest - ProgramRecord.responseTime
        let bySequence = Dictionary(grouping: journal.bookings.keys.sorted()) { TransactionID($0)?.sequence }
        for payment in program.payments where payment.isPaid && !payment.wasLost && payment.time < due {
            guard banks.contains(payment.creditor), journal.bookings[payment.id] == nil else { continue }
            let name =
                "\(payment.isRefund ? "the refund " : "")\(payment.id)"
                + (payment.hasMessage ? "" : ", which has no names or accounts")
            let twin = bySequence[TransactionID(payment.id)?.sequence].map { ". The booked \($0[0]) has its reference" }
            note(.neverBooked, "no line books \(name), credited \(moment(of: payment, asEvent: true))\(twin ?? "")")
        }
    }

    /// The requests that have timed out although nothing kept them from the program. After its start, a trap or a
    /// fault, a program may still wait to reconnect, and then has a backlog. So a request counts only when the program
    /// has answered an earlier one promptly that was no part of this backlog, or `patience` is over.
    private var unanswered: [String] {
        let obstacles = faults.filter { ![.repeatEvents, .bank, .centralBank].contains($0.kind) }
        let answered = program.payments.filter(\.isAnswered).compactMap(\.requested)
        let prompt = program.payments
            .filter { $0.isAnswered && $0.time - ($0.requested ?? 0) < ProgramRecord.responseTime / 2 }
            .compactMap(\.requested)
        return program.payments.filter { $0.hasTimedOut && !$0.wasLost }.compactMap { payment in
            guard let requested = payment.requested, payment.time < program.dueUntil ?? program.ended else {
                return nil
            }
            let healed = obstacles.filter { $0.begin <= payment.time }.map { $0.caughtUp ?? .infinity }
                .reduce(program.began, max)
            if let hit = hits.first(where: { $0.payment == payment.id }), healed < hit.time, wasDropped(payment, hit) {
                return
                    "the answer for \(payment.id) failed \(moment(hit.time, [], hit)), and was not sent again in time"
            }
            // A late response is noted only at its end, so no request counts before the last trap.
            let calm = hits.map(\.time).reduce(healed, max)
            // What a fault has held up reaches the ledger all at once, within two seconds of its end.
            let isBack = prompt.contains { calm + 2 < $0 && $0 < requested }
            // A program that ends by itself may have stopped reading well before.
            guard program.dueUntil != nil || answered.contains(where: { $0 > requested }),
                requested > calm + ProgramRecord.patience || isBack,
                !hasStall(from: requested, to: payment.time)
            else { return nil }
            return "the request for \(payment.id) came \(moment(requested, [])), and timed out after "
                + "\(Fixed(payment.time - requested, 1)) s"
        }
    }

    /// Whether a bank has gone on to a later request after its answer had failed, while there was time for a retry.
    private func wasDropped(_ payment: Payment, _ hit: TrapRecord.Hit) -> Bool {
        !program.traps.crashes.contains { hit.time - 1 < $0 && $0 < payment.time }
            && !hasStall(from: hit.time, to: payment.time)
            && program.payments.contains {
                $0.isAnswered && $0.requested ?? 0 > hit.time + 1 && $0.time < payment.time - 1
            }
    }

    /// Whether the cluster decided nothing for a second, as on a busy machine. The run pays far more often than that.
    private func hasStall(from begin: Double, to end: Double) -> Bool {
        let times = [begin] + program.payments.map(\.time).filter { begin < $0 && $0 < end }.sorted() + [end]
        return zip(times, times.dropFirst()).contains { $1 - $0 > 1 }
    }

    // MARK: - Words

    private mutating func note(_ mistake: ProgramMistake, _ text: String) { cases[mistake, default: []].append(text) }

    /// What the ledger says of an id, as the end of a sentence.
    private func fate(of id: String) -> String {
        guard let payment = ledger[id] else {
            let hit = hits.last { $0.payment == id }
            return "never reached the ledger" + (hit.map { ", in the trap '\($0.trap.text)'" } ?? "")
        }
        return "\(payment.isAccepted ? "was paid" : "has the outcome \(payment.outcome)") \(moment(of: payment))"
    }

    /// The gateways know which payments their faults have hit. For other faults, the time must tell.
    private func moment(of payment: Payment, asEvent: Bool = false) -> String {
        if let hit = hits.last(where: { $0.payment == payment.id }) { return moment(payment.time, [], hit) }
        if payment.time == 0 { return "before the program started" }
        let possible = { (fault: RunRecord.Fault) in (fault.kind == .repeatEvents) == asEvent }
        let known = faults.filter { possible($0) && $0.payments?.contains(payment.id) == true }
        // The response to a batch has no single id.
        let others = faults(at: payment.time).filter { $0.payments == nil || possible($0) && $0.payments!.contains("") }
        return moment(payment.time, known.isEmpty ? others : known)
    }

    /// A fault also hits the response to a payment just before it, and what it has held up is decided just after it.
    private func faults(at time: Double) -> [RunRecord.Fault] {
        faults.filter { $0.payments != [] && $0.begin - 0.25 <= time && time <= ($0.caughtUp ?? .infinity) + 1 }
    }

    private func moment(_ time: Double, _ faults: [RunRecord.Fault], _ hit: TrapRecord.Hit? = nil) -> String {
        if let hit { return "at \(Fixed(time, 1)) s, in the trap '\(hit.trap.text)'" }
        let names = faults.map { "fault \($0.number) (\($0.text))" }.joined(separator: " and ")
        return "at \(Fixed(time, 1)) s, \(names.isEmpty ? "outside any fault" : "during \(names)")"
    }
}
