import SuanpanClearingModel
import SuanpanLocalCluster
import SuanpanReports
import SuanpanText

/// What the nodes have counted lately: the outcomes of all payments, and what each node uses.
struct Traffic: Sendable {
    /// The rates of payments, and what is said of banks, cover so many seconds.
    static let seconds = 30.0
    private static let mostReasons = 5

    /// The last metrics of each node, with their time in seconds of the monotonic clock.
    private var last: [UInt32: (time: Double, meters: NodeMeters)] = [:]
    /// Of the nodes that have responded to the last poll, and to an earlier one.
    private var uses: [UInt32: (cores: Double, residentBytes: Double, bytesPerSecond: Double)] = [:]
    private var decided: [(time: Double, counts: [Outcome: Double])] = []

    mutating func add(_ all: [UInt32: NodeMeters], at time: Double) {
        last = last.filter { time - $0.value.time < Self.seconds }
        decided.removeAll { time - $0.time >= Self.seconds }
        uses = [:]
        for (node, now) in all {
            guard let (then, before) = last.updateValue((time, now), forKey: node), then < time else { continue }
            // A node that has started again counts from 0.
            let old = now.cpuSeconds < before.cpuSeconds ? NodeMeters("") : before
            let (cpu, bytes) = (now.cpuSeconds - old.cpuSeconds, now.writtenBytes - old.writtenBytes)
            uses[node] = (cpu / (time - then), now.residentBytes, max(bytes, 0) / (time - then))
            decided.append((time, now.decisions.merging(old.decisions, uniquingKeysWith: -).filter { $0.value > 0 }))
        }
    }

    private var counts: [Outcome: Double] { decided.reduce(into: [:]) { $0.merge($1.counts, uniquingKeysWith: +) } }

    var successRate: Gauge {
        let counts = counts
        let (accepted, all) = (counts[.accepted] ?? 0, counts.values.reduce(0, +))
        // Banks decline a few payments in a hundred on any day.
        let mark: Mark? = all == 0 ? nil : accepted >= 0.9 * all ? .good : accepted >= 0.5 * all ? .doubt : .bad
        let fact = "\(Readable.whole(accepted)) of \(Readable.whole(all)) payments accepted"
        let value = all == 0 ? "–" : Self.percent(accepted / all)
        return Gauge(name: "Success rate, last 30 s", value: value, mark: mark, facts: ["\(fact)"])
    }

    var rejections: Markup {
        let counts = counts
        let all = counts.values.reduce(0, +)
        let reasons = counts.filter { $0.key != .accepted }.sorted { ($1.value, $0.key) < ($0.value, $1.key) }
        guard let most = reasons.first?.value else { return "<p class='soft'>No payment was rejected.</p>\n" }
        var shown = reasons.prefix(Self.mostReasons).map { ($0.key.words, $0.key.isoReason ?? "", $0.value) }
        let rest = reasons.dropFirst(Self.mostReasons)
        if !rest.isEmpty { shown.append((rest.count.counted("other reason"), "", rest.map(\.value).reduce(0, +))) }
        let rows = shown.map { words, code, count -> Markup in
            """
            <tr><td>\(words) <span class='soft'>\(code)</span></td>\
            <td>\(Bars([(value: min(count, most), look: .orange)], to: most).markup)</td>\
            <td class='number'>\(Readable.whole(count))</td><td class='number'>\(Self.percent(count / all))</td></tr>

            """
        }
        return .table(["reason", ""], numbers: ["payments", "of all"], rows)
    }

    func nodes(_ status: ClusterStatus) -> Markup {
        let rows = status.nodes.map { node -> Markup in
            let name: Markup = "<td>\(Int(node.id)) <span class='soft'>\(node.dataCentre)</span></td>"
            guard node.state == .running, let use = uses[node.id] else {
                let look = node.state == .running ? "soft" : "bad"
                return "<tr>\(name)<td class='\(look)' colspan='5'>\(node.state.rawValue)</td></tr>\n"
            }
            let figures = [
                "\(Readable.whole(100 * use.cores))%", Self.size(use.residentBytes),
                Self.size(use.bytesPerSecond) + "/s", node.freeBytes.map { Self.size(Double($0)) } ?? "",
            ]
            let cells = figures.map { text -> Markup in "<td class='number'>\(text)</td>" }
            return "<tr>\(name)<td>\(Bars([(value: min(use.cores, 1), look: .blue)], to: 1).markup)</td>\(cells)</tr>\n"
        }
        return .table(["node", ""], numbers: ["CPU", "memory", "disk writes", "disk free"], rows)
    }

    private static func percent(_ share: Double) -> String { "\(Fixed(100 * share, 1))%" }

    private static func size(_ bytes: Double) -> String {
        let (unit, name) = bytes >= 1e9 ? (1e9, "GB") : (1e6, "MB")
        return "\(Fixed(bytes / unit, bytes < 10 * unit ? 1 : 0)) \(name)"
    }
}

extension Outcome {
    /// `debtor offline`.
    var words: String { name.map { $0.isUppercase ? " \($0.lowercased())" : "\($0)" }.joined() }
}

extension Markup {
    /// A table whose last columns have numbers.
    static func table(_ texts: [String], numbers: [String] = [], _ rows: [Markup]) -> Markup {
        let head: [Markup] = texts.map { "<th>\($0)</th>" } + numbers.map { "<th class='number'>\($0)</th>" }
        return "<table>\n<tr>\(head)</tr>\n\(rows)</table>\n"
    }
}
