import SuanpanClearingModel
import SuanpanText
import SuanpanWire

/// The books of a simulated central bank: the money that the settlement agent holds there for each participant.
///
/// A participant also has an account of its own at the central bank. The books do not show it. It is always full,
/// unless the participant is `short`.
package struct CentralBank: Codable, Hashable, Sendable {
    package struct Account: Codable, Hashable, Sendable {
        /// A direct participant. Its account is also for those that it sponsors.
        package let participant: ParticipantID
        package let currency: UInt16
        /// In minor units.
        package fileprivate(set) var balance: Int128 = 0
        /// The sums of all bookings.
        package fileprivate(set) var net: Int128 = 0
        package fileprivate(set) var due: Int128 = 0

        private enum CodingKeys: String, CodingKey {
            case participant
            case currency
            case balance = "money"
            case net
            case due
        }
    }

    /// A settled window.
    package struct Booking: Codable, Hashable, Sendable {
        package let window: WindowID
        /// The digest as 16 hexadecimal digits.
        package let digest: String
        package let time: WallTime
        /// The participants that could not pay what was due. Their collateral has paid it.
        package let inDefault: [ParticipantID]
        /// What was booked, if it is the first booking after a loss. It settles all windows up to this one.
        package var difference: Difference?
        /// The epoch of this booking, if a lost history has booked the same window. Files and message ids then have it.
        package var repeatedIn: Epoch?
    }

    /// How the simulated central bank behaves.
    package struct Behaviour: Codable, Hashable, Sendable {
        /// How long it takes to reply.
        package var delayMilliseconds = 0
        /// The percentage of replies that are lost. The central bank has booked the window nevertheless.
        package var lostReplies = 0
        /// These participants have no money of their own at the central bank.
        package var short: [ParticipantID] = []
    }

    /// Why the central bank books nothing.
    package enum Refusal: Error, Hashable, Sendable, CustomStringConvertible {
        case otherDigest(WindowID, booked: String)
        case notNext(WindowID, last: WindowID)
        /// A disaster recovery has recorded a newer epoch than the cluster's.
        case oldEpoch(Epoch, recorded: Epoch)
        /// A recovery without these books has taken the number of an epoch that they know from another history.
        case repeatedEpoch(Epoch)
        /// The cluster has settled a difference that these books lack.
        case noDifference(Epoch)
        case overdrawn(ParticipantID, by: Money)
        case short(ParticipantID)
        /// The same transfer was begun today, and has this number.
        case notFinished(UInt64)
        case unknownTransfer(UInt64)

        package var description: String {
            switch self {
            case .otherDigest(let window, let booked):
                "it has booked window \(window) with other positions (digest \(booked)). \(Self.copiedBack)"
            case .notNext(let window, let last) where window <= last:
                "it has booked the windows up to \(last), and the cluster has not even settled window \(window). "
                    + Self.copiedBack
            case .oldEpoch(let epoch, let recorded):
                "the cluster is in epoch \(epoch), and a recovery has recorded epoch \(recorded). Unless it still "
                    + "runs, it was interrupted, or the disks are old copies: run 'suanpan admin recover'"
            case .repeatedEpoch(let epoch):
                "it knows epoch \(epoch) from another recovery. To keep this cluster, give it a new epoch: "
                    + "run 'suanpan admin recover --copied-back' in this workspace"
            case .noDifference(let epoch):
                "it has not booked the difference of epoch \(epoch). Restore its file central-bank.json"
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

        private static let copiedBack =
            "Nothing was changed. If the disks of all nodes are old copies, run 'suanpan admin recover "
            + "--copied-back'. Otherwise run 'suanpan audit', and keep the data"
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
    /// The newest epoch that a disaster recovery has recorded. Keeping it here ensures that no epoch is used twice,
    /// even after a restore of an old backup.
    package private(set) var epoch = Epoch.zero
    /// The last epoch whose transfers an agent has compared with these books.
    private var visited: EpochID?
    /// The epoch of the last booking.
    private(set) var settledEpoch = Epoch.zero
    var agreed: Agreed?
    /// The highest window that any epoch has booked.
    private var highestWindow = WindowID.zero
    private var replies = 0

    package init() {}

    package mutating func record(_ new: Epoch) { epoch = max(epoch, new) }

    /// Records the directory's epoch. A recovery from a workspace without these books could not do that.
    package mutating func follow(_ directory: WindowReply) throws(Refusal) {
        try requireHistory(of: directory)
        record(directory.epoch)
        if directory.epochRandom != 0 { visited = directory.epochID }
    }

    private func requireHistory(of directory: WindowReply) throws(Refusal) {
        try require(directory.epoch)
        guard let visited, visited.number == directory.epoch, directory.epochRandom != 0 else { return }
        if visited != directory.epochID { throw .repeatedEpoch(directory.epoch) }
    }

    /// The last window that is booked; 0 = none.
    package var lastWindow: WindowID { bookings.last?.window ?? .zero }

    /// Whether a disaster recovery has recorded an epoch whose difference is not booked.
    package var awaitsDifference: Bool { settledEpoch < epoch }

    /// Throws an error if the cluster lacks something that these books know. Nobody else may have noticed it.
    ///
    /// - Parameter directory: it must be newer than these books.
    package func require(_ directory: WindowReply) throws(Refusal) {
        try requireHistory(of: directory)
        guard directory.settledEpoch == directory.epoch, lastWindow >= directory.windows.open else { return }
        throw .notNext(directory.windows.open, last: lastWindow)
    }

    func require(_ other: Epoch) throws(Refusal) {
        if other < epoch { throw .oldEpoch(other, recorded: epoch) }
    }

    /// Books the positions of a window or a difference, and collects what is due. It is idempotent: the same window
    /// with the same digest is booked once, and gets the same reply each time.
    package mutating func settle(_ settlement: Settlement, at time: WallTime) throws(Refusal) -> Booking {
        try require(settlement.epoch)
        let agreed = settlement.isCumulative && agreed?.epoch == settlement.epoch && awaitsDifference ? agreed : nil
        if agreed == nil, let earlier = bookings.last(where: { $0.window == settlement.window }) {
            guard earlier.digest == settlement.digestText else {
                throw .otherDigest(settlement.window, booked: earlier.digest)
            }
            return earlier
        }
        guard agreed != nil || settlement.epoch == settledEpoch else { throw .noDifference(settlement.epoch) }
        guard settlement.window == agreed?.window ?? lastWindow.next else {
            throw .notNext(settlement.window, last: lastWindow)
        }
        let difference = agreed == nil ? nil : difference(to: settlement)
        // The loss may have come before the directory knew of a default.
        let unsettled = bookings.filter { $0.window > agreed?.settled ?? WindowID(.max) }
        var inDefault = Set(unsettled.flatMap(\.inDefault))
        // If one position cannot be booked, nothing is.
        var changed = self
        for position in difference?.positions ?? settlement.positions {
            let index = changed.add(position.net + position.due, to: position.participant, position.currency)
            changed.accounts[index].net += position.net
            changed.accounts[index].due += position.due
            let balance = changed.accounts[index].balance
            guard balance >= 0 else {
                throw .overdrawn(position.participant, by: Money(-balance, currency: position.currency))
            }
            let isShort = behaviour.short.contains(position.participant)
            if isShort, position.due > 0 { inDefault.insert(position.participant) }
        }
        let booking = Booking(
            window: settlement.window, digest: settlement.digestText, time: time,
            inDefault: inDefault.sorted(), difference: difference,
            repeatedIn: settlement.window <= highestWindow ? settlement.epoch : nil)
        changed.highestWindow = max(highestWindow, settlement.window)
        changed.settledEpoch = settlement.epoch
        changed.bookings = bookings.filter { $0.window < booking.window }.suffix(Self.keptBookings - 1) + [booking]
        self = changed
        return booking
    }

    /// What the settlement agent holds for a direct participant, in minor units.
    package func balance(of participant: ParticipantID) -> Int128 {
        accounts.first { $0.participant == participant }?.balance ?? 0
    }

    /// Whether the next reply is lost. The lost ones are spread evenly, beginning with the first.
    package mutating func losesReply() -> Bool {
        defer { replies += 1 }
        return replies * behaviour.lostReplies % 100 < behaviour.lostReplies
    }

    /// Returns the index of the account.
    @discardableResult
    mutating func add(_ amount: Int128, to participant: ParticipantID, _ currency: UInt16) -> Int {
        let index = accounts.partitionPoint { $0.participant < participant }
        if index == accounts.count || accounts[index].participant != participant {
            accounts.insert(Account(participant: participant, currency: currency), at: index)
        }
        accounts[index].balance += amount
        return index
    }
}
