import SuanpanReports
import SuanpanText
import SuanpanWorkload

extension Evaluation {
    /// One of the slowest payments, with the faults that lasted, or whose nodes caught up, while it was under way.
    struct Slow: Encodable {
        let payment: SlowPayment
        let faults: [Int]

        static let columns: [String] = ["due at", "shard", "reserved", "answered", "final", "outcome", "during"]

        var cells: [String] {
            let steps: [Double?] = [payment.reservedMs, payment.answeredMs, payment.finalMs]
            return ["\(Fixed(payment.due, 2)) s", "\(payment.shard)"]
                + steps.map { $0.map(Readable.milliseconds) ?? "-" }
                + [payment.outcome, faults.isEmpty ? "no fault" : faults.faults]
        }

        func encode(to encoder: any Encoder) throws {
            try payment.encode(to: encoder)
            try ["faults": faults].encode(to: encoder)
        }
    }

    var slowest: [Slow] {
        (run.load.slowest ?? []).map { payment in
            let wait = Outage(shard: payment.shard, begin: payment.due, end: payment.time.upperBound)
            return Slow(payment: payment, faults: run.faults.filter { $0.overlaps(wait) }.map(\.number))
        }
    }

    /// The first three for a terminal; `nil` = none was measured.
    var slowestTable: String? {
        let rows: [[String]] = slowest.prefix(3).map {
            zip($0.cells, [8, 5, 8, 8, 6, 20, 13]).map { $0.shortened(to: $1) }
        }
        return rows.isEmpty
            ? nil : "the slowest payments:\n" + Table(Slow.columns, rows: rows, right: [Int](0...4)).text
    }
}
