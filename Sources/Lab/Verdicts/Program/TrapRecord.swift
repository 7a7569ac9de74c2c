import SuanpanFaults

/// What the gateway has seen of a user's program, and which traps it has set. Times are those of the `RunRecord`.
package struct TrapRecord: Codable, Sendable {
    package struct Hit: Codable, Sendable {
        package var trap: Trap
        /// The ledger's id.
        package var payment: String?
        package var time: Double

        package init(_ trap: Trap, payment: String? = nil, time: Double) {
            self.trap = trap
            self.payment = payment
            self.time = time
        }
    }

    /// Requests of one kind that have followed each other closely, and have got the same HTTP status.
    package struct Requests: Codable, Sendable {
        let kind: ProgramRequest.Kind
        /// `nil` = no response.
        let status: UInt?
        let begin: Double
        package var end: Double
    }

    /// Whether a program has met a trap.
    package enum Result: Equatable, Sendable {
        case met, missed
        case notApplicable(because: String)
    }

    /// Empty if the scenario has no traps.
    package var planned: [Trap]
    package var hits: [Hit] = []
    package private(set) var requests: [Requests] = []
    /// When the program was killed, and started again.
    package var crashes: [Double] = []

    package init(planned: [Trap]) { self.planned = planned }

    package mutating func add(_ kind: ProgramRequest.Kind, status: UInt?, begin: Double, end: Double) {
        if let last = requests.lastIndex(where: { $0.kind == kind && $0.status == status }),
            requests[last].begin <= begin, begin < requests[last].end + 0.3
        {
            requests[last].end = max(requests[last].end, end)
        } else {
            requests.append(Requests(kind: kind, status: status, begin: begin, end: end))
        }
    }

    package func hasSeen(_ kind: ProgramRequest.Kind) -> Bool { requests.contains { $0.kind == kind } }

    /// - Parameters:
    ///   - isBank: whether the program has booked or answered anything for its own participant.
    ///   - approves: whether it has approved a credit.
    package func result(of trap: Trap, isBank: Bool, approves: Bool) -> Result {
        guard trap.isForPayer || isBank || hasSeen(.authorisationPoll) else {
            return .notApplicable(because: "it books no credits")
        }
        if hits.count(where: { $0.trap == trap }) >= trap.hits { return .met }
        if trap.isForPayer, !hasSeen(.payment) { return .notApplicable(because: "it sends no HTTPS payment") }
        if !trap.isForPayer, !hasSeen(trap.request) { return .notApplicable(because: "it sends no such request") }
        guard planned.contains(trap) else {
            return .notApplicable(because: trap.isCrash ? "only with --crash" : "only without --dir")
        }
        return switch trap {
        case .earlyLookUp: .notApplicable(because: "no such look-up came")
        case .lateCancellation: .notApplicable(because: "no such cancellation came")
        // A payer may learn an outcome from its events, or from an ISO 20022 status request.
        case .tooManyRequests
        where (hasSeen(.eventPoll) || hasSeen(.lookUp)) && hits.contains { $0.trap == .lostResponse }:
            .notApplicable(because: "no retry came")
        case .failedApproval where !approves: .notApplicable(because: "it approves nothing")
        default: .missed
        }
    }
}
