import SuanpanClearingModel
import SuanpanTestKit
import SuanpanText
import SuanpanWorkload
import Testing

@Suite("Payers who resume a purchase after a failed payment", .serialized)
struct PayerTests {
    private static func failed(_ sequence: UInt64, _ reason: Outcome) -> Instruction {
        payment(17, 2, 5_200, sequence: sequence, instructing: 1).withAuthorisation().rejecting(reason)
    }

    private static func behaviour(_ repairs: PayerBehaviour.Repair...) -> PayerBehaviour {
        PayerBehaviour(repairs: repairs)
    }

    @Test("each kind of guidance has its own time, and some payers give up")
    func times() {
        var payers = Payers(
            Self.behaviour(
                .init(.unlock, share: 1, seconds: 3), .init(.fund, share: 1, seconds: 1),
                .init(.verify, share: 0, seconds: 1)),
            seed: 1)
        let reasons: [Outcome] = [
            .accountBlocked, .accountInsufficientFunds, .payerNotVerified, .agreementMissing, .debitDeclined,
        ]
        for (sequence, reason) in reasons.enumerated() {
            payers.ended(Self.failed(UInt64(sequence), reason), reason, identity: 4, at: 500)
        }
        let early = payers.next(at: 1_000_000_499)
        let first = payers.next(at: 1_000_000_500)
        let second = payers.next(at: 2_000_000_000)
        let third = payers.next(at: 3_000_000_500)
        let last = payers.next(at: .max)
        #expect(early == nil && second == nil && last == nil)
        #expect(first?.failed.id.sequence == 1 && first?.changesBank == true && first?.identity == 4)
        #expect(third?.failed.id.sequence == 0 && third?.changesBank == false)
        // Nobody can repair the last one.
        #expect(payers.figures.failed == 4 && payers.figures.resumed == 0)
    }

    @Test("a purchase counts once, and only the first note lets another payment replace it")
    func purchases() {
        var payers = Payers(Self.behaviour(.init(.fund, share: 1, seconds: 0)), seed: 1)
        func fail(_ payment: Instruction) {
            payers.ended(payment.rejecting(.accountInsufficientFunds), .accountInsufficientFunds, identity: 0, at: 0)
        }
        let payments = (1...4).map { payment(17, 2, 5_200, sequence: $0, instructing: 1).withAuthorisation() }
        fail(payments[0])
        let tokens = payments.dropFirst().map { payers.name($0, identity: 0) }
        let late = payers.noted(tokens[0], isFirst: false)
        let next = payers.noted(tokens[1], isFirst: true)
        #expect(late == nil && next?.payment == payments[2])
        // It fails too.
        fail(payments[2])
        let last = payers.noted(tokens[2], isFirst: true)
        let again = payers.noted(tokens[2], isFirst: true)
        #expect(last?.payment == payments[3] && again == nil)
        payers.ended(payments[3].accepting, .accepted, identity: 0, at: 0)
        payers.ended(payments[1].accepting, .accepted, identity: 0, at: 0)
        var figures = PayerFigures()
        (figures.failed, figures.resumed, figures.recovered) = (1, 2, 1)
        #expect(payers.figures == figures)
    }

    @Test("purchases that have failed in the warm-up do not count")
    func warmUp() {
        var payers = Payers(Self.behaviour(.init(.fund, share: 1, seconds: 0)), seed: 1)
        payers.ended(Self.failed(1, .accountInsufficientFunds), .accountInsufficientFunds, identity: 0, at: 0)
        let next = payment(17, 2, 5_200, sequence: 2, instructing: 1).withAuthorisation()
        let token = payers.name(next, identity: 0)
        payers.begin()
        let waiting = payers.next(at: .max)
        let named = payers.noted(token, isFirst: true)
        #expect(waiting == nil && named == nil)
        payers.ended(next.accepting, .accepted, identity: 0, at: 0)
        #expect(payers.figures == PayerFigures())
    }

    @Test("the next payment is for the same purchase, sometimes at another bank")
    func generated() throws {
        var generator = try GeneratorTests.generator(mix: .clearing)
        var banks: Set<ParticipantID> = []
        let failed = Self.failed(1, .accountInsufficientFunds)
        for _ in 0..<100 {
            let same = generator.resume(failed, changesBank: false)
            let other = generator.resume(failed, changesBank: true)
            #expect(same.id.debtor == failed.id.debtor && same.id != other.id)
            for payment in [same, other] {
                #expect(payment.error == nil && payment.amount == failed.amount && payment.creditor == failed.creditor)
            }
            banks.insert(other.id.debtor)
        }
        #expect(banks.count > 10)
    }

    @Test("a load recovers purchases, and each of them is paid once", arguments: [1, 50])
    func load(batch: Int) async throws {
        let cluster = try LoopbackCluster(nodes: 1, behaviour: .init(firstAnswer: .accountBlocked))
        defer { try? cluster.stop() }
        var configuration = try LoadRunnerTests.configuration(cluster, .rate(1_000, seconds: 1))
        configuration.authorisations = .always
        configuration.batch = batch
        let givenUp = try await LoadRunner.run(configuration)
        #expect(givenUp.sent == 1_000 && givenUp.accepted == 0 && givenUp.payers == nil)

        configuration.payers = Self.behaviour(.init(.unlock, share: 1, seconds: 0.2))
        let result = try await LoadRunner.run(configuration)
        let payers = try #require(result.payers)
        #expect(payers.failed > 0 && payers.resumed > 0 && payers.recovered == payers.resumed)
        #expect(result.accepted == payers.recovered && result.sent == payers.failed + payers.resumed)
        // Resumed payments are a part of the rate. Only the last of them may come after the end of the plan.
        #expect(result.sent >= 1_000 && result.sent < 1_000 + payers.resumed && result.unknown == 0)
        #expect(result.rejected.keys.sorted() == ["accountBlocked"])
        #expect(result.text.contains("recovered purchases") && JSON.text(result).contains("\"recovered\":"))
    }
}
