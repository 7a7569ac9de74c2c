import SuanpanClearingModel

/// After a loss, the central bank has booked windows that the ledger no longer has in this form. It books one
/// difference, and then has the sums of the ledger again (docs/internals/recovery.md#epochs).
extension CentralBank {
    /// The sums of all windows up to one, less what the central bank has booked.
    package struct Difference: Codable, Hashable, Sendable {
        package let epoch: Epoch
        /// The last window that the central bank had booked before; 0 = none.
        package let booked: WindowID
        package let window: WindowID
        /// The digest of the cumulative reports. An operator quotes it to confirm the difference.
        package let digestText: String
        /// Ascending by participant. Those without a difference are left out.
        package let positions: [NetPosition]

        private enum CodingKeys: String, CodingKey {
            case epoch, booked, window, positions
            case digestText = "digest"
        }
    }

    /// Says that the ledger has all transfers again, and where the difference of this epoch ends. The first agent that
    /// gets so far decides it. So the difference stays the same from its showing to its booking.
    struct Agreed: Codable, Hashable, Sendable {
        let epoch: Epoch
        let window: WindowID
        /// The last window that the directory has as settled.
        let settled: WindowID
    }

    /// Decides where the difference ends: after the last booked window, so that no number is booked twice. A ledger that
    /// has lost more windows than can be unsettled never gets so far. Then these books go back to the ledger's numbers.
    ///
    /// - Parameter window: the difference must include it.
    mutating func agree(on window: WindowID, in epoch: Epoch, settled: WindowID) {
        let isInReach = Int(lastWindow.next.rawValue) - Int(settled.rawValue) < Limits.unsettledWindows
        agreed = Agreed(epoch: epoch, window: isInReach ? max(window, lastWindow.next) : window, settled: settled)
    }

    /// - Parameter sums: the cumulative reports of all shards.
    func difference(to sums: Settlement) -> Difference {
        var positions = Dictionary(uniqueKeysWithValues: sums.positions.map { ($0.participant, $0) })
        for account in accounts {
            let id = account.participant
            let net = positions[id]?.net ?? 0
            let due = positions[id]?.due ?? 0
            positions[id] = NetPosition(
                participant: id, currency: account.currency, net: net - account.net, due: due - account.due)
        }
        return Difference(
            epoch: sums.epoch, booked: lastWindow, window: sums.window, digestText: sums.digestText,
            positions: positions.values.filter { $0.net != 0 || $0.due != 0 }.sorted { $0.participant < $1.participant }
        )
    }
}
