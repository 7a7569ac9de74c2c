import Text

/// Writes metrics in the text format of Prometheus (version 0.0.4).
package struct MetricsText: Sendable {
    package static let contentType = "text/plain; version=0.0.4; charset=utf-8"

    package private(set) var text = ""
    private var name = ""
    private var labels: [String] = []

    package init() {}

    /// Begins a metric. All its samples follow, because HELP and TYPE may appear only once for each name.
    package mutating func begin(_ metric: Metric) {
        name = metric.rawValue
        labels = metric.labels
        text += "# HELP \(name) \(metric.help)\n# TYPE \(name) \(metric.kind.rawValue)\n"
    }

    /// Adds a sample of the metric, with a value for each of its labels.
    package mutating func add(_ value: some Numeric & CustomStringConvertible, _ labelled: String...) {
        sample("", labelled, value)
    }

    /// Adds the samples of a histogram, in seconds.
    package mutating func add(_ histogram: DurationHistogram) {
        var below: UInt64 = 0
        for (bound, count) in zip(histogram.bounds, histogram.counts) {
            below += count
            sample("_bucket", ["\(Double(bound) / 1e9)"], below)
        }
        sample("_bucket", ["+Inf"], histogram.count)
        sample("_sum", [], Double(histogram.sum) / 1e9)
        sample("_count", [], histogram.count)
    }

    private mutating func sample(_ ending: String, _ labelled: [String], _ value: some CustomStringConvertible) {
        let list = zip(labels, labelled).map { "\($0)=\"\(Self.escaped($1))\"" }.joined(separator: ",")
        text += name + ending + (list.isEmpty ? "" : "{\(list)}") + " \(value)\n"
    }

    private static func escaped(_ text: String) -> String {
        // Hardly any text needs it, and going through the characters costs most of the time of a page.
        guard text.utf8.contains(where: { $0 == 0x5C || $0 == 0x0A || $0 == 0x22 }) else { return text }
        return text.map { character in
            switch character {
            case "\\": "\\\\"
            case "\n": "\\n"
            case "\"": "\\\""
            default: String(character)
            }
        }.joined()
    }
}
