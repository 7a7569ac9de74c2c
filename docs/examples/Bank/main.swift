// A bank approves payments of up to CNY 1,000.00, declines larger ones, and books its credits.
//
//     eval "$(suanpan cluster env)"; example-bank [CURSOR]
//     suanpan chaos run integration -- example-bank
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

let cursor = CommandLine.arguments.dropFirst().first.flatMap { FeedCursor($0) } ?? .start(of: client.topology)
for try await batch in client.events(of: bank, filter: [.authorisations, .credits], from: cursor) {
    try await withThrowingDiscardingTaskGroup { responses in
        for request in batch.authorisationRequests(to: bank) {
            responses.addTask {
                if request.amount <= 1_000_00 {
                    // A real bank holds the payer's funds first, and releases them if the outcome is final and not
                    // `accepted`. Under cluster version 1, no event tells of a void: it declines what it has held for long.
                    _ = try await retrying { try await client.approve(request) }
                } else {
                    _ = try await retrying { try await client.decline(request, reason: .accountLimitExceeded) }
                }
            }
        }
    }
    // A real bank stores its bookings and the cursor in one transaction.
    if let time = batch.lostAfter {
        print("reverse what shard \(batch.shard) has booked after ledger time \(time); cursor \(batch.cursor)")
    }
    for event in batch.events where event.decision.outcome == .accepted && event.payment.creditor == bank {
        let credit = event.payment
        let note = "cursor \(batch.cursor)"
        fputs(#"{"booking": "\#(credit.id)", "amount": \#(credit.amount), "note": "\#(note)"}\#n"#, journal)
    }
}
