import SuanpanClearingModel
import SuanpanFaults
import SuanpanRunner
import SuanpanToolTestKit
import SuanpanVerdicts
import Testing

/// Each test begins with a correct payer and bank, and a fault from 5 s to 7.5 s. The program stops at 60 s.
struct ProgramVerdictTests {
    private var program = ProgramRecord(command: ["./payer", "--fast"], participants: [1, 2])
    private var faults = [EvaluationSample.fault()]

    init() {
        program.dueUntil = 60
        program.ended = 61
        pay(1, at: 1)
        believe("A", 1)
        believe("A", 1, "accepted")
        credit(1, at: 1)
        book(1)
        // These show that the cluster never stalls.
        for number in 1...130 { credit(1_000 + number, .creditorOffline, at: Double(number) / 2) }
    }

    private mutating func pay(_ number: Int, _ outcome: Outcome = .accepted, at time: Double = 6) {
        program.payments.append(
            .init(id: "1-1-20261123-\(number)", instructing: 1, creditor: 2, outcome: outcome, time: time))
    }

    private mutating func credit(_ number: Int, _ outcome: Outcome = .accepted, at time: Double = 6) {
        program.payments.append(
            .init(id: "3-3-20261123-\(number)", instructing: 3, creditor: 1, outcome: outcome, time: time))
    }

    private mutating func request(at time: Double, isAnswered: Bool) {
        let position = program.payments.count
        credit(100 + position, isAnswered ? .accountBlocked : .creditorTimeout, at: isAnswered ? time : time + 5)
        program.payments[position].requested = time
        program.payments[position].isAnswered = isAnswered
    }

    private mutating func believe(_ order: String, _ number: Int, _ outcome: String = "") {
        program.journal.append(#"{"order": "\#(order)", "id": "1-1-20261123-\#(number)", "outcome": "\#(outcome)"}"#)
    }

    private mutating func book(_ number: Int) { program.journal.append(#"{"booking": "3-3-20261123-\#(number)"}"#) }

    private var found: [ProgramMistake: [String]] {
        ProgramCheck(program, faults: faults).cases.filter { !$0.value.isEmpty }
    }

    private var run: RunRecord {
        var run = EvaluationSample.run(faults)
        run.program = program
        return run
    }

    /// Expects one case of this mistake and no other, in all outputs.
    private func expect(_ mistake: ProgramMistake, _ text: String, at place: SourceLocation = #_sourceLocation) {
        #expect(found.mapValues(\.count) == [mistake: 1], sourceLocation: place)
        #expect(found[mistake]?.first?.contains(text) == true, "\(found)", sourceLocation: place)
        let evaluation = Evaluation(run)
        #expect(evaluation.verdicts == "safety valid, service valid, program failed", sourceLocation: place)
        #expect(evaluation.verdict == .failed && evaluation.text(in: "run").contains("-- ./payer --fast"))
        var junit = JUnit()
        junit.add(evaluation, named: "run")
        #expect(junit.xml.contains("name=\"program: \(mistake.rawValue)\"><failure"), sourceLocation: place)
        #expect(ReportPage.html(run, evaluation).contains("\(mistake.rawValue)</td><td><span class='bad'>"))
    }

    @Test mutating func anotherDateFailsAlthoughTheGatewayHasRefusedIt() {
        program.journal.append(#"{"order": "A", "id": "1-1-20261124-1"}"#)
        expect(.changedDate, "line 4 has it as 1-1-20261124-1")
    }

    @Test mutating func aCorrectProgramPasses() {
        // A new id after a cancellation or a rejection, doubts on the way, and an order that was never sent.
        for (number, outcome) in [(2, Outcome.voided), (3, .creditorTimeout), (4, .accepted)] {
            pay(number, outcome)
            for belief in ["", "unknown", "pending", outcome.name, outcome.name] { believe("B", number, belief) }
        }
        believe("C", 5)
        believe("D", 6, "failed")
        program.journal += ["", #"{"order": 7, "id": "1-1-20261123-text", "note": [1]}"# + "\r"]
        credit(2, at: 60.5)
        program.exitCode = 143
        #expect(found == [:] && Evaluation(run).verdict == .valid)
    }

    @Test mutating func aPayerWithOnlyRejectionsIsNotTested() {
        program.payments = []
        program.journal = []
        pay(1, .insufficientFunds)
        believe("A", 1, "rejected")
        #expect(found == [:] && Evaluation(run).verdict == .inconclusive)
    }

    @Test mutating func anOrderPaidTwice() {
        for number in [2, 3] {
            pay(number)
            believe("B", number)
        }
        expect(.paidTwice, "as 1-1-20261123-2 at 6.0 s, during fault 1 (kill of node 3), and again as 1-1-20261123-3")
    }

    @Test mutating func believedFailedNamesTheFaultThatHitThePayment() {
        faults += [EvaluationSample.fault(2, .loseResponse), EvaluationSample.fault(3, .repeatEvents)]
        for position in [1, 2] { faults[position].payments = ["1-1-20261123-2"] }
        pay(2)
        believe("B", 2, "rejected")
        expect(.believedFailed, "line 4 has order 'B' as failed")
        #expect(found[.believedFailed]?[0].hasSuffix("during fault 2 (loseResponse of node 3)") == true)
    }

    @Test(arguments: [(1, "paid order 'A'"), (2, "accountBlocked at 20.0 s, outside any fault"), (3, "never reached")])
    mutating func believedPaid(number: Int, text: String) {
        pay(2, .accountBlocked, at: 20)
        believe("B", number, "accepted")
        expect(.believedPaid, text)
    }

    @Test mutating func paidButUnknown() {
        pay(2)
        expect(.unknownToProgram, "no line has the payment 1-1-20261123-2")
        believe("B", 2, "unknown")
        expect(.unknownToProgram, "order 'B' of line 4 has no outcome")
    }

    @Test mutating func aCreditBookedNeverOrTwice() {
        credit(2)
        expect(.neverBooked, "3-3-20261123-2, credited at 6.0 s, during fault 1")
        book(2)
        book(2)
        expect(.bookedTwice, "lines 4 and 5")
    }

    @Test mutating func aBookingWithoutACredit() {
        credit(2, .voided)
        book(2)
        expect(.neverCredited, "has the outcome voided")
    }

    @Test mutating func aMissingCreditNamesItsTwinAndABookedDebitIsCalledOne() {
        program.payments.append(.init(id: "4-4-20261123-1", instructing: 4, creditor: 1, outcome: .accepted, time: 2))
        expect(.neverBooked, "The booked 3-3-20261123-1 has its reference")
        program.payments[program.payments.count - 1] =
            .init(id: "1-4-20261123-1", instructing: 4, creditor: 4, outcome: .accepted, time: 2)
        #expect(found == [:])
        program.journal.append(#"{"booking": "1-4-20261123-1"}"#)
        expect(.neverCredited, "is a debit")
    }

    @Test(arguments: [
        #""amount": "1999""#, #""amount": 1999"#, #""amountDecimal": "19.99""#, #""amountDecimal": 19.99"#,
    ])
    mutating func amountsAreComparedIfTheJournalHasThem(field: String) {
        var text: String {
            Evaluation(run).text(in: "run").split(whereSeparator: \.isWhitespace).joined(separator: " ")
        }
        for position in 0...1 { program.payments[position].amount = 19_99 }
        #expect(text.contains("amounts were not compared: add"))
        program.journal[0] = program.journal[0].replacing("}", with: ", \(field)}")
        #expect(Evaluation(run).verdict == .valid && text.contains("amounts were not compared for 1 of 2 payments"))
        program.journal[2] = program.journal[2].replacing("}", with: ", \(field)}")
        #expect(Evaluation(run).verdict == .valid && !text.contains("not compared"))
        program.journal.append(#"{"order": "B", "id": "1-1-20261123-1", "amount": 5, "outcome": "rejected"}"#)
        #expect(found == [:], "the id of this order has paid another one")
        for (position, line) in [(0, "1 has CNY 19.99 for order 'A'"), (1, "3 has CNY 19.99")] {
            program.payments[position].amount = 19_98
            expect(.wrongAmount, "line \(line), but \(program.payments[position].id) has paid CNY 19.98")
            program.payments[position].amount = 19_99
        }
    }

    @Test mutating func aBankThatEndsByItselfOwesOnlyWhatItPassedOver() {
        program.dueUntil = nil
        credit(2)
        request(at: 50, isAnswered: false)
        #expect(found == [:])
        credit(3, at: 20)
        book(3)
        expect(.neverBooked, "3-3-20261123-2")
    }

    @Test mutating func aPayerNeedNotBeABank() {
        program.journal.removeLast()
        request(at: 50, isAnswered: false)
        #expect(found == [:])
    }

    @Test mutating func onlyARequestThatReachedTheProgramNeedsAResponse() {
        for time in [0.5, 21] { request(at: time, isAnswered: true) }
        // Just before the fault, during it, before the program is back, and too late.
        for time in [2.0, 6, 20, 58] { request(at: time, isAnswered: false) }
        #expect(found == [:])
        request(at: 22, isAnswered: false)
        expect(.noResponse, "at 22.0 s, outside any fault")
    }

    @Test mutating func theBacklogOfAFaultMayTimeOut() {
        request(at: 7.7, isAnswered: true)
        request(at: 7.8, isAnswered: false)
        request(at: 10, isAnswered: true)
        program.payments[program.payments.count - 1].time = 14.9
        request(at: 10.2, isAnswered: false)
        #expect(found == [:])
    }

    @Test mutating func aBankThatNeverRespondsFailsUnlessTheClusterStalls() {
        request(at: 38, isAnswered: false)
        expect(.noResponse, "at 38.0 s")
        program.payments.removeAll { (39...41).contains($0.time) }
        #expect(found == [:])
    }

    @Test mutating func whatADisasterHasLostIsNotThePrograms() {
        for position in program.payments.indices { program.payments[position].wasLost = true }
        believe("A", 1, "failed")
        book(1)
        #expect(found == [:])
    }

    @Test mutating func withoutAJournalNoProgramPasses() {
        pay(2, at: 20)
        program.journal = [""]
        #expect(
            Evaluation(run).program == .inconclusive && Evaluation(run).reasons.contains { $0.hasPrefix("no journal") })
        program.exitCode = 3
        expect(.exit, "code 3")
        program.wasKilled = true
        expect(.exit, "after SIGTERM")
    }

    @Test mutating func aProgramThatSentNothingFails() {
        program.payments.removeFirst()
        for journal in [[program.journal[0]], []] {
            program.journal = journal
            expect(.nothingSent, "participant 1")
        }
    }

    @Test(arguments: [
        "paid", "[]", #"{"order": "B"}"#, #"{"order": "B", "id": "7"}"#, #"{"id": "1-1-20261123-2"}"#,
        #"{"id": "1-1-20261123-1", "outcome": "ok"}"#, #"{"id": "1-1-20261123-1", "status": "paid"}"#,
        #"{"order": "B", "id": "9-9-20261123-1"}"#, #"{"booking": true}"#,
        #"{"id": "1-1-20261123-1", "amount": "19.99"}"#, #"{"id": "1-1-20261123-1", "amount": 19.99}"#,
        #"{"id": "1-1-20261123-1", "amountDecimal": "19.999"}"#, #"{"id": "1-1-20261123-1", "amount": -1}"#,
        #"{"booking": "3-3-20261123-1", "outcome": "accepted"}"#,
    ])
    mutating func aWrongLineIsNamed(line: String) {
        program.journal[1] = line
        expect(.wrongLine, "line 2 ")
    }

    @Test mutating func anIncompleteLedgerBlamesNobody() {
        program.payments = []
        program.isComplete = false
        #expect(found == [:] && Evaluation(run).verdict == .unknown)
    }

    // MARK: - Traps

    /// The program has sent these kinds of requests, and has met their traps. It has not been crashed.
    private mutating func meetTraps(of kinds: ProgramRequest.Kind...) {
        var traps = TrapRecord(planned: Trap.allCases.filter { !$0.isCrash })
        for kind in kinds { traps.add(kind, status: 200, begin: 1, end: 2) }
        traps.hits = traps.planned.filter { kinds.contains($0.request) }.flatMap {
            repeatElement(TrapRecord.Hit($0, time: 1), count: $0.hits)
        }
        program.traps = traps
    }

    @Test(arguments: [Trap.rejection, .lateRequest, .failedEventPolls, .vanishedRequest])
    mutating func aMissedTrapIsInconclusiveUnlessThereIsAMistake(trap: Trap) throws {
        meetTraps(of: .payment, .eventPoll, .answer)
        #expect(Evaluation(run).verdict == .valid)
        let position = try #require(program.traps.hits.firstIndex { $0.trap == trap })
        program.traps.hits.remove(at: position)
        let evaluation = Evaluation(run)
        #expect(evaluation.verdict == .inconclusive && evaluation.reasons[0].contains(trap.text))
        var junit = JUnit()
        junit.add(evaluation, named: "run")
        #expect(junit.xml.contains("name=\"trap: \(trap.text)\"><skipped"))
        book(1)
        expect(.bookedTwice, "lines 3 and 4")
    }

    @Test mutating func trapsThatCannotApplyAreNamedAndDoNotCount() {
        program.journal.removeLast()
        meetTraps(of: .payment)
        let evaluation = Evaluation(run)
        let text = evaluation.text(in: "run")
        #expect(evaluation.verdict == .valid && text.contains(/200, but rejected +met\n/))
        #expect(text.contains(/all 13 traps for a bank +does not apply/) && text.contains("only with --crash"))
        let page = ReportPage.html(run, evaluation)
        #expect(page.contains(">payments</text>") && !page.contains(">cancellations</text>"))
    }

    @Test mutating func aBankThatGaveUpAtItsFirstPollIsStillABank() {
        program.journal.removeLast()
        meetTraps(of: .payment)
        program.traps.add(.authorisationPoll, status: 503, begin: 1, end: 1)
        #expect(Evaluation(run).verdict == .inconclusive)
    }

    @Test mutating func aProgramThatMetNoTrapAndNoFaultIsInconclusive() {
        meetTraps()
        #expect(Evaluation(run).verdict == .inconclusive)
        var withFault = run
        withFault.scenario.steps = [.init(1, .at(5), .day, seconds: 2)]
        #expect(Evaluation(withFault).program == .inconclusive)
        credit(2, at: 20)
        book(2)
        withFault.program = program
        #expect(Evaluation(withFault).program == .valid)
    }

    @Test mutating func aFailedAnswerMustBeRepeatedBeforeLaterRequests() {
        meetTraps(of: .answer)
        request(at: 20, isAnswered: false)
        let hit = TrapRecord.Hit(.failedAnswers, payment: program.payments.last?.id, time: 20.1)
        program.traps.hits.append(hit)
        #expect(found == [:])
        request(at: 22, isAnswered: true)
        expect(.noResponse, "in the trap 'answers do not arrive'")
        program.traps.crashes = [20.5]
        #expect(found == [:])
    }

    @Test func theFaultsWaitForTheProgram() {
        var timeline = RunTimeline([.init(1, .at(0), .day, seconds: 8), .init(2, .at(2), .day, seconds: 1)])
        timeline.origin = .infinity
        #expect(timeline.due(at: 0)?.step.number == 1)
        timeline.begin(1, at: 0)
        #expect(timeline.due(at: 50) == nil)
        timeline.origin = 50
        #expect(timeline.due(at: 51) == nil && timeline.due(at: 52)?.step.number == 2)
        let skipped = timeline.cutShort()
        #expect(skipped == [2] && timeline.due(at: 51)?.action == .end)
    }
}
