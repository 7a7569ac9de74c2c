import SuanpanClearingModel

/// Finds quorums. Groups are small, so counting is faster than sorting and needs no memory.
package enum Quorum {
    package enum Outcome: Hashable, Sendable {
        case won
        case lost
        case undecided
    }

    /// The highest value that a quorum of the voters has reached; `nil` if there are no voters.
    package static func reached<Value: Comparable>(by members: Membership, _ value: (ReplicaID) -> Value) -> Value? {
        var best: Value?
        for voter in members.voters {
            let candidate = value(voter)
            if let best, candidate <= best { continue }
            var count = 0
            for other in members.voters where value(other) >= candidate { count += 1 }
            if count >= members.quorum { best = candidate }
        }
        return best
    }

    /// The least time that is enough for every voter of some quorum; `nil` if too few voters have a time.
    package static func fastest(
        in members: Membership, _ time: (ReplicaID) -> MonotonicTime.Span?
    ) -> MonotonicTime.Span? {
        // `reached` finds the highest value, so the times count down from the largest number.
        let fastest = reached(by: members) { voter in time(voter).map { UInt64.max - $0.nanoseconds } ?? 0 }
        return fastest.flatMap { $0 > 0 ? MonotonicTime.Span(nanoseconds: .max - $0) : nil }
    }

    /// The state of a vote. `vote` returns `nil` for a voter that has not replied. Without voters nobody is elected.
    package static func outcome(of members: Membership, _ vote: (ReplicaID) -> Bool?) -> Outcome {
        let granted = members.voters.count(where: { vote($0) == true })
        let open = members.voters.count(where: { vote($0) == nil })
        if granted >= members.quorum { return .won }
        return granted + open >= members.quorum ? .undecided : .lost
    }
}
