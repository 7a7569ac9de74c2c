import SuanpanClearingModel
import SuanpanClientCore
import SuanpanText

/// The share of the offered payments that the network served. Every command that makes a load uses this definition.
///
/// A payment is served if it gets a final outcome in time, also a decline by its bank or a rejection for lack of funds.
/// `Cause` lists the other cases.
package struct Availability: Codable, Hashable, Sendable {
    /// Why a payment was not served.
    package enum Cause: String, CaseIterable, Codable, CodingKeyRepresentable, Sendable {
        /// The sender had too many payments in flight to take another one.
        case notSent
        case refused
        /// The payment had no outcome at its deadline, whatever a later query has found.
        case unknown
        /// The payment was rejected as timed out or offline, in the name of a bank that no fault had touched.
        /// The raw value is a key of stored results, and a label of the nodes' metrics.
        case bankTimeout = "bankBlamed"

        /// `nil` = the payment was served.
        ///
        /// - Parameter isBankTouched: whether a fault has touched the bank that had to authorise the payment.
        @inline(__always)
        package init?(_ result: RecordResult, isBankTouched: Bool) {
            switch result {
            case .decided(let decision) where decision.outcome?.blamesBank == true && !isBankTouched:
                self = .bankTimeout
            case .decided, .conflict: return nil
            case .refused: self = .refused
            case .unknown, .expired: self = .unknown
            }
        }

        /// The words after a number of payments.
        func text(for count: UInt64) -> String {
            switch self {
            case .notSent: "not sent"
            case .refused: "refused"
            case .unknown: "without an outcome"
            case .bankTimeout: count == 1 ? "bank time-out" : "bank time-outs"
            }
        }
    }

    package var served: UInt64
    package var unserved: [Cause: UInt64]

    package init(served: UInt64 = 0, unserved: [Cause: UInt64] = [:]) {
        self.served = served
        self.unserved = unserved
    }

    package var offered: UInt64 { unserved.values.reduce(served, +) }
    /// The share of the offered payments that were served, from 0 to 1; `nil` = nothing was offered.
    package var share: Double? { offered == 0 ? nil : Double(served) / Double(offered) }
    /// `99.987%`, or `-` if nothing was offered.
    package var percent: String { share?.percentRoundedDown ?? "-" }

    /// `3 refused, 11,267 bank time-outs`; `nil` = every payment was served.
    package var causes: String? {
        let parts = Cause.allCases.compactMap { cause in unserved[cause].map { "\($0.grouped) \(cause.text(for: $0))" }
        }
        return parts.isEmpty ? nil : parts.joined(separator: ", ")
    }

    /// The percentage with its causes.
    package var text: String { percent + (causes.map { " (\($0))" } ?? "") }

    /// Counts a payment that has ended. Without a cause, it was served.
    @inline(__always)
    package mutating func add(_ cause: Cause?) {
        if let cause { unserved[cause, default: 0] += 1 } else { served += 1 }
    }
}

extension Double {
    /// A share from 0 to 1, as a percentage with up to three decimals. It is rounded down, so `100%` means all.
    package var percentRoundedDown: String {
        // The small addition only undoes the error of a binary fraction, as in 0.29 * 100,000 = 28,999.999…
        let thousandths = Swift.min(Int(self * 100_000 + 1e-7), self < 1 ? 99_999 : 100_000)
        return thousandths % 1_000 == 0 ? "\(thousandths / 1_000)%" : "\(Double(thousandths) / 1_000)%"
    }
}
