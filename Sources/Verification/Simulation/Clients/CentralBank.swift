import ClearingModel
import Wire

/// The books of the simulated central bank. Nothing ever happens to them.
struct CentralBank {
    /// The money of a direct participant, and of those that it sponsors.
    struct Account {
        let owner: ParticipantID
        fileprivate(set) var balance: Int128 = 0
        /// Deposits less withdrawals.
        fileprivate(set) var prefunded: Int128 = 0
        /// A deposit or withdrawal that the ledger may not have decided yet. An account never has two of them.
        fileprivate(set) var order: Instruction?
        /// How many ids the order has had.
        fileprivate var attempts = 0

        /// By how much the balance changes if the ledger accepts the order.
        var underWay: Int128 {
            guard let order else { return 0 }
            return order.kind == .deposit ? Int128(order.amount) : -Int128(order.amount)
        }
    }

    /// More than a participant pays in one world.
    private static let plenty: UInt64 = 100_000_000_000

    private let parameters: WorldParameters
    private var random: SeededRandom
    /// Account n belongs to participant n + 1.
    private(set) var accounts: [Account]
    /// The digests of the settled windows, from window 1 on.
    private var digests: [UInt64] = []
    /// In a world with fingerprints of 12 bits, a day may have no free id left. After so many attempts, the central
    /// bank gives the order up.
    private static let timeout = 1_000
    /// The number of ids that orders have had.
    private var ids: UInt64 = 0
    /// What participants deposit as soon as they can.
    private var savings: [(owner: ParticipantID, amount: UInt64)] = []
    /// Whether participants come again and again.
    private var hasVisitors = false

    init(_ parameters: WorldParameters, seed: UInt64) {
        self.parameters = parameters
        random = SeededRandom(seed: seed ^ 0xCE27)
        accounts = (1...UInt32(parameters.participants)).map { Account(owner: ParticipantID($0)) }
    }

    private func place(of owner: ParticipantID) -> Int { Int(owner.rawValue) - 1 }
    subscript(owner: ParticipantID) -> Account { accounts[place(of: owner)] }

    // MARK: Deposits and withdrawals

    /// The safety phase begins. Participants that pay only what they have prefunded make their first deposit.
    mutating func open() {
        hasVisitors = true
        guard parameters.isPrefunded else { return }
        for account in accounts {
            let isPoor = random.below(100) < parameters.poorParticipants
            savings.append((account.owner, isPoor ? random.within(1...200_000) : Self.plenty))
        }
    }

    /// The faults are over. The same participants deposit enough for the rest of the world.
    mutating func beginLiveness() {
        hasVisitors = false
        if parameters.isPrefunded { savings = accounts.map { ($0.owner, Self.plenty) } }
    }

    /// Perhaps a participant deposits or withdraws. Called about a hundred times in a simulated second.
    mutating func serve(on day: BusinessDay) {
        if let next = savings.firstIndex(where: { self[$0.owner].order == nil }) {
            let (owner, amount) = savings.remove(at: next)
            return take(.deposit, amount, of: owner, on: day)
        }
        guard hasVisitors, random.oneIn(20) else { return }
        let account = random.pick(accounts)
        guard account.order == nil else { return }
        let amount = random.within(1...200_000)
        if random.oneIn(2) { return take(.deposit, amount, of: account.owner, on: day) }
        // Some want everything, although they may need it for windows that are not settled.
        let wantsAll = (1...1_000_000).contains(account.balance) && random.oneIn(2)
        take(.withdrawal, wantsAll ? UInt64(account.balance) : amount, of: account.owner, on: day)
    }

    private mutating func take(
        _ kind: InstructionKind, _ amount: UInt64, of owner: ParticipantID, on day: BusinessDay
    ) {
        let currency = parameters.currency(of: owner)
        let order = Instruction(id: .none, kind: kind, amount: amount, currency: currency, creditor: .none)
        accounts[place(of: owner)].attempts = 0
        accounts[place(of: owner)].order = renamed(order, owner, day)
    }

    /// The ledger will never decide an order under its present id, so the order gets another one.
    mutating func rename(_ order: Instruction, on day: BusinessDay) {
        let owner = order.id.debtor
        guard self[owner].order == order else { return }
        accounts[place(of: owner)].attempts += 1
        let isHopeless = self[owner].attempts == Self.timeout
        accounts[place(of: owner)].order = isHopeless ? nil : renamed(order, owner, day)
    }

    private mutating func renamed(_ order: Instruction, _ owner: ParticipantID, _ day: BusinessDay) -> Instruction {
        ids += 1
        var order = order
        order.id = TransactionID(debtor: owner, instructing: parameters.agent, day: day, sequence: ids)
        return order
    }

    /// The ledger has decided an order. It may say so several times.
    mutating func decided(_ order: Instruction, isAccepted: Bool) {
        let account = self[order.id.debtor]
        guard account.order == order else { return }
        let place = place(of: account.owner)
        accounts[place].order = nil
        guard isAccepted else { return }
        accounts[place].balance += account.underWay
        accounts[place].prefunded += account.underWay
    }

    /// What is still to be decided, for the report of a violation.
    var openOrders: [String] {
        accounts.compactMap(\.order).map { "\($0.id) of the central bank is not decided" }
            + savings.map { "participant \($0.owner) waits to prefund \($0.amount)" }
    }

    // MARK: Windows

    /// The last window that the bank has settled; 0 = none.
    var settled: WindowID { WindowID(UInt32(digests.count)) }

    /// What a settled window was settled with; `nil` if the bank has not settled it.
    func digest(of window: WindowID) -> UInt64? {
        window > .zero && window <= settled ? digests[Int(window.rawValue) - 1] : nil
    }

    /// Settles the next window. Participants that lack money pay their due. Another window changes nothing.
    mutating func settle(_ window: WindowID, digest: UInt64, _ rows: [SettlementRow]) {
        guard window == settled.next else { return }
        digests.append(digest)
        for row in rows { accounts[place(of: row.participant.direct)].balance += row.net + Int128(row.due) }
    }
}
