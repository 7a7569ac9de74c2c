// A bank approves debits of up to CNY 1,000.00, and declines larger ones.
//
//     example-bank HOST:PORT ca.pem participant-17.pem participant-17.key [CURSOR]
import SuanpanClient

let arguments = CommandLine.arguments
let client = try await SuanpanClient.connect(
    to: [arguments[1]], authority: arguments[2], certificate: arguments[3], key: arguments[4])
let bank = client.participants[0]
let cursor = arguments.dropFirst(5).first.flatMap { FeedCursor($0) } ?? .start(of: client.topology)

for try await batch in client.events(of: bank, filter: [.authorisations, .debits], from: cursor) {
    try await withThrowingDiscardingTaskGroup { responses in
        for request in batch.authorisationRequests(to: bank) {
            responses.addTask {
                if request.amount <= 1_000_00 {
                    // A real bank holds the payer's funds first, and releases them unless the outcome is `accepted`.
                    _ = try await client.approve(request)
                } else {
                    try await client.decline(request, reason: .accountLimitExceeded)
                }
            }
        }
    }
    // A real bank stores its bookings and the cursor in one transaction.
    if let time = batch.lostAfter {
        print("reverse what shard \(batch.shard) has booked after ledger time \(time); cursor \(batch.cursor)")
    }
    for event in batch.events where event.decision.outcome == .accepted {
        print("booked \(event.payment.id), \(event.payment.amount) minor units; cursor \(batch.cursor)")
    }
}
