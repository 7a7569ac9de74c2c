/// What the verdict on a user's program looks for. The raw value is its name in reports.
package enum ProgramMistake: String, CaseIterable, Sendable {
    case exit = "bad exit"
    case wrongLine = "wrong line in the journal"
    case nothingSent = "nothing sent"
    case paidTwice = "order paid twice"
    case changedDate = "order sent again with another date"
    case believedFailed = "believed failed, but paid"
    case believedPaid = "believed paid, but not paid"
    case unknownToProgram = "paid, but unknown to the program"
    case bookedTwice = "credit booked twice"
    case neverBooked = "credit never booked"
    case neverCredited = "booked, but never credited"
    case wrongAmount = "wrong amount"
    case noResponse = "authorisation without a response"

    /// How to avoid it.
    var lesson: String {
        switch self {
        case .exit:
            "Its own output may say why. A program must outlast broken responses, 429 and 5xx, and skip the events "
                + "that it does not know. After SIGTERM, it finishes its open orders and exits with 0"
        case .wrongLine:
            #"Write one line for each belief: {"order", "id"}, {"order", "id", "outcome"} or {"booking"}. Nothing is "#
                + "compared with the ledger until all lines can be read"
        case .nothingSent: "Act as $SUANPAN_PARTICIPANT, with $SUANPAN_CERT and $SUANPAN_KEY, at $SUANPAN_GATEWAY"
        case .paidTwice:
            "A new id is a new payment. Store one id with the order before you send it, and retry under that id "
                + "until it is accepted or rejected"
        case .changedDate:
            "The date is a part of the id. The gateway refuses only some such payments, and not those with a number "
                + "as their reference. Store the whole id with the order before you send it"
        case .believedFailed:
            "A time-out, half a response, a broken connection, 202, 429, 5xx and the 404 of a look-up are no rejection: "
                + "the payment may be made. Send the same request again, or cancel the id, until the status is "
                + "accepted or rejected. A cancellation that comes too late gets 'accepted'"
        case .believedPaid:
            "Only the status 'accepted' means paid: a rejection has HTTP status 200 too. Each order needs its own id"
        case .unknownToProgram:
            "Write down each id before you send it, and retry under that id until you know its outcome, also after "
                + "SIGTERM"
        case .bookedTwice:
            "Events come at least once. Store the ledgerId with each booking, and skip an event whose ledgerId you have"
        case .neverBooked:
            "Book each credit, also a refund, one without names, and one that looks like another: only the whole "
                + "ledgerId tells a repeat. Read the events from the start, store the cursor together with your "
                + "bookings, and continue from it after any error. Flush the journal after each line"
        case .neverCredited:
            "Only the event 'credit' belongs in the journal. An approval does not: the payment may still fail"
        case .wrongAmount:
            "Amounts are whole minor units, of up to 13 digits. Check each conversion: floating point, 32 bits and "
                + "thousands separators all lose money"
        case .noResponse:
            "Approve or decline every request, and repeat a poll or an answer that has failed. Otherwise the network "
                + "takes your bank for offline"
        }
    }
}
