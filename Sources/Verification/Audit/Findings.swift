/// Collects the result of an audit. The number of texts is limited, the counts are not.
final class Findings {
    private static let maximumTexts = 50

    var report = AuditReport()
    /// Whether nobody waits for the result any more. Every long loop asks, and ends early. Once true, it stays true.
    let isCancelled: () -> Bool

    init(isCancelled: @escaping () -> Bool = { false }) { self.isCancelled = isCancelled }

    /// The report of an audit that has ended early. Steps that were cut short prove nothing, so it has no findings.
    static var cancelled: AuditReport {
        let findings = Findings()
        findings.unchecked("the audit was cancelled")
        return findings.report
    }

    /// Adds an error. It makes the verdict `invalid`.
    func problem(_ text: @autoclosure () -> String) { add(text, \.problems, \.problemCount) }
    /// Adds something that could not be checked. The verdict is then at best `unknown`.
    func unchecked(_ text: @autoclosure () -> String) { add(text, \.unchecked, \.uncheckedCount) }
    /// Adds a payment of which more was refunded than paid. A participant has done that with its own money, so it says
    /// nothing about the cluster, and the verdict stays as it is.
    func overRefund(_ text: @autoclosure () -> String) { add(text, \.overRefunds, \.overRefundCount) }
    /// Adds another fact, for example damage that was replaced from elsewhere.
    func note(_ text: @autoclosure () -> String) { add(text, \.notes, \.noteCount) }

    private func add(
        _ text: () -> String, _ texts: WritableKeyPath<AuditReport, [String]>,
        _ count: WritableKeyPath<AuditReport, Int>
    ) {
        report[keyPath: count] += 1
        report.verdict = report.problemCount > 0 ? .invalid : report.uncheckedCount > 0 ? .unknown : .valid
        if report[keyPath: texts].count < Self.maximumTexts { report[keyPath: texts].append(text()) }
    }
}
