/// Something that Prometheus watches for, and what it then tells an operator.
///
/// The texts may name labels of the condition's result, and its value, as in `{{ $labels.node }}` and `{{ $value }}`.
struct Alert: Sendable {
    enum Severity: String, Sendable {
        /// Somebody has to act at once.
        case critical
        case warning
    }

    /// In Prometheus, "Suanpan" stands before it. docs/operating/runbook.md has a row with this name.
    let name: String
    let severity: Severity
    /// In PromQL.
    let condition: String
    /// How long the condition must hold, as Prometheus writes it.
    var lasts = "0s"
    let summary: String
    /// What to do. If there is a command, it ends at a semicolon or at the end of the text.
    let remedy: String
    /// What to do if the nodes run on other machines. `nil` = the same.
    var remedyElsewhere: String?
}
