/// The settlement windows and the largest participants. All amounts are minor units, each with its currency.
public struct ClearingSnapshot: Sendable, Equatable {
    /// The payments of one window in one currency.
    public struct Total: Sendable, Equatable {
        public var currency: UInt16
        public var payments: UInt64
        public var gross: UInt128
        /// What the central bank has to collect.
        public var due: UInt128

        public init(currency: UInt16, payments: UInt64, gross: UInt128, due: UInt128) {
            self.currency = currency
            self.payments = payments
            self.gross = gross
            self.due = due
        }
    }

    public struct Window: Sendable, Equatable {
        public var number: UInt32
        /// `open`, `settled`, `closing: waits for credits of shard 3` …
        public var state: String
        /// One for each currency. `nil` = the totals are not final yet.
        public var totals: [Total]?

        public init(number: UInt32, state: String, totals: [Total]? = nil) {
            self.number = number
            self.state = state
            self.totals = totals
        }
    }

    /// A net position: what a participant owes (negative) or is owed.
    public struct Net: Sendable, Equatable {
        public var participant: UInt32
        public var currency: UInt16
        public var amount: Int128

        public init(participant: UInt32, currency: UInt16, amount: Int128) {
            self.participant = participant
            self.currency = currency
            self.amount = amount
        }

        /// In each currency, the `count` lowest and the `count` highest positions. Ascending by currency and amount.
        public static func extremes(of all: [Net], count: Int) -> [Net] {
            all.filter { $0.amount != 0 }.byCurrency(\.currency).flatMap { group -> [Net] in
                let sorted = group.sorted { $0.amount < $1.amount }
                return Array(sorted.prefix(count) + sorted.dropFirst(count).suffix(count))
            }
        }
    }

    /// How much a participant can still pay.
    public struct Liquidity: Sendable, Equatable {
        public var participant: UInt32
        public var currency: UInt16
        public var available: Int128
        /// What it could pay if it had not paid or received anything since the last settlement.
        public var opening: Int128

        public init(participant: UInt32, currency: UInt16, available: Int128, opening: Int128) {
            self.participant = participant
            self.currency = currency
            self.available = available
            self.opening = opening
        }
    }

    /// The open window, and the last ones. The newest comes first.
    public var windows: [Window] = []
    /// The largest net positions of the last closed window.
    public var nets: [Net] = []
    /// Of the largest payers.
    public var liquidity: [Liquidity] = []
    /// The names of these participants, if they have one. They come from outside.
    public var names: [UInt32: String] = [:]

    public init() {}
}

extension Array {
    /// One group for each currency, ascending. Amounts can be compared only within a group.
    public func byCurrency(_ currency: (Element) -> UInt16) -> [[Element]] {
        Dictionary(grouping: self, by: currency).sorted { $0.key < $1.key }.map(\.value)
    }
}
