import Settlement
import Wire

/// The settlement windows and the largest participants. All amounts are minor units, each with its currency.
package struct ClearingSnapshot: Sendable, Equatable {
    package struct Window: Sendable, Equatable {
        package var number: UInt32
        /// `open`, `settled`, `closing: waits for credits of shard 3` …
        package var state: String
        /// One for each currency. `nil` = the totals are not final yet.
        package var totals: [SettlementRow]?

        package init(number: UInt32, state: String, totals: [SettlementRow]? = nil) {
            self.number = number
            self.state = state
            self.totals = totals
        }
    }

    /// How much a participant can still pay.
    package struct Liquidity: Sendable, Equatable {
        package var participant: UInt32
        package var currency: UInt16
        package var available: Int128
        /// What it could pay if it had not paid or received anything since the last settlement.
        package var opening: Int128

        package init(participant: UInt32, currency: UInt16, available: Int128, opening: Int128) {
            self.participant = participant
            self.currency = currency
            self.available = available
            self.opening = opening
        }
    }

    /// The open window, and the last ones. The newest comes first.
    package var windows: [Window] = []
    /// The largest net positions of the last closed window.
    package var nets: [NetPosition] = []
    /// Of the largest payers.
    package var liquidity: [Liquidity] = []
    /// The names of these participants, if they have one. They come from outside.
    package var names: [UInt32: String] = [:]

    package init() {}
}

extension [NetPosition] {
    /// In each currency, the `count` lowest and the `count` highest positions. Ascending by currency and amount.
    package func extremes(count: Int) -> [NetPosition] {
        filter { $0.net != 0 }.byCurrency(\.currency).flatMap { group -> [NetPosition] in
            let sorted = group.sorted { $0.net < $1.net }
            return Array(sorted.prefix(count) + sorted.dropFirst(count).suffix(count))
        }
    }
}

extension Array {
    /// One group for each currency, ascending. Amounts can be compared only within a group.
    package func byCurrency(_ currency: (Element) -> UInt16) -> [[Element]] {
        Dictionary(grouping: self, by: currency).sorted { $0.key < $1.key }.map(\.value)
    }
}
