import SuanpanClearingModel
import SuanpanWire

/// Why a replica should rather not lead, the gravest last (docs/internals/consensus.md#who-leads).
package enum Handicap: UInt8, CaseIterable, Sendable {
    case notPreferred, probation, unwanted
    // The others are faults.
    case behind, retreated, slowToClients, slow, onTrial, lacksRuns, stalled
    case unreached, diskFull, wrongClock, unreadable, stopping

    /// For the node's log.
    package var reason: String {
        switch self {
        case .notPreferred: "the cluster map prefers another node"
        case .probation: "it has had trouble lately"
        case .unwanted: "its replica moves away"
        case .behind: "it has much to apply"
        case .retreated: "its replies have lately reached clients late"
        case .slowToClients: "its replies reach clients late"
        case .slow: "its quorum is slow"
        case .onTrial: "its links have not carried a trial load yet"
        case .lacksRuns: "it lacks sorted runs"
        case .stalled: "it waits for a disk"
        case .unreached: "clients do not reach it"
        case .diskFull: "its disk is full"
        case .wrongClock: "its clock is wrong"
        case .unreadable: "it cannot read its log"
        case .stopping: "it stops"
        }
    }
}

/// A set of handicaps. Of two sets, the worse one has the gravest handicap in which they differ.
package struct Handicaps: OptionSet, Comparable, Sendable {
    package var rawValue: UInt16

    package init(rawValue: UInt16) { self.rawValue = rawValue }
    package init(_ handicaps: Handicap...) { rawValue = handicaps.reduce(0) { $0 | 1 << $1.rawValue } }

    package subscript(handicap: Handicap) -> Bool {
        get { rawValue >> handicap.rawValue & 1 == 1 }
        set { rawValue = rawValue & ~(1 << handicap.rawValue) | (newValue ? 1 : 0) << handicap.rawValue }
    }

    package static func < (a: Handicaps, b: Handicaps) -> Bool { a.rawValue < b.rawValue }

    /// Only the handicaps from `behind` on.
    var faults: Handicaps { subtracting(Handicaps(.notPreferred, .probation, .unwanted)) }
    var gravest: Handicap? { Handicap.allCases.last { self[$0] } }
}

/// What a replica says in every node heartbeat about its fitness to lead.
package struct Standing: WireStruct, Equatable, Sendable {
    package var handicaps = Handicaps()
    /// The lags and syncs that a commit would wait for at worst, if it led; `nil` = it could not be elected.
    package var pace: MonotonicTime.Span?

    package init(_ handicaps: Handicaps = [], pace: MonotonicTime.Span? = nil) {
        self.handicaps = handicaps
        self.pace = pace
    }

    package static let blank = Standing()

    package mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        var (hasQuorum, time) = (pace != nil, pace ?? .zero)
        try coder.field(&handicaps.rawValue)
        try coder.field(&hasQuorum, "flag that a replica reaches a quorum")
        try coder.span(&time)
        pace = hasQuorum ? time : nil
    }

    /// How this replica compares with a leader; `nil` = it would be no better. For slowness, a leader gives way only
    /// to a far faster quorum.
    ///
    /// - Parameter wait: for how long slow links or disks hold the leader up.
    /// - Returns: the handicaps that count in the comparison.
    package func betters(_ leader: Handicaps, wait: MonotonicTime.Span) -> Handicaps? {
        guard let pace else { return nil }
        let slowness = Handicaps(.slow, .stalled)
        let counted =
            pace * Lag.factor < wait ? handicaps.subtracting(slowness) : handicaps.union(leader.intersection(slowness))
        return counted < leader ? counted : nil
    }
}
