import SuanpanCards
import SuanpanClearingModel
import SuanpanWire

let network = ParticipantID(3006)
let acquirer = ParticipantID(1)
let today = BusinessDay(year: 2026, month: 12, day: 30)!

func cardPayment(_ sequence: UInt64, amount: UInt64 = 5_200, card: UInt64 = .max, day: BusinessDay = today)
    -> Instruction
{
    let id = TransactionID(debtor: network, instructing: acquirer, day: day, sequence: sequence)
    var payment = Instruction(id: id, kind: .gatewayPayment, amount: amount, currency: 156, creditor: acquirer)
    payment.debtorAccount = card
    payment.requestAuthorisation()
    return payment
}

func refund(_ sequence: UInt64, _ amount: UInt64, of payment: Instruction, by payee: ParticipantID = acquirer)
    -> Instruction
{
    .refund(amount, of: payment, id: TransactionID(debtor: payee, instructing: payee, day: today, sequence: sequence))
}

extension Decision {
    init(_ outcome: Outcome, _ status: SubmitStatus = .decided) {
        self.init(
            outcome: outcome, status: status, slot: 0, window: .zero, index: .zero, shard: ShardID(1), ledgerTime: .zero
        )
    }
}

extension CardLink {
    /// Both clocks show `milliseconds` since the start of `today`.
    mutating func step(_ inputs: [Input], at milliseconds: UInt64) throws -> [Output] {
        try step(
            inputs, now: MonotonicTime(milliseconds * 1_000_000),
            wall: WallTime(milliseconds: today.start(offsetMinutes: 0).milliseconds + milliseconds))
    }
}
