import SuanpanClearingModel
import SuanpanScenarios
import SuanpanText
import SuanpanVerdicts
import Testing

/// Each way in which a gateway could lose or double money must fail the run.
struct GatewayCheckTests {
    private static let (payer, payee) = (ParticipantID(3001), ParticipantID(3002))

    /// The debit and the credit of a payment.
    private static func bookings(_ id: String, amount: UInt64 = 52) -> [GatewayObservations.Booking] {
        [payer, payee].map { .init(bank: $0, id: id, isDebit: $0 == payer, amount: amount, window: 1) }
    }

    /// Evaluates a run in which `a` was accepted and `b` declined, after a change of its books.
    private func evaluated(leaks: [String] = [], _ change: (inout GatewayObservations) -> Void = { _ in }) -> Evaluation
    {
        var observed = GatewayObservations()
        for (id, outcome) in [
            "a": GatewayObservations.Outcome("accepted", window: 1), "b": .init("declined", window: nil),
        ] {
            observed.payments[id] = .init(debtor: Self.payer, creditor: Self.payee, amount: 52)
            observed.payments[id]?.outcomes = [outcome, outcome]
        }
        (observed.statements, observed.events, observed.ledgerDebits) = (
            Self.bookings("a"), Set(Self.bookings("a")), 52
        )
        (observed.retries, observed.retriesAcrossDays) = (1, 2)
        change(&observed)
        var run = EvaluationSample.run([EvaluationSample.fault(1, .gateway), EvaluationSample.fault(2, .day)])
        run.scenario.gateways = Scenario.Gateways()
        run.gateways = GatewayCheck(observed, leaks: leaks)
        return Evaluation(run)
    }

    private func expect(
        _ evaluation: Evaluation, _ verdict: Verdict, _ reason: String, at place: SourceLocation = #_sourceLocation
    ) {
        #expect(evaluation.verdict == verdict, sourceLocation: place)
        #expect(evaluation.reasons.contains { $0.contains(reason) }, "\(evaluation.reasons)", sourceLocation: place)
    }

    @Test func correctBooksAreValid() {
        #expect(evaluated().reasons == [])
        #expect(evaluated().text(in: "run").contains("gateways      2 sent: 1 accepted, 1 declined"))
    }

    @Test func aPaymentIsPaidOnce() {
        expect(evaluated { $0.statements += Self.bookings("a") }, .failed, "is booked 2 times instead of 1")
        expect(evaluated { ($0.statements, $0.events) = ([], []) }, .failed, "is booked 0 times instead of 1")
        expect(evaluated { $0.statements += Self.bookings("b") }, .failed, "b of participant 3002 is booked 1 time")
        expect(evaluated { $0.statements = Self.bookings("a", amount: 53) }, .failed, "4 violations of 'each accepted")
        // A gateway that hides the second payment from statements and events does not hide it from the ledger.
        expect(evaluated { $0.ledgerDebits = 104 }, .failed, "debits of 52, and the ledger has 104")
    }

    @Test func eventsEqualStatements() {
        expect(evaluated { $0.events.remove(Self.bookings("a")[1]) }, .failed, "credit a of participant 3002 has no")
        expect(evaluated { $0.events.insert(Self.bookings("b")[0]) }, .failed, "debit b of participant 3001 is in no")
    }

    @Test func anOutcomeNeverChanges() {
        let changed = evaluated { $0.payments["b"]?.outcomes[1] = .init("accepted", window: 1) }
        expect(changed, .failed, "b was declined, then accepted")
        #expect(JSON.text(changed.result(in: "run")).contains(#""sameOutcome":{"count":1"#))
        expect(evaluated { $0.payments["a"]?.outcomes[1] = .init("accepted", window: 2) }, .failed, "never changes")
    }

    @Test func wrongResponsesAndLeaksFail() {
        expect(evaluated { $0.payments["b"]?.outcomes = [] }, .failed, "b has no outcome")
        expect(evaluated { $0.errors = ["status 500"] }, .failed, "status 500")
        expect(evaluated(leaks: ["node-1/node.log"]), .failed, "node-1/node.log")
    }

    @Test func aRunWithoutRetriesHasShownNothing() {
        expect(evaluated { $0.retries = 0 }, .unknown, "had to be retried")
        expect(evaluated { $0.retriesAcrossDays = 0 }, .unknown, "on the next day")
        expect(EvaluationSample.evaluated { $0.scenario.gateways = .init() }, .unknown, "were not checked")
    }
}
