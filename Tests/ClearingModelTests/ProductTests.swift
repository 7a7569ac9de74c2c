import SuanpanClearingModel
import Testing

@Suite("The typed bodies of products")
struct ProductTests {
    private static func id(_ debtor: UInt32, _ sequence: UInt64) -> TransactionID {
        TransactionID(
            debtor: ParticipantID(debtor), instructing: ParticipantID(debtor), day: BusinessDay(20_780),
            sequence: sequence)
    }

    private let payment = Instruction(id: id(104, 1), kind: .payout, amount: 2_500, currency: 156, creditor: .init(7))
    private let order = ExchangeOrder(amount: 8_000, payee: ParticipantID(41), provider: ParticipantID(33))

    private var sourceLeg: Instruction {
        .sourceLeg(payment.id, paying: 62_000, currency: 156, to: ParticipantID(32), for: order)
    }

    @Test("a record decodes to what its constructor was given, and a response to the same")
    func bodies() throws {
        let refund = Instruction.refund(1_000, of: payment, id: Self.id(7, 2))
        let refunded = try #require(refund.refund)
        #expect(refunded.original == payment.id && refunded.originalAmount == 2_500)
        #expect(refund.product == .refund(refunded) && refund.accepting.product == .refund(refunded))

        let signing = Instruction.sign(
            payment.id, paying: 0, currency: 156, to: ParticipantID(7), maximumAmount: 1 << 40 | 5,
            validUntil: BusinessDay(20_800))
        let terms = try #require(signing.signing)
        #expect(terms.maximumAmount == 1 << 40 | 5 && terms.validUntil == BusinessDay(20_800))
        #expect(signing.accepting(agreement: 78).product == .signing(terms) && signing.error == nil)

        let note = Instruction.note(payment.id, resumedBy: Self.id(105, 3))
        let resumption = try #require(note.resumption)
        #expect(resumption.failed == payment.id && resumption.successor == Self.id(105, 3))
        #expect(note.product == .resumption(resumption))

        #expect(sourceLeg.product == .sourceLeg(order))
        #expect(sourceLeg.destinationLeg(in: 978)?.product == .destinationLeg(of: payment.id))
        #expect(payment.product == .payment && Instruction.queryOrVoid(payment.id).product == .queryOrVoid)
        #expect(payment.refund == nil && refund.signing == nil && signing.resumption == nil)
    }

    @Test("the fields of an exchange stand at the offsets of the protocol")
    func exchangeOffsets() throws {
        func field(_ record: Instruction, _ offset: Int) -> UInt64 {
            record.withBytes { $0.loadUnaligned(fromByteOffset: offset, as: UInt64.self) }
        }
        #expect(field(sourceLeg, 72) == 33 << 32 | 41 && field(sourceLeg, 80) == 8_000)
        let destinationLeg = try #require(sourceLeg.destinationLeg(in: 978))
        #expect(field(destinationLeg, 56) == field(sourceLeg, 0) && field(destinationLeg, 80) == field(sourceLeg, 8))
    }

    @Test(
        "a timeout is rounded up to 100 ms, and one above ten minutes is refused",
        arguments: [(0, 100), (100, 100), (101, 200), (600_000, 600_000), (600_001, nil), (1 << 40, nil)]
            as [(Int, Int?)])
    func timeouts(given: Int, sent: Int?) {
        var request = payment
        request.requestAuthorisation(by: .creditor, timeout: .milliseconds(given))
        #expect(request.authoriser == payment.creditor && request.error == (sent == nil ? .malformed : nil))
        if let sent { #expect(request.timeout == .milliseconds(sent)) }
        request.requestAuthorisation(by: .nobody)
        #expect(request == payment)
    }
}
