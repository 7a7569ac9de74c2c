import SuanpanClearingModel
import SuanpanReports

/// The report of a run: one HTML file, for people. Its parts, in the order of the page:
///
///     summary     the verdicts, the command that repeats the run, and the main figures
///     program     the mistakes of the user's program, if the run had one
///     timeline    payments, latency, nodes, shards and machines on one time axis, with the faults
///     steps       the service in each step of the load, if its rate changes
///     banks       the service of the largest and the worst banks, if the load had a table of them
///     slowest     the slowest payments, with their steps
///     faults      a row for each fault. It opens, and shows the seconds around the fault
///     outages     a dot for each failover and each outage, by kind of fault
///     checks      what was checked, how often, and what was not tested
package enum ReportPage {
    /// In bytes. A report must stay below 500,000. The details of the faults take what the other parts leave.
    private static let room = 480_000

    package static func html(_ run: RunRecord, _ evaluation: Evaluation) -> String {
        let title = "\(evaluation.verdict.rawValue): \(run.name)"
        let top: Markup =
            "\(summary(run, evaluation))\(program(evaluation))\(timeline(run))\(steps(run))\(banks(run))\(slowest(evaluation))"
        let bottom: Markup = "\(outages([(run.name, evaluation)]))\(checks(run))"
        let rest = room - Page(title: title, body: "\(top)\(bottom)").html.utf8.count
        let middle = faults(run, evaluation, room: rest)
        return Page(title: title, body: "\(top)\(middle)\(bottom)").html
    }

    /// How long the load or the user's program ran, in seconds.
    static func length(of run: RunRecord) -> Double { max(run.tenths.last?.end ?? 0, run.program?.ended ?? 0) }

    /// The `id` of a fault's row on the page.
    static func id(of fault: RunRecord.Fault) -> String { "fault-\(fault.number)" }

    static func name(ofShard shard: ShardID) -> String { shard.isDirectory ? "directory" : shard.outageName }
}
