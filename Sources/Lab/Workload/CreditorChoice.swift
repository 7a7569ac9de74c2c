import SuanpanClearingModel
import SuanpanFaults

/// Draws creditors by their shard. All participants of the chosen shards are equally likely.
///
/// A debtor that is alone on its shard cannot pay anybody there, so `inside` leaves this debtor out. `across` leaves it
/// out too. So the only difference between the two is whether credits go to another shard.
struct CreditorChoice: Sendable {
    private let isInside: Bool
    private let slots: SlotMap
    /// Sorted by shard. `ranges` has the positions of each shard's participants in this list.
    private let participants: [ParticipantID]
    private let ranges: [Range<Int>]

    /// - Returns: `nil` for `LoadCredits.mix`.
    init?(_ credits: LoadCredits, population: Population, slots: SlotMap) {
        guard credits != .mix else { return nil }
        isInside = credits == .inside
        self.slots = slots
        let currency = population.banks.first.flatMap { bank in
            population.participants.first { $0.id == bank.participant }?.currency
        }
        let candidates = population.participants.filter {
            $0.currency == currency && $0.status.mayReceive && $0.kind != .settlementAgent
        }.map(\.id)
        let homes = Dictionary(grouping: candidates) { slots.home(of: $0) }
        let last = homes.keys.max() ?? .directory
        var grouped: [ParticipantID] = []
        ranges = (0...last.rawValue).map { shard in
            let start = grouped.count
            grouped += homes[ShardID(shard)] ?? []
            return start..<grouped.count
        }
        participants = grouped
    }

    /// Whether at least one debtor has a possible creditor.
    var isPossible: Bool { ranges.contains { $0.count > 1 && (isInside || $0.count < participants.count) } }

    /// Draws a creditor for a debtor. Returns `nil` for a debtor that is left out.
    @inline(__always)
    func draw(for debtor: ParticipantID, _ random: inout SeededRandom) -> ParticipantID? {
        let shard = Int(slots.home(of: debtor).rawValue)
        guard shard < ranges.count else { return nil }
        let own = ranges[shard]
        guard own.count > 1 else { return nil }
        if isInside {
            let index = own.lowerBound + Int(random.below(UInt64(own.count)))
            if participants[index] != debtor { return participants[index] }
            return participants[index + 1 < own.upperBound ? index + 1 : own.lowerBound]
        }
        let others = participants.count - own.count
        guard others > 0 else { return nil }
        let index = Int(random.below(UInt64(others)))
        return participants[index < own.lowerBound ? index : index + own.count]
    }
}
