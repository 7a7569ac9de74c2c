import SuanpanClearingModel
import SuanpanWire

/// Compares each report with that of the first replica that had it.
struct EqualReports: Invariant {
    static let rule = "the report of a closed window has the same bytes on every replica, and never changes"
    private(set) var tally = Tally()

    /// A replica has closed a window, or was restored with its report.
    mutating func closed(
        _ window: WindowID, _ iteration: GroupIteration, _ report: ClosedReport, known: ClosedReport
    ) -> String? {
        tally.checks += 1
        if report == known { return nil }
        return
            "shard \(iteration.shard), window \(window): the report of \(iteration.replica) has "
            + "\(report.rows.count) rows and "
            + "the hash \(report.hash), a replica before it had \(known.rows.count) and \(known.hash)"
    }

    /// A client has received a page of a report.
    mutating func observed(_ reply: ReportReply, to request: ReportRequest, known: ClosedReport?) -> String? {
        tally.checks += 1
        var place: String { "shard \(request.shard), window \(request.window)" }
        switch reply.result {
        case .notClosed: return nil
        case .forgotten:
            return request.window > reply.windows.settled ? "\(place): it is not settled, and its report is gone" : nil
        case .found: break
        }
        guard let known else { return "\(place): a client received a report, and no replica has closed the window" }
        let rest = known.rows.drop { $0.participant <= request.after }
        let isSame = reply.hash == known.hash && reply.rows.elementsEqual(rest.prefix(reply.rows.count))
        if isSame, reply.hasMore == (reply.rows.count < rest.count) { return nil }
        return "\(place): a client received \(reply.rows.count) rows after participant \(request.after) and the hash "
            + "\(reply.hash), the replicas have \(rest.count) and \(known.hash)"
    }
}
