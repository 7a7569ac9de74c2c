import SuanpanClearingModel

/// What a chaos run tells the gateway about a user's program.
package struct TrapPlan: Codable, Hashable, Sendable {
    /// The program's own bank. The program may pay as its counterparty too.
    package let participant: ParticipantID
    /// The run's own banks. Only the answers to their payments meet traps.
    package let senders: [ParticipantID]
    /// Without traps, the gateway only notes the program's requests.
    package var traps: [Trap]

    package init(participant: ParticipantID, senders: [ParticipantID], traps: [Trap]) {
        self.participant = participant
        self.senders = senders
        self.traps = traps
    }
}

/// What the gateway tells a chaos run about a user's program.
package enum TrapNote: Codable, Sendable {
    case request(ProgramRequest)
    /// `payment` is the ledger's id of the payment that the trap has hit, if any.
    case hit(Trap, payment: String?, at: WallTime)
    /// The gateway waits until the run has done its part of a trap. `record` has the bytes of an `Instruction`.
    case task(Trap, record: [UInt8]?, number: UInt32)
}

/// A request of a user's program, as the gateway has seen it.
package struct ProgramRequest: Codable, Sendable {
    package enum Kind: String, CaseIterable, Codable, Sendable {
        case payment, lookUp, cancellation, eventPoll, authorisationPoll, answer, other
    }

    package let kind: Kind
    package let begin, end: WallTime
    /// The HTTP status; `nil` = the program has got no response.
    package let status: UInt?

    package init(_ kind: Kind, begin: WallTime, end: WallTime, status: UInt?) {
        self.kind = kind
        self.begin = begin
        self.end = end
        self.status = status
    }
}
