import ArgumentParser
import SuanpanConfiguration

struct GenerateMonitoring: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "monitoring", abstract: "Write Prometheus's targets and alerts, and a dashboard for Grafana.",
        discussion: """
            The files are prometheus.yml, alerts.yml and grafana.json. For a local cluster, the targets follow the \
            nodes. Otherwise write the files anew, into another folder, when nodes come or go.

            Example:
              suanpan cluster generate monitoring
            """)
    @OptionGroup var options: GenerateOptions

    func run() throws {
        let topology = try options.read()
        let workspace = options.workspace
        let targets = GeneratedFile(
            template: "monitoring/prometheus.yml",
            [
                "isLocal": topology.isOneMachine && workspace.hasCluster, "targetFile": workspace.targetFile,
                "nodes": topology.metricTargets(isHere: topology.isOneMachine),
            ])
        let alerts = GeneratedFile(
            template: "monitoring/alerts.yml",
            [
                "cluster": topology.cluster, "version": Suanpan.version,
                "isHere": topology.isOneMachine, "dir": workspace.hasCluster ? workspace.dirOption : "",
            ])
        let dashboard = GeneratedFile(template: "monitoring/grafana.json", ["cluster": topology.cluster])
        try options.write([targets, alerts, dashboard], folder: "monitoring")
    }
}
