/// The settlement windows and the largest participants. All amounts are minor units, each with its currency.
package struct ClearingSnapshot: Sendable, Equatable {
    /// The payments of one window in one currency.
    package struct Total: Sendable, Equatable {
        package var currency: UInt16
        package var payments: UInt64
        package var gross: UInt128
        /// What the central bank has to collect.
        package var due: UInt128

        package init(currency: UInt16, payments: UInt64, gross: UInt128, due: UInt128) {
            self.currency = currency
            self.payments = payments
            self.gross = gross
            self.due = due
        }
    }

    package struct Window: Sendable, Equatable {
        package var number: UInt32
        /// `open`, `settled`, `closing: waits for credits of shard 3` …
        package var state: String
        /// One for each currency. `nil` = the totals are not final yet.
        package var totals: [Total]?

        package init(number: UInt32, state: String, totals: [Total]? = nil) {
            self.number = number
            self.state = state
            self.totals = totals
        }
    }

    /// A net position: what a participant owes (negative) or is owed.
    package struct Net: Sendable, Equatable {
        package var participant: UInt32
        package var currency: UInt16
        package var amount: Int128

        package init(participant: UInt32, currency: UInt16, amount: Int128) {
            self.participant = participant
            self.currency = currency
            self.amount = amount
        }

        /// In each currency, the `count` lowest and the `count` highest positions. Ascending by currency and amount.
        package static func extremes(of all: [Net], count: Int) -> [Net] {
            all.filter { $0.amount != 0 }.byCurrency(\.currency).flatMap { group -> [Net] in
                let sorted = group.sorted { $0.amount < $1.amount }
                return Array(sorted.prefix(count) + sorted.dropFirst(count).suffix(count))
            }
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
    package var nets: [Net] = []
    /// Of the largest payers.
    package var liquidity: [Liquidity] = []
    /// The names of these participants, if they have one. They come from outside.
    package var names: [UInt32: String] = [:]

    package init() {}
}

extension Array {
    /// One group for each currency, ascending. Amounts can be compared only within a group.
    package func byCurrency(_ currency: (Element) -> UInt16) -> [[Element]] {
        Dictionary(grouping: self, by: currency).sorted { $0.key < $1.key }.map(\.value)
    }
}
