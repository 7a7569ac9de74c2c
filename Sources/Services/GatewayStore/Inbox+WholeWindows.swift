import SuanpanClearingModel
import SuanpanSQL

// A closed report shows whether the inbox has all payments of a window, but it has no deposits or withdrawals. They
// are decided in the participant's own shard. So the inbox has them all only if the window began after its gap there.

extension Inbox {
    /// Whether the inbox has every deposit and withdrawal of a window that it has followed to its end.
    package func hasAllCash(of participant: ParticipantID, in window: WindowID) async throws -> Bool {
        try await run { [topology] file in
            if let first = try file.firstWholeWindow(of: participant), first <= window { return true }
            // An event after the gap, in an earlier window, shows it too.
            let earlier = try file.database.run(
                """
                SELECT since FROM events INDEXED BY windows WHERE participant = $1 AND window < $2 AND shard = $3
                ORDER BY window DESC, shard DESC, position DESC LIMIT 1
                """, Value(participant.rawValue), Value(window.rawValue),
                Value(topology.slots.home(of: participant).rawValue))
            return earlier.first.map { $0[0].integer >= file.homeGap(of: participant) } ?? false
        }
    }

    /// Stores the first whole window of the participants that have a new gap.
    ///
    /// - Parameter window: finds a window of a shard that has begun after all records that the shard has forgotten.
    package func noteWholeWindows(
        of participants: Set<ParticipantID>, window: @Sendable (ShardID) async throws -> WindowID
    ) async throws {
        let gaps = try await run { file in
            try participants.filter { try file.firstWholeWindow(of: $0) == nil }.map { ($0, file.homeGap(of: $0)) }
        }
        for (shard, gaps) in Dictionary(grouping: gaps, by: { topology.slots.home(of: $0.0) }) {
            let first = try await window(shard)
            try await run { file in
                try file.transaction {
                    for (participant, gap) in gaps where file.homeGap(of: participant) == gap {
                        try file.store(first, asFirstWholeOf: participant)
                    }
                }
            }
        }
    }
}

extension InboxFile {
    fileprivate func homeGap(of participant: ParticipantID) -> UInt64 {
        progress(of: participant)[Int(topology.slots.home(of: participant).rawValue) - 1].gap
    }

    /// `nil` = it is not known yet for the present gap.
    func firstWholeWindow(of participant: ParticipantID) throws -> WindowID? {
        let gap = homeGap(of: participant)
        guard gap > 0 else { return .zero }
        let statement = "SELECT window FROM whole_windows WHERE participant = $1 AND gap = $2"
        return try database.run(statement, Value(participant.rawValue), Value(gap)).first
            .map { WindowID(UInt32(clamping: $0[0].integer)) }
    }

    func store(_ window: WindowID, asFirstWholeOf participant: ParticipantID) throws {
        try database.run(
            "INSERT OR REPLACE INTO whole_windows VALUES ($1, $2, $3)", Value(participant.rawValue),
            Value(homeGap(of: participant)), Value(window.rawValue))
    }
}
