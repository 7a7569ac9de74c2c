import SuanpanClearingModel
import SuanpanText

extension RunRecord.LogLine {
    /// Reads a line of a node's log, in either format. Returns `nil` for other
    /// lines, for example those of a crash.
    ///
    /// - Parameter start: when the load began, in milliseconds since 1970.
    package init?(_ line: String, of node: NodeID, start: UInt64) {
        guard let (_, stamp, text) = LogFormat.split(line) else { return nil }
        let numbers = stamp.split { "-T:.Z".contains($0) }.compactMap { Int($0) }
        guard numbers.count == 7,
            let day = BusinessDay(year: numbers[0], month: numbers[1], day: numbers[2])
        else { return nil }
        let ofDay = ((numbers[3] * 60 + numbers[4]) * 60 + numbers[5]) * 1_000 + numbers[6]
        let milliseconds = Int(day.start(offsetMinutes: 0).milliseconds) + ofDay - Int(start)
        self.init(time: Double(milliseconds) / 1_000, node: node, text: text)
    }

    /// The names and values of the line, in either format. A value keeps its escapes.
    package var fields: [String: String] {
        let pairs = text.matches(of: #/(\w+)"?[=:](?:"((?:[^"\\]|\\.)*)"|(\S+))/#)
        return Dictionary(pairs.map { (String($0.1), String($0.2 ?? $0.3 ?? "")) }) { first, _ in first }
    }

    /// Whether its level is `warning`, or a higher one.
    package var isWarning: Bool {
        ["warning", "error", "critical"].contains {
            text.hasPrefix($0.uppercased()) || text.hasPrefix(#"{"level":"\#($0)"#)
        }
    }
}

extension [RunRecord.LogLine] {
    /// The lines within a second of the beginning or end of a fault, and those of the other times, sorted by time.
    package func near(_ faults: [RunRecord.Fault], or others: [ClosedRange<Double>] = []) -> Self {
        let around = faults.flatMap { [$0.begin, $0.end ?? $0.begin] }.map { ($0 - 1)...($0 + 1) }
        var times = (around + others).sorted { $0.lowerBound < $1.lowerBound }[...]
        return sorted { $0.time < $1.time }.filter { line in
            times = times.drop { $0.upperBound < line.time }
            return times.first?.contains(line.time) ?? false
        }
    }
}
