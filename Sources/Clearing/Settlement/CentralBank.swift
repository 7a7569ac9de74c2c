import ClearingModel
import Text

/// The books of a simulated central bank: the money that the settlement agent holds there for each participant.
///
/// A participant also has an account of its own at the central bank. The books do not show it. It is always full,
/// unless the participant is `short`.
package struct CentralBank: Codable, Hashable, Sendable {
    package struct Account: Codable, Hashable, Sendable {
        /// A direct participant. Its account is also for those that it sponsors.
        package let participant: UInt32
        package let currency: UInt16
        /// In minor units.
        package fileprivate(set) var money: Int128 = 0
    }

    /// A settled window.
    package struct Booking: Codable, Hashable, Sendable {
        package let window: UInt32
        /// The digest as 16 hexadecimal digits.
        package let digest: String
        /// Microseconds since 1970.
        package let time: UInt64
        /// The participants that could not pay what was due. Their collateral has paid it.
        package let inDefault: [UInt32]
    }

    /// How the simulated central bank behaves.
    package struct Behaviour: Codable, Hashable, Sendable {
        /// How long it takes to reply.
        package var delayMilliseconds = 0
        /// The percentage of replies that are lost. The central bank has booked the window nevertheless.
        package var lostReplies = 0
        /// These participants have no money of their own at the central bank.
        package var short: [UInt32] = []
    }

    /// Why the central bank books nothing.
    package enum Refusal: Error, Hashable, Sendable, CustomStringConvertible {
        case otherDigest(WindowID, booked: String)
        case notNext(WindowID, last: UInt32)
        case overdrawn(ParticipantID, by: Money)
        case short(ParticipantID)
        /// The same transfer was begun today, and has this number.
        case notFinished(UInt64)
        case unknownTransfer(UInt64)

        package var description: String {
            switch self {
            case .otherDigest(let window, let booked):
                "it has booked window \(window) with other positions (digest \(booked)). Nothing was changed. "
                    + "Run 'suanpan audit', keep the data, and report this as a bug"
            case .notNext(let window, let last):
                "it has booked the windows up to \(last), so window \(window) is not the next one. "
                    + "Restore its file central-bank.json"
            case .overdrawn(let participant, let missing):
                "participant \(participant) would lack \(missing) after this window, although all dues are paid. "
                    + "Nothing was changed. Run 'suanpan audit', keep the data, and report this as a bug"
            case .short(let participant): "participant \(participant) has no money of its own there"
            case .notFinished(let number):
                "transfer \(number) is the same, and it was not finished. To continue it, add --transfer \(number)"
            case .unknownTransfer(let number): "it has no transfer \(number)"
            }
        }
    }

    /// The number of windows whose bookings it keeps. Nobody requests older ones, because the shards forget their
    /// reports.
    private static let keptBookings = Limits.keptReports

    package var behaviour = Behaviour()
    /// Ascending by participant.
    package private(set) var accounts: [Account] = []
    /// Ascending by window.
    package private(set) var bookings: [Booking] = []
    /// Ascending by number.
    package internal(set) var transfers: [Transfer] = []
    /// The last sequence that the id of a transfer has got.
    var sequence: UInt64 = 0
    private var replies = 0

    package init() {}

    /// Books the positions of a window, and collects what is due. It is idempotent: the same window with the same
    /// digest is booked once, and gets the same reply each time.
    package mutating func settle(_ settlement: Settlement, at time: WallTime) throws(Refusal) -> Booking {
        if let earlier = bookings.last(where: { $0.window == settlement.window.rawValue }) {
            guard earlier.digest == settlement.digestText else {
                throw .otherDigest(settlement.window, booked: earlier.digest)
            }
            #if SUANPAN_MUTATIONS
                if Mutation.active == .collectTwice {
                    for one in settlement.positions { add(Int128(one.due), to: one.participant, one.currency) }
                }
            #endif
            return earlier
        }
        let last = bookings.last?.window ?? 0
        guard settlement.window.rawValue == last + 1 else { throw .notNext(settlement.window, last: last) }
        // If one position cannot be booked, nothing is.
        var changed = self
        var inDefault: [UInt32] = []
        for position in settlement.positions {
            let money = changed.add(position.net + Int128(position.due), to: position.participant, position.currency)
            guard money >= 0 else {
                throw .overdrawn(position.participant, by: Money(-money, currency: position.currency))
            }
            let isShort = behaviour.short.contains(position.participant.rawValue)
            if isShort, position.due > 0 { inDefault.append(position.participant.rawValue) }
        }
        let (window, digest) = (settlement.window.rawValue, settlement.digestText)
        let booking = Booking(window: window, digest: digest, time: time.rawValue, inDefault: inDefault)
        changed.bookings = changed.bookings.suffix(Self.keptBookings - 1) + [booking]
        self = changed
        return booking
    }

    /// What the settlement agent holds for a direct participant, in minor units.
    package func money(of participant: ParticipantID) -> Int128 {
        accounts.first { $0.participant == participant.rawValue }?.money ?? 0
    }

    /// Whether the next reply is lost. The lost ones are spread evenly, beginning with the first.
    package mutating func losesReply() -> Bool {
        defer { replies += 1 }
        return replies * behaviour.lostReplies % 100 < behaviour.lostReplies
    }

    /// Returns the new balance.
    @discardableResult
    mutating func add(_ amount: Int128, to participant: ParticipantID, _ currency: UInt16) -> Int128 {
        let index = accounts.partitionPoint { $0.participant < participant.rawValue }
        if index == accounts.count || accounts[index].participant != participant.rawValue {
            accounts.insert(Account(participant: participant.rawValue, currency: currency), at: index)
        }
        accounts[index].money += amount
        return accounts[index].money
    }
}
