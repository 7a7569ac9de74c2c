import ArgumentParser
import SuanpanConfiguration

// The files for monitoring belong together, so they have one folder.

struct GeneratePrometheus: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "prometheus", abstract: "Write prometheus.yml, which scrapes all nodes.",
        discussion: """
            For a local cluster, the targets follow the nodes. Otherwise write the file anew when nodes come or go.

            Example:
              suanpan cluster generate prometheus
            """)
    @OptionGroup var options: GenerateOptions

    func run() throws {
        let topology = try options.read()
        let workspace = options.workspace
        let file = GeneratedFile(
            template: "monitoring/prometheus.yml",
            [
                "isLocal": topology.isOneMachine && workspace.hasCluster, "targetFile": workspace.targetFile,
                "nodes": topology.metricTargets(isHere: topology.isOneMachine),
            ])
        try options.write([file], folder: "monitoring")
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
        let topology = try options.read()
        let workspace = options.workspace
        let file = GeneratedFile(
            template: "monitoring/alerts.yml",
            [
                "cluster": topology.cluster, "version": Suanpan.version,
                "isHere": topology.isOneMachine, "dir": workspace.hasCluster ? workspace.dirOption : "",
            ])
        try options.write([file], folder: "monitoring")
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
        let file = GeneratedFile(template: "monitoring/grafana.json", ["cluster": try options.read().cluster])
        try options.write([file], folder: "monitoring")
    }
}
