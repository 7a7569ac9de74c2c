/// The participants of a generated cluster. Their shares of the load are as uneven as in reality.
///
/// Participants 1 to 16 are payment institutions, which instruct. The last participant is the settlement agent. All
/// others are banks. Two institutions send 92% of all instructions, so they also receive most credits. One bank pays a
/// quarter of what banks pay. The same count and seed always give the same population, so setup, import and load
/// generator need not exchange it.
public struct Population: Hashable, Sendable {
    /// A participant and its share of a total, from 0 to 1.
    public struct Share: Hashable, Sendable {
        public var participant: ParticipantID
        public var share: Double
        public init(participant: ParticipantID, share: Double) {
            self.participant = participant
            self.share = share
        }
    }

    /// How large the net debit caps are.
    public enum Caps: Sendable {
        /// No load reaches them, whoever pays and however fast. For measurements.
        case ample
        /// One large payment reaches the cap of a small bank. The usual loads stay below the caps for hours.
        case realistic
    }

    public static let instructingCount = 16
    public static let minimumCount = instructingCount + 3
    /// Renminbi, ISO 4217.
    public static let currency: UInt16 = 156
    /// The floor limit of a cluster with simulated banks: 200.00. Wallets let people pay about this much without a
    /// password. Most purchases cost less.
    public static let smallAmount: UInt64 = 20_000
    /// The part of all payments that are payouts. The debtor of a payout is the institution itself.
    public static let payoutShare = 12.0 / 89.0

    /// Shares of the nine largest debtor banks. The other banks divide the rest by Zipf's law.
    private static let largestBanks = [0.265, 0.086, 0.066, 0.063, 0.054, 0.052, 0.048, 0.047, 0.043]
    private static let largestInstructing = [0.52, 0.40]

    /// In ascending order of ids.
    public var participants: [Participant]
    /// One permission for each institution: it may debit every bank, with every payment kind.
    public var permissions: [Permission]
    /// Institutions with their shares of all instructions, largest first.
    public var instructing: [Share]
    /// Banks with their shares of what banks pay, largest first.
    public var banks: [Share]

    /// - Parameters:
    ///   - count: number of participants, at least `minimumCount`.
    ///   - seed: decides the order of the smaller banks.
    ///   - banksAuthorise: whether payments above `smallAmount` need the authorisation of the debtor's bank. Otherwise
    ///     no payment needs it.
    public static func generate(
        count: Int = 3_000, seed: UInt64 = 1, banksAuthorise: Bool = false, caps: Caps = .ample
    ) -> Population {
        precondition(
            count >= minimumCount && count <= Limits.maximumParticipants,
            "a generated population has \(minimumCount) to \(Limits.maximumParticipants) participants")
        let institutions = shares(
            ids: (1...UInt32(instructingCount)).map { ParticipantID($0) }, largest: largestInstructing)
        var bankIDs = (UInt32(instructingCount) + 1..<UInt32(count)).map { ParticipantID($0) }
        var random = SeededRandom(seed: seed)
        let fixed = min(largestBanks.count, bankIDs.count)
        for last in stride(from: bankIDs.count - 1, to: fixed, by: -1) {
            bankIDs.swapAt(last, fixed + Int(random.below(UInt64(last - fixed + 1))))
        }
        let banks = shares(ids: bankIDs, largest: largestBanks)
        // An institution pays its own payouts; each bank pays its share of the rest.
        let debits =
            institutions.map { ($0.participant, $0.share, ParticipantKind.paymentInstitution) }
            + banks.map { ($0.participant, $0.share, ParticipantKind.bank) }
        let payers = debits.map { id, share, kind in
            Participant(id: id, kind: kind, currency: currency, netDebitCap: netDebitCap(caps, kind, share: share))
        }
        // The settlement agent moves money between the participants and the central bank, and makes no payments.
        let agent = Participant(
            id: ParticipantID(UInt32(count)), kind: .settlementAgent, currency: currency, netDebitCap: 0)
        return Population(
            participants: payers.sorted { $0.id < $1.id } + [agent],
            permissions: institutions.map {
                Permission(
                    instructing: $0.participant, debtors: .every(.bank), maximumAmount: Limits.maximumAmount,
                    floorLimit: banksAuthorise ? smallAmount : nil, reservedCap: Limits.maximumAmount)
            },
            instructing: institutions, banks: banks)
    }

    /// The participants that send records, and so need certificates: the institutions and the settlement agent.
    public var certified: [ParticipantID] {
        instructing.map(\.participant) + participants.filter { $0.kind == .settlementAgent }.map(\.id)
    }

    /// The participants that get a fixed shard, with their share of all debits: those with 1/64 or more.
    public var largest: [(participant: ParticipantID, share: Double)] {
        let debits =
            banks.map { ($0.participant, $0.share * (1 - Self.payoutShare)) }
            + instructing.map { ($0.participant, $0.share * Self.payoutShare) }
        return debits.filter { $0.1 >= 1.0 / 64 }.sorted { ($1.1, $0.0) < ($0.1, $1.0) }
            .map { (participant: $0.0, share: $0.1) }
    }

    private static func netDebitCap(_ caps: Caps, _ kind: ParticipantKind, share: Double) -> UInt64 {
        switch caps {
        case .ample:
            // Four times what the participant pays in an hour at a million payments a second, at 520.00 on average.
            // It is always enough for ten of the largest single amounts.
            let anHour = 1e6 * 3_600 * 52_000 * 4
            let part = kind == .bank ? share : share * payoutShare * 20
            return min(max(UInt64(part * anHour), 10 * Limits.maximumAmount), Limits.maximumNetDebitCap)
        case .realistic:
            // The banks share 10 billion, with at least 100,000.00 each. Under load they receive more in payouts than
            // they pay. The institutions make those payouts, and share 500 billion: over a billion payments.
            let exact = max(UInt64((share * (kind == .bank ? 1e12 : 5e13)).rounded()), 10_000_000)
            var unit: UInt64 = 1
            while exact / unit >= 100 { unit *= 10 }
            return exact / unit * unit
        }
    }

    /// Gives the first ids the shares in `largest`. The other ids divide the rest by Zipf's law with exponent 1.
    private static func shares(ids: [ParticipantID], largest: [Double]) -> [Share] {
        let rest = max(ids.count - largest.count, 0)
        let left = 1 - largest.reduce(0, +)
        let harmonic = (0..<rest).reduce(0.0) { $0 + 1 / Double($1 + 1) }
        let all = ids.indices.map { index in
            index < largest.count ? largest[index] : left / harmonic / Double(index - largest.count + 1)
        }
        let total = all.reduce(0, +)
        // In a small population the first bank of the rest may have a larger share than the last of `largest`.
        return zip(ids, all).map { Share(participant: $0, share: $1 / total) }
            .sorted { ($1.share, $0.participant) < ($0.share, $1.participant) }
    }
}
