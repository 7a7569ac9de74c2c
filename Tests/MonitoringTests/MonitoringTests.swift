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

/// The alerts and the dashboard fit the metrics of the nodes, the docs, and each other. monitoring-test.sh runs
/// Prometheus itself.
struct MonitoringTests {
    private static let alerts = alerts(dir: "", isHere: true)
    private static let dashboard = Embedded.render("monitoring/grafana.json", ["cluster": "12"])

    private static func alerts(dir: String, isHere: Bool) -> String {
        Embedded.render("monitoring/alerts.yml", ["cluster": "12", "version": "1.2.3", "dir": dir, "isHere": isHere])
    }

    private static let names = alerts.matches(of: /alert: Suanpan([A-Za-z]+)/).map { String($0.1) }

    private func text(_ path: String) throws -> String {
        try String(contentsOf: Repository.file(path), encoding: .utf8)
    }

    @Test func queriesUseOnlyMetricsThatNodesExport() {
        let exported: [Metric] = Metric.all + Metric.gateway + Metric.cardLink + Metric.backup + Metric.export
        let metrics = Set(exported.flatMap(\.samples))
            .union(Self.alerts.matches(of: /record: (\S+)/).map { String($0.1) })
        // Prometheus adds the labels of its targets and of its alerts.
        let labels = Set(exported.flatMap(\.labels))
            .union(["cluster", "node", "gateway", "service", "alertname", "alertstate", "severity"])
        for file in [Self.alerts, Self.dashboard] {
            let queried = Set(file.matches(of: /[a-z:]*suanpan_[a-z_:]+/).map { String($0.0) })
            #expect(queried.count > 10 && queried.isSubset(of: metrics), "unknown: \(queried.subtracting(metrics))")

            let compared = file.matches(of: /([a-z_]+)='/).map { String($0.1) }
            let grouped = file.matches(of: /(?:by|on) \(([a-z_, ]+)\)/)
                .flatMap { $0.1.split(separator: ", ").map(String.init) }
            let shown = file.matches(of: /\{\{ ?(?:\$labels\.)?([a-z_]+) ?\}\}/).map { String($0.1) }
            let used = Set(compared + grouped + shown)
            #expect(used.count > 3 && used.isSubset(of: labels), "unknown: \(used.subtracting(labels))")
        }
    }

    @Test func everyAlertLinksToASection() throws {
        let links = Self.alerts.matches(of: /runbook: "(docs\/[a-z\/-]+\.md)#([a-z-]+)"/)
        #expect(links.count == Self.names.count)
        for link in links {
            let anchors = try text(String(link.1)).matches(of: /\n#+ (.+)/).map { heading in
                heading.1.lowercased().replacing(" ", with: "-").filter { $0.isLetter || $0 == "-" }
            }
            #expect(anchors.contains(String(link.2)), "\(link.0)")
        }
    }

    @Test func everyAlertIsTried() throws {
        let tests = try text("Tests/Judges/monitoring-test.yml").matches(of: /alertname="Suanpan([A-Za-z]+)"/)
        #expect(Set(tests.map { String($0.1) }) == Set(Self.names))
    }

    /// The script causes each alert on a real cluster, except a fork and those that only a bug in Suanpan can cause.
    @Test func everyAlertIsCaused() throws {
        let lines = try text("Tests/Judges/monitoring-test.sh").matches(of: /\nawait_alerts ([A-Za-z ]+)/)
        let caused = lines.flatMap { $0.1.split(separator: " ").map(String.init) }
        let bugs = ["LedgerImbalance", "EventLoopStall", "ReplicaStateMismatch", "IdDecidedTwice"]
        #expect((caused + bugs + ["HistoryForked"]).sorted() == Self.names.sorted())
    }

    /// The metrics of another version may have other names.
    @Test func alertsKnowTheirVersion() {
        #expect(Self.alerts.contains("suanpan_build_info{version!='1.2.3'}"))
    }

    @Test func commandsFindTheCluster() throws {
        let dir = #" --dir "my <cluster> & \$1""#
        let remedies = try AlertRule.all(in: Self.alerts(dir: dir, isHere: true)).compactMap {
            $0.annotations["remedy"]
        }
        #expect(remedies.contains("Settle them: suanpan settle\(dir)"))
        #expect(remedies.allSatisfy { $0.contains("suanpan ") == $0.hasSuffix(dir) })
    }

    @Test func theTargetsOfALocalClusterFollowItsNodes() throws {
        func job(isLocal: Bool) throws -> Yams.Node? {
            let nodes = [["targets": ["10.0.0.1:7421"]]]
            let values: [String: Any] = ["isLocal": isLocal, "targetFile": "/my: \"cluster\"/t.json", "nodes": nodes]
            return try Yams.compose(yaml: Embedded.render("monitoring/prometheus.yml", values))?["scrape_configs"]?[0]
        }
        let (local, remote) = (try #require(try job(isLocal: true)), try #require(try job(isLocal: false)))
        #expect(local["file_sd_configs"]?[0]?["files"]?[0]?.string == #"/my: "cluster"/t.json"#)
        #expect(remote["static_configs"]?[0]?["targets"]?[0]?.string == "10.0.0.1:7421")
        #expect(remote["file_sd_configs"]?[0]?["files"]?[0]?.string == "prometheus-services.json")
        #expect(local["static_configs"] == nil)
    }

    /// So an operator can lint them.
    @Test func templatesAreValidAsTheyAre() throws {
        for file in ["monitoring", "compose"].flatMap(Embedded.folder) {
            var documents = try Yams.load_all(yaml: file.text)
            while documents.next() != nil {}
            #expect(documents.error == nil, "\(file.name)")
        }
    }

    /// `suanpan cluster` cannot start them.
    @Test func nodesOnOtherMachinesAreStartedThere() {
        let text = Self.alerts(dir: "", isHere: false)
        #expect(text.contains("systemctl restart suanpan-node@{{ $labels.node }}"))
        #expect(!text.contains("cluster restart"))
        #expect(!Self.alerts.contains("systemctl"))
    }

    private struct File: Decodable {
        struct Panel: Decodable {
            struct Query: Decodable { var expr: String }

            var id: Int
            var title: String
            var type: String
            var gridPos: [String: Int]
            var targets: [Query]?
        }

        var panels: [Panel]
    }

    @Test func panelsDoNotOverlap() throws {
        let panels = try JSONDecoder().decode(File.self, from: Data(Self.dashboard.utf8)).panels
        #expect(Set(panels.map(\.id)).count == panels.count)
        var taken: Set<[Int]> = []
        for panel in panels {
            let box = try ["x", "y", "w", "h"].map { try #require(panel.gridPos[$0]) }
            #expect(box[0] + box[2] <= 24, "\(panel.title)")
            for x in box[0]..<box[0] + box[2] {
                for y in box[1]..<box[1] + box[3] {
                    let isFree = taken.insert([x, y]).inserted
                    #expect(isFree, "\(panel.title)")
                }
            }
            #expect((panel.targets ?? []).isEmpty == (panel.type == "row"), "\(panel.title)")
        }
    }
}
