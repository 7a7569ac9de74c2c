/// Writes metrics in the text format of Prometheus (version 0.0.4).
package struct MetricsText: Sendable {
    package typealias Value = Numeric & CustomStringConvertible

    package static let contentType = "text/plain; version=0.0.4; charset=utf-8"

    package private(set) var text = ""
    private var name = ""
    private var labels: [String] = []

    package init() {}

    /// Adds each metric with all its samples, because HELP and TYPE may appear only once for each name.
    package mutating func add<Source>(_ meters: [Meter<Source>], of source: Source) {
        for meter in meters {
            name = meter.metric.name
            labels = meter.metric.labels
            text += "# HELP \(name) \(meter.metric.help)\n# TYPE \(name) \(meter.metric.kind.rawValue)\n"
            meter.write(source, &self)
        }
    }

    /// Adds a sample of the metric that is being written, with a value for each of its labels.
    ///
    /// - Parameter ending: what follows the metric's name in a sample of a histogram.
    package mutating func add(_ value: some Value, _ labelled: String..., ending: String = "") {
        let list = zip(labels, labelled).map { "\($0)=\"\(Self.escaped($1))\"" }.joined(separator: ",")
        text += name + ending + (list.isEmpty ? "" : "{\(list)}") + " \(value)\n"
    }

    private static func escaped(_ text: String) -> String {
        // Hardly any text needs escaping, and going through the characters costs most of the time of a page.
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
