import ClearingModel
import Faults
import LocalCluster
import Reports

/// The cluster behind a console: what the console shows, and what its buttons do. `suanpan console` has the real one.
///
/// Each call may take seconds, so the console makes it on a thread that may wait. An error's description is shown to
/// the user: it says what is wrong and what to do.
public protocol ConsoleSource: Sendable {
    /// Where the cluster stands. Called twice a second.
    func look() throws -> ClusterSnapshot
    /// The settlement windows. Called every two seconds while somebody watches.
    func clearing() throws -> ClearingSnapshot
    /// What became of a payment. An id that does not exist is a story too, and no error.
    func payment(_ id: TransactionID) throws -> PaymentTrace
    /// Earlier measurements, the newest first.
    func runs() -> [MeasuredRun]
    /// The report of a run: a whole page of HTML.
    ///
    /// - Parameter name: as in `MeasuredRun.name`. It comes from outside.
    func report(of name: String) throws -> String
    /// What a fault would break, for people: `shards 3, 7 and 9 get another leader`. Causes nothing.
    func preview(_ fault: Fault) throws -> [String]
    /// Causes a fault. It lasts until `heal`.
    func begin(_ fault: Fault) throws -> ActiveFault
    /// Ends the faults with these numbers, or all of them, and returns them.
    func heal(_ numbers: [Int]) throws -> [ActiveFault]
}

/// The cluster at one moment.
public struct ClusterSnapshot: Sendable {
    /// In nanoseconds of `Deadline.now`.
    public var time: UInt64
    public var directory: Workspace
    public var status: ClusterStatus
    public var faults: [ActiveFault]
    /// Whether the nodes take faults of links, disks and clocks. Other faults are always possible.
    public var allowsFaults: Bool

    /// - Parameter directory: the cluster's directory. The commands on the page name it.
    public init(
        time: UInt64, directory: Workspace = Workspace(), status: ClusterStatus, faults: [ActiveFault],
        allowsFaults: Bool
    ) {
        self.time = time
        self.directory = directory
        self.status = status
        self.faults = faults
        self.allowsFaults = allowsFaults
    }
}

/// The settlement windows, for people.
public struct ClearingSnapshot: Sendable, Equatable {
    public struct Window: Sendable, Equatable {
        public var number: UInt32
        /// `open`, `settled`, `closing: waits for credits of shard 3` …
        public var state: String
        /// `nil` = the sums are not final yet.
        public var payments: UInt64?
        /// The sum of the payments, and what is due, in minor units. Also `nil` if the window has several currencies.
        public var amount: UInt128?
        public var due: UInt128?

        public init(number: UInt32, state: String) {
            self.number = number
            self.state = state
        }
    }

    /// What a participant owes (negative) or is owed, in minor units.
    public struct Net: Sendable, Equatable {
        public var participant: UInt32
        public var amount: Int128
        public init(participant: UInt32, amount: Int128) {
            self.participant = participant
            self.amount = amount
        }
    }

    /// How much a participant can still pay.
    public struct Room: Sendable, Equatable {
        public var participant: UInt32
        public var available: Int128
        /// What it could pay if it had not paid or received anything since the last settlement.
        public var whole: Int128
        public init(participant: UInt32, available: Int128, whole: Int128) {
            self.participant = participant
            self.available = available
            self.whole = whole
        }
    }

    /// The open window, and the last ones. The newest comes first.
    public var windows: [Window] = []
    /// The participants of the last closed window that owe most or are owed most, ascending by amount.
    public var nets: [Net] = []
    /// Large payers.
    public var rooms: [Room] = []

    public init() {}
}

/// What became of a payment.
public struct PaymentTrace: Sendable, Equatable {
    public struct Fact: Sendable, Equatable {
        public var name: String
        public var text: String
        public init(_ name: String, _ text: String) {
            self.name = name
            self.text = text
        }
    }

    /// `accepted`, or `insufficientFunds (AM04)`.
    public var headline: String
    public var mark: Mark
    /// What to do next; `nil` = nothing.
    public var advice: String?
    /// Where it was decided, which replicas have it, when the creditor got the money …
    public var facts: [Fact]

    public init(headline: String, mark: Mark, advice: String?, facts: [Fact]) {
        self.headline = headline
        self.mark = mark
        self.advice = advice
        self.facts = facts
    }
}

/// An earlier run of `suanpan chaos`, `bench` or the like.
public struct MeasuredRun: Sendable, Equatable {
    public var name: String
    /// `valid`, `failed` …
    public var verdict: String
    /// Milliseconds since 1970.
    public var started: UInt64
    public init(name: String, verdict: String, started: UInt64) {
        self.name = name
        self.verdict = verdict
        self.started = started
    }
}
