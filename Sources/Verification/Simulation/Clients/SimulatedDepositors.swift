import SuanpanClearingModel
import SuanpanSettlement

/// The participants as customers of the central bank. They deposit and withdraw, each one transfer at a time.
struct SimulatedDepositors {
    /// More than a participant pays in one world.
    private static let plenty: UInt64 = 100_000_000_000

    private let parameters: WorldParameters
    private var random: SeededRandom
    /// What participants deposit as soon as they can.
    private(set) var savings: [(owner: ParticipantID, amount: UInt64)] = []
    /// Whether participants come again and again.
    private var hasVisitors = false

    init(_ parameters: WorldParameters, seed: UInt64) {
        self.parameters = parameters
        random = SeededRandom(seed: seed ^ 0xCE27)
    }

    /// The direct participants.
    var owners: [ParticipantID] { (1...UInt32(parameters.participants)).map { ParticipantID($0) } }

    /// The safety phase begins. Participants that pay only what they have prefunded make their first deposit.
    mutating func open() {
        hasVisitors = true
        guard parameters.isPrefunded else { return }
        for owner in owners {
            let isPoor = random.below(100) < parameters.poorParticipants
            savings.append((owner, isPoor ? random.within(1...200_000) : Self.plenty))
        }
    }

    /// The faults are over. The same participants deposit enough for the rest of the world.
    mutating func beginLiveness(_ bank: inout CentralBank) {
        hasVisitors = false
        bank.behaviour.short = []
        if parameters.isPrefunded { savings = owners.map { ($0, Self.plenty) } }
    }

    /// Perhaps a participant deposits, withdraws, or runs out of money. Called about a hundred times in a simulated
    /// second.
    mutating func visit(_ bank: inout CentralBank, on day: BusinessDay, at time: WallTime) {
        guard !savings.isEmpty || hasVisitors && random.oneIn(parameters.cashPace) else { return }
        let busy = bank.openTransfers.map(\.participant)
        var owner = random.pick(owners)
        var amount = random.within(1...200_000)
        var isWithdrawal = random.oneIn(2)
        if !savings.isEmpty {
            guard let next = savings.firstIndex(where: { !busy.contains($0.owner) }) else { return }
            (owner, amount) = savings.remove(at: next)
            isWithdrawal = false
        } else if busy.contains(owner) {
            return
        } else if mayDefault, random.oneIn(400 / parameters.cashPace) {
            // About every four seconds, at any pace.
            bank.behaviour.short = [owner]
        } else if isWithdrawal, (1...1_000_000).contains(bank.balance(of: owner)), random.oneIn(2) {
            // Some want everything, although they may need it for windows that are not settled.
            amount = UInt64(bank.balance(of: owner))
        }
        let participant = Participant(id: owner, kind: .bank, currency: parameters.currency(of: owner), netDebitCap: 0)
        // Whoever is short cannot deposit.
        _ = try? bank.open(amount, of: participant, by: parameters.agent, isWithdrawal: isWithdrawal, on: day, at: time)
    }

    /// A default may last into the liveness phase. Other debtors must then be left on its shard.
    private var mayDefault: Bool { !parameters.isPrefunded && parameters.participants >= 8 * parameters.shards }
}
