/// An alerting rule for Prometheus.
///
/// The texts may name labels of the condition's result, and its value, as in `{{ $labels.node }}` and `{{ $value }}`.
package struct Alert: Sendable {
    package enum Severity: String, Sendable {
        /// Somebody has to act at once.
        case critical
        case warning
    }

    /// In Prometheus, it has the prefix "Suanpan".
    package let name: String
    package let severity: Severity
    /// In PromQL.
    let condition: String
    /// How long the condition must hold, as Prometheus writes it.
    package var lasts = "0s"
    /// When it fires, for docs/reference/metrics.md.
    package let meaning: String
    /// The page and section with the procedure, below `docs/`. `nil` = the remedy says it all.
    package var runbook: String?
    let summary: String
    /// What to do. If there is a command, it ends at a semicolon or at the end of the text.
    let remedy: String
    /// What to do if the nodes run on other machines. `nil` = the same.
    var remedyElsewhere: String?
}
