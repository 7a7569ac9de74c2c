import Foundation
import SuanpanAdmin
import SuanpanCards
import SuanpanEmbedded
import SuanpanEngine
import SuanpanGateway
import SuanpanMeters
import SuanpanNode
import SuanpanOversight
import SuanpanText
import Testing
import Yams

/// docs/reference/metrics.md is generated from the code. With SUANPAN_WRITE_DOCS set, the test rewrites it.
struct ReferenceTests {
    private static let events: [(key: String, level: String, message: String)] =
        NodeEvent.allCases.map { ($0.rawValue, $0.definition.level.rawValue, $0.definition.message) }
        + EngineEvent.Kind.allCases.map { ($0.rawValue, $0.definition.severity.rawValue, $0.definition.message) }
        + gatewayEvents + cardEvents
    private static let cardEvents = CardEvent.allCases.map {
        ($0.rawValue, $0.definition.level.rawValue, $0.definition.message)
    }
    private static let gatewayEvents = GatewayEvent.allCases.map {
        ($0.rawValue, $0.definition.level.rawValue, $0.definition.message)
    }

    private static func page() throws -> String {
        let file = Embedded.text("monitoring/alerts.yml")
        let meanings = file.matches(of: #/\# (.+)\n +- alert: /#).map(\.1)
        let rules = try AlertRule.all(in: file)
        try #require(meanings.count == rules.count, "each alert needs a comment above it")
        let alerts = zip(rules, meanings).map { rule, meaning in
            let name = rule.alert.trimmingPrefix("Suanpan")
            let runbook = rule.annotations["runbook", default: ""].trimmingPrefix("docs/")
            let link = runbook == "reference/metrics.md#alerts" ? "\(name)" : "[\(name)](../\(runbook))"
            let time = rule.for == "0s" ? "" : ", for \(rule.for)"
            return "- \(link) (\(rule.labels["severity", default: ""])): \(meaning)\(time)"
        }
        let metrics = (Metric.all + Metric.gateway + Metric.cardLink + Metric.backup + Metric.export).map { metric in
            let labels = metric.kind == .histogram ? [] : metric.labels
            let name = metric.name + (labels.isEmpty ? "" : "{\(labels.joined(separator: ","))}")
            return "- `\(name)`\(metric.kind == .histogram ? " (histogram)" : ""): \(metric.help)"
        }
        let events = events.sorted { $0.key < $1.key }.map { "- `\($0.key)` (\($0.level)): \($0.message)" }
        return """
            # Alerts, metrics and log events

            <!-- Generated. To update it: make golden -->

            [Monitoring](../operating/monitoring.md) explains the setup and the log formats.

            ## Alerts

            In Prometheus, each name has the prefix `Suanpan`, and the annotation `remedy` says what to do.

            \(list(alerts))

            ## Metrics

            Names that end in `_total` are counters. The others are gauges, unless they are marked as histograms.

            \(list(metrics))

            ## Log events

            Each key has its usual level and its message.

            \(list(events))

            """
    }

    /// Wraps the items at 120 columns.
    private static func list(_ items: [String]) -> String {
        var lines: [String] = []
        for item in items {
            lines.append("-")
            for word in item.split(separator: " ").dropFirst() {
                if lines[lines.count - 1].count + 1 + word.count > 120 { lines.append(" ") }
                lines[lines.count - 1] += " \(word)"
            }
        }
        return lines.joined(separator: "\n")
    }

    @Test func theReferenceIsUpToDate() throws {
        let file = Repository.file("docs/reference/metrics.md")
        if ProcessInfo.processInfo.environment["SUANPAN_WRITE_DOCS"] != nil {
            try Self.page().write(to: file, atomically: true, encoding: .utf8)
        }
        let isCurrent = try String(contentsOf: file, encoding: .utf8) == Self.page()
        #expect(isCurrent, "docs/reference/metrics.md is stale: run 'make golden'")
    }

    /// The sink counts repeats by message, so messages are unique too.
    @Test func eventKeysAreShortAndUnique() {
        for event in Self.events { #expect(event.key.wholeMatch(of: /[a-z]+(_[a-z]+){0,3}/) != nil, "\(event.key)") }
        #expect(Set(Self.events.map(\.key)).count == Self.events.count)
        #expect(Set(Self.events.map(\.message)).count == Self.events.count)
    }
}

struct AlertRule: Decodable {
    var alert: String
    var `for`: String
    var labels: [String: String]
    var annotations: [String: String]

    static func all(in file: String) throws -> [AlertRule] {
        let rules = try Yams.compose(yaml: file)?["groups"]?.array().flatMap { $0["rules"]?.array() ?? [] } ?? []
        return try rules.filter { $0["record"] == nil }.map { try YAMLDecoder().decode(from: Yams.serialize(node: $0)) }
    }
}

enum Repository {
    static func file(_ path: String) -> URL {
        URL(fileURLWithPath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
            .deletingLastPathComponent().appendingPathComponent(path)
    }
}
