// A bank pays orders of CNY 52.00, each once, whatever fails: so many, or until SIGTERM.
//
//     suanpan cluster run -- example-payer 3
//     suanpan chaos run integration -- example-payer
import Foundation
import SuanpanClient

let environment = ProcessInfo.processInfo.environment
let client = try await SuanpanClient.connect(
    to: environment["SUANPAN_NODES"]!.components(separatedBy: ","), authority: environment["SUANPAN_CA"]!,
    certificate: environment["SUANPAN_CERT"]!, key: environment["SUANPAN_KEY"]!)
let bank = client.participants[0]
let journal = fopen(environment["SUANPAN_JOURNAL"] ?? "/dev/stdout", "a")!
setlinebuf(journal)

/// A transient error says nothing about a payment, so the same call is made again.
func retrying<Value: Sendable>(_ call: @Sendable () async throws -> Value) async throws -> Value {
    while true {
        do {
            return try await call()
        } catch let error as ClientError where error.isTransient {
            try await Task.sleep(for: .milliseconds(200))
        }
    }
}

// After SIGTERM, the open order is finished first.
signal(SIGTERM, SIG_IGN)
let stop = DispatchSource.makeSignalSource(signal: SIGTERM, queue: .main)
stop.setEventHandler { stop.cancel() }
stop.resume()

let creditor = ParticipantID(UInt32(environment["SUANPAN_COUNTERPARTY"]!)!)
let yuan = CurrencyCode(letters: "CNY")!.number
for order in 1...(CommandLine.arguments.dropFirst().first.flatMap { Int($0) } ?? .max) {
    if stop.isCancelled { break }
    // The id is the idempotency key. A real payer stores it with the order, to retry after a crash.
    let id = try await retrying { try await client.newID(debtor: bank, instructing: bank) }
    fputs(#"{"order": \#(order), "id": "\#(id)", "amountDecimal": "52.00"}\#n"#, journal)
    let payment = Instruction(id: id, kind: .gatewayPayment, amount: 52_00, currency: yuan, creditor: creditor)
    let decision = try await retrying { try await client.pay(payment) }
    fputs(#"{"id": "\#(id)", "outcome": "\#(Outcome.name(of: decision.outcomeCode))"}\#n"#, journal)
    try await Task.sleep(for: .milliseconds(100))
}
client.close()
