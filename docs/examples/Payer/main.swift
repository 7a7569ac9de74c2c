// Institution 1 debits CNY 52.00 at bank 17, with the bank's authorisation, and credits participant 2.
//
//     example-payer HOST:PORT ca.pem participant-1.pem participant-1.key
import SuanpanClient

let arguments = CommandLine.arguments
let client = try await SuanpanClient.connect(
    to: [arguments[1]], authority: arguments[2], certificate: arguments[3], key: arguments[4])

// The id is the idempotency key. A real payer stores it first, to retry after a crash.
let id = try await client.newID(debtor: ParticipantID(17), instructing: client.participants[0])
let yuan = CurrencyCode(letters: "CNY")!.number
var payment = Instruction(id: id, kind: .gatewayPayment, amount: 52_00, currency: yuan, creditor: ParticipantID(2))
payment.requestAuthorisation()

do {
    let decision = try await client.pay(payment, within: .seconds(30))
    if decision.outcome == .accepted {
        print("\(id) is accepted in window \(decision.window)")
    } else {
        print("\(id) is rejected: \(Outcome.name(of: decision.outcomeCode))")
    }
} catch .outcomeUnknown {
    print("\(id) may be accepted: send the same payment again, or void it")
} catch {
    print("\(id) was not decided: \(error)")
}
client.close()
