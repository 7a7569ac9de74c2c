/// A situation in which a payer or a bank loses money if it breaks one rule of docs/test-your-integration.md.
///
/// A chaos run sets the traps of each kind of request in this order. The raw value is the name in JSON.
package enum Trap: String, CaseIterable, Codable, Sendable {
    // For a payer.
    case crashInPayment, crashInRequest, lostResponse, tooManyRequests, newDay, unknownThenAccepted, rejection
    case lostRejection, unknownThenRejected, lostRequest, lateRequest, earlyLookUp, lateResponse, unavailable
    case lateCancellation
    // For a bank.
    case backlog, crashInPage, repeatInPage, repeatInNextPage, failedEventPolls, crashAfterPage, lateRepeat, emptyPage
    case failedAuthorisationPolls, failedAnswers, vanishedRequest, failedApproval, sameReference

    /// The kind of request that meets it.
    package var request: ProgramRequest.Kind {
        switch self {
        case .crashInPayment, .crashInRequest, .lostResponse, .tooManyRequests, .newDay, .rejection, .lostRejection,
            .unknownThenRejected, .unknownThenAccepted, .lostRequest, .lateRequest, .unavailable, .lateResponse:
            .payment
        case .earlyLookUp: .lookUp
        case .lateCancellation: .cancellation
        case .backlog, .crashInPage, .repeatInPage, .repeatInNextPage, .failedEventPolls, .crashAfterPage, .lateRepeat,
            .emptyPage, .sameReference:
            .eventPoll
        case .failedAuthorisationPolls: .authorisationPoll
        case .failedAnswers, .vanishedRequest, .failedApproval: .answer
        }
    }

    /// How many requests it hits, each in another way. A program has met it after the last one.
    package var hits: Int {
        switch self {
        case .lateRequest: 2
        case .lostResponse, .failedAnswers: 5
        case .failedEventPolls, .failedAuthorisationPolls: 9
        default: 1
        }
    }

    package var isForPayer: Bool { [.payment, .lookUp, .cancellation].contains(request) }
    package var isCrash: Bool { [.crashInPayment, .crashInRequest, .crashInPage, .crashAfterPage].contains(self) }

    /// Whether it follows from other traps, and so takes no new order, page or answer.
    package var isFollowUp: Bool { [.tooManyRequests, .earlyLookUp, .lateCancellation, .sameReference].contains(self) }

    /// Its name in reports.
    package var text: String {
        switch self {
        case .crashInPayment: "paid, then the program is killed"
        case .crashInRequest: "sent, then the program is killed"
        case .lostResponse: "paid, but the response is lost"
        case .tooManyRequests: "paid, but the retry gets 429"
        case .newDay: "paid, then the day changes"
        case .rejection: "200, but rejected"
        case .lostRejection: "rejected, but the response is lost"
        case .unknownThenRejected: "202, then rejected"
        case .unknownThenAccepted: "202, then accepted"
        case .lostRequest: "the request is lost"
        case .lateRequest: "the request arrives late"
        case .earlyLookUp: "404, then accepted"
        case .unavailable: "paid, but each try gets 503"
        case .lateCancellation: "the cancellation is too late"
        case .lateResponse: "paid, but the response is late"
        case .backlog: "credits wait before the first poll"
        case .crashInPage: "killed while it books a page"
        case .repeatInPage: "a credit twice in one page"
        case .repeatInNextPage: "a credit again in the next page"
        case .failedEventPolls: "polls for events fail"
        case .crashAfterPage: "killed after it has booked a page"
        case .lateRepeat: "the first credit again, much later"
        case .emptyPage: "an empty page"
        case .failedAuthorisationPolls: "polls for authorisations fail"
        case .failedAnswers: "answers do not arrive"
        case .vanishedRequest: "an answer meets a cancellation"
        case .failedApproval: "an approved credit fails"
        case .sameReference: "a reference again, on the next day"
        }
    }
}
