import SuanpanClearingModel
import SuanpanWire

/// The debits and credits of one participant in one window.
struct Position: BitwiseCopyable, Equatable {
    var debits: UInt128 = 0
    var credits: UInt128 = 0
    var debitCount: UInt64 = 0
    var creditCount: UInt64 = 0

    var isZero: Bool { self == Position() }
    var net: Int128 { Int128(credits) - Int128(debits) }

    mutating func add(_ line: CreditLine) {
        credits += UInt128(line.amount)
        // A wrong number from another shard must not stop every replica that applies the batch.
        creditCount &+= line.count
    }

    /// Another shard has paid `new` to the participant, and not `old`. Credits that are too high are taken back. If the
    /// window has too few of them, the rest becomes a debit.
    mutating func correct(_ old: CreditSum, to new: CreditSum) {
        if new.amount >= old.amount {
            credits += new.amount - old.amount
        } else {
            let taken = min(old.amount - new.amount, credits)
            credits -= taken
            debits += old.amount - new.amount - taken
        }
        if new.count >= old.count {
            creditCount &+= new.count - old.count
        } else {
            creditCount -= min(old.count - new.count, creditCount)
        }
    }
}

extension Position: WireStruct {
    static let blank = Position()

    mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&debits)
        try coder.field(&credits)
        try coder.field(&debitCount)
        try coder.field(&creditCount)
        // No sum of 2⁴⁰ records reaches this limit. Below it, nets and available amounts fit in 128 bits.
        try coder.check((debits | credits) >> 104 == 0, "position", debitCount)
    }
}

/// The positions of this shard's participants in a window, from its cut-off until the shard settles it.
///
/// Only participants with payments are in it. So a shard can have many such windows, while another shard is down.
struct EndedWindow {
    /// The result of a window for a direct participant, together with those that it sponsors.
    struct Gain {
        var net: Int128 = 0
        /// The obligation that the central bank has to collect. Known when the window is closed.
        var due: UInt128 = 0

        /// By how much settlement changes the participant's balance.
        var money: Int128 { net + Int128(due) }
    }

    let id: WindowID
    /// By account slot.
    private(set) var positions: [Int: Position] = [:]
    /// By the account slot of the direct participant.
    private var gains: [Int: Gain] = [:]

    /// By how much settlement changes each direct participant's balance, by its account slot.
    var money: [(slot: Int, amount: Int128)] { gains.keys.sorted().map { ($0, gains[$0]?.money ?? 0) } }

    init(_ id: WindowID) { self.id = id }

    /// - Parameter holder: the participant itself if it is direct, otherwise its sponsor.
    mutating func set(_ position: Position, of slot: Int, holder: Int) {
        positions[slot] = position
        gains[holder, default: Gain()].net += position.net
    }

    mutating func book(_ amount: Int128, for slot: Int, holder: Int, _ change: (inout Position) -> Void) {
        var position = positions[slot] ?? Position()
        change(&position)
        positions[slot] = position.isZero ? nil : position
        gains[holder, default: Gain()].net += amount
    }

    /// Whoever has a due has a position too, also without payments of its own.
    mutating func setDue(_ due: UInt128, of slot: Int) {
        if positions[slot] == nil { positions[slot] = Position() }
        gains[slot, default: Gain()].due = due
    }

    func gain(of slot: Int) -> Gain { gains[slot] ?? Gain() }

    /// The account slots of all participants in this window, ascending.
    var slots: [Int] { positions.keys.sorted() }
}
