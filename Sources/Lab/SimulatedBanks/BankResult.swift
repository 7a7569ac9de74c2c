import SuanpanClearingModel
import SuanpanText

/// The requests and responses of simulated banks, and what became of the payments.
package struct BankResult: Hashable, Sendable {
    package var requests: UInt64 = 0
    /// Requests that got no response, because of an outage or the silent test account.
    package var ignored: UInt64 = 0
    package var approved: UInt64 = 0
    package var declined: UInt64 = 0
    /// Payments that were accepted.
    package var booked: UInt64 = 0
    /// Payments that were not accepted although the bank had approved.
    package var reversed: UInt64 = 0
    /// Responses that the cluster has refused permanently. Nobody knows how their payments have ended.
    package var refused: UInt64 = 0
    /// Accepted payments of which the banks were notified.
    package var notified: UInt64 = 0
    /// Whether somebody has stopped the banks.
    package var interrupted = false
    /// Problems with connections, as text.
    package var errors: [String] = []
    /// How often each code was the reason of a decline, and the outcome of a payment with a response.
    private var reasons = [UInt64](repeating: 0, count: 256)
    private var outcomes = [UInt64](repeating: 0, count: 256)

    package init() {}

    /// Counts a request. `response` is the first response to it.
    @inline(__always)
    mutating func requested(_ response: BankResponse?) {
        requests += 1
        guard let response else {
            ignored += 1
            return
        }
        if let reason = response.reason {
            declined += 1
            reasons[Int(reason.rawValue)] += 1
        } else {
            approved += 1
        }
    }

    /// Counts the outcome of a payment.
    @inline(__always)
    mutating func ended(_ outcome: UInt8, isApproval: Bool) {
        outcomes[Int(outcome)] += 1
        if outcome == Outcome.accepted.rawValue {
            booked += 1
        } else if isApproval {
            reversed += 1
        }
    }

    /// Payments whose outcome the banks do not know, or not yet.
    package var open: UInt64 { requests - ignored - outcomes.reduce(0, +) }
    /// Payments whose time was over before the response.
    package var late: UInt64 {
        outcomes[Int(Outcome.debtorTimeout.rawValue)] + outcomes[Int(Outcome.creditorTimeout.rawValue)]
    }

    // MARK: - For people and scripts

    /// Wide enough for the numbers below them.
    private static let columns = ["time   ", "requests", "responses", "approved", "declined", "   late", "   open"]

    /// The names of the columns of `text`.
    package static var heading: String { Table.row(columns) }

    /// What has happened since `earlier`, for people, below `heading`. Only `open` counts from the start.
    package func text(second: Int, since earlier: BankResult) -> String {
        let figures = { (one: BankResult) in
            [one.requests, one.approved + one.declined, one.approved, one.declined, one.late]
        }
        let cells = zip(figures(self), figures(earlier)).map { "\($0 - $1)" }
        return Table.row(Self.columns, ["\(second) s:"] + cells + ["\(open)"])
    }

    package var table: String {
        var rows = [["requests", "\(requests)"], ["no response", "\(ignored)"], ["approved", "\(approved)"]]
        rows += Self.counts(reasons).map { ["declined: \($0.name)", "\($0.count)"] }
        rows += [["booked", "\(booked)"], ["reversed", "\(reversed)"]]
        rows += Self.counts(outcomes).map { ["outcome: \($0.name)", "\($0.count)"] }
        rows += [["responses refused", "\(refused)"], ["outcome unknown", "\(open)"]]
        if notified > 0 { rows.append(["paid or received", "\(notified)"]) }
        return Table(["banks", ""], rows: rows).text
    }

    /// The codes that have occurred, by name.
    private static func counts(_ codes: [UInt64]) -> [(name: String, count: UInt64)] {
        codes.indices.filter { codes[$0] > 0 }.map { code in
            (Outcome(rawValue: UInt8(code))?.name ?? "other", codes[code])
        }
    }
}

extension BankResult: Encodable {
    private struct Figures: Encodable {
        let requests, ignored, approved, booked, reversed, refused, open, notified: UInt64
        let declined, outcomes: [String: UInt64]
    }

    package func encode(to encoder: any Encoder) throws {
        func byName(_ codes: [UInt64]) -> [String: UInt64] {
            Dictionary(Self.counts(codes).map { ($0.name, $0.count) }, uniquingKeysWith: +)
        }
        try Figures(
            requests: requests, ignored: ignored, approved: approved, booked: booked, reversed: reversed,
            refused: refused, open: open, notified: notified, declined: byName(reasons), outcomes: byName(outcomes)
        ).encode(to: encoder)
    }
}
