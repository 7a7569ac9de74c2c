import SuanpanClearingModel
import SuanpanText

/// What a run knows of the user's program: what it has believed, and what the ledger says. Times are those of the
/// `RunRecord`.
package struct ProgramRecord: Codable, Sendable {
    /// A payment to or from one of the program's participants, as the ledger has it in the end.
    package struct Payment: Codable, Sendable {
        /// The ledger's id.
        package var id: String
        package var instructing, creditor: ParticipantID
        /// In minor units.
        package var amount: UInt64 = 0
        package var isRefund = false
        package var hasMessage = true
        /// The name of the `Outcome`.
        package var outcome: String
        /// When it got this outcome.
        package var time: Double
        /// When it was reserved, if the program had to authorise it.
        package var requested: Double?
        /// Whether the program's approval or decline has decided it.
        package var isAnswered = false
        /// Notes, claims, deposits and bare signings do not.
        package var movesMoney = true
        /// Whether the cluster has lost an outcome of it, in a disaster. Then no belief about it is wrong.
        package var wasLost = false

        package init(id: String, instructing: ParticipantID, creditor: ParticipantID, outcome: Outcome, time: Double) {
            self.id = id
            self.instructing = instructing
            self.creditor = creditor
            self.outcome = outcome.name
            self.time = time
        }

        var isAccepted: Bool { outcome == Outcome.accepted.name }
        var isPaid: Bool { isAccepted && movesMoney }
        package var isApproved: Bool { isAccepted && isAnswered }
        package var isOpen: Bool { outcome == Outcome.reserved.name }
        var hasTimedOut: Bool { [Outcome.debtorTimeout.name, Outcome.creditorTimeout.name].contains(outcome) }
    }

    /// How many seconds a program may take to come back after a fault, and to book the last credit.
    package static let patience = 30.0
    /// How many seconds it may take to start, and to end after SIGTERM.
    package static let grace = 60.0
    /// How many seconds it may take to respond to an authorisation request.
    package static let responseTime = 5.0

    package var command: [String]
    /// The program's participant, and its counterparty, for which it may act too.
    package var participants: [ParticipantID]
    /// The lines of its journal, unchanged.
    package var journal: [String] = []
    /// In the order of time.
    package var payments: [Payment] = []
    /// Whether `payments` has everything that the cluster has decided.
    package var isComplete = true
    /// When it gave its first sign of life.
    package var began = 0.0
    /// The program was told to stop only when it had had the time to deal with all that came before this moment.
    /// `nil` = it has ended by itself.
    package var dueUntil: Double?
    package var ended = 0.0
    package var exitCode: Int32 = 0
    /// Whether it still ran at the end of its grace time.
    package var wasKilled = false
    package var traps = TrapRecord(planned: [])

    package init(command: [String], participants: [ParticipantID]) {
        self.command = command
        self.participants = participants
    }

    /// The end of a command line that runs the program again.
    var commandSuffix: String { " -- " + command.map(\.shellWord).joined(separator: " ") }
}
