import ArgumentParser
import ClearingModel
import LocalCluster
import Monitoring

// The files for monitoring belong together, so they have one folder.

struct GeneratePrometheus: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "prometheus", abstract: "Write prometheus.yml, which scrapes all nodes.",
        discussion: """
            Example:
              suanpan cluster generate prometheus
            """)
    @OptionGroup var options: GenerateOptions

    func run() throws {
        let topology = try options.read()
        let targets = topology.metricTargets(isHere: topology.isOneMachine)
        try options.write(
            [GeneratedFile(name: "prometheus.yml", text: PrometheusFiles.configuration(targets: targets))],
            folder: "monitoring")
    }
}

struct GenerateAlerts: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "alerts", abstract: "Write alerts.yml, the alerting rules for Prometheus.",
        discussion: """
            Example:
              suanpan cluster generate alerts
            """)
    @OptionGroup var options: GenerateOptions

    func run() throws {
        let (topology, workspace) = (try options.read(), options.workspace)
        let text = PrometheusFiles.alerts(
            cluster: topology.cluster, version: Suanpan.configuration.version, isElsewhere: !topology.isOneMachine
        ) { remedy in
            workspace.hasCluster
                ? workspace.words(remedy, flag: workspace.flagForOthers).joined(separator: " ") : remedy
        }
        try options.write([GeneratedFile(name: "alerts.yml", text: text)], folder: "monitoring")
    }
}

struct GenerateGrafana: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "grafana", abstract: "Write grafana.json, a dashboard for Grafana.",
        discussion: """
            Example:
              suanpan cluster generate grafana
            """)
    @OptionGroup var options: GenerateOptions

    func run() throws {
        let text = Dashboard.json(cluster: try options.read().cluster)
        try options.write([GeneratedFile(name: "grafana.json", text: text)], folder: "monitoring")
    }
}
