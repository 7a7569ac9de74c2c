import ClearingModel
import Text

/// The files for Prometheus. Their strings are quoted as in JSON, which is a subset of YAML.
package enum PrometheusFiles {
    /// The scrape configuration: targets and interval.
    ///
    /// - Parameter targets: the nodes, in the form of `static_configs`.
    package static func configuration(targets: [JSONObject]) -> String {
        """
        # Made by 'suanpan cluster generate prometheus'. 'suanpan cluster generate alerts' makes alerts.yml.
        global:
          scrape_interval: 5s
          evaluation_interval: 5s
        rule_files: [alerts.yml]
        scrape_configs:
          - job_name: suanpan
            static_configs:
        \(targets.map { "      - \($0.json)\n" }.joined())
        """
    }

    /// The rules of all alerts.
    ///
    /// - Parameters:
    ///   - version: the version of Suanpan that the nodes should run.
    ///   - isElsewhere: whether the nodes run on other machines than the commands of `suanpan`.
    ///   - complete: adds to the command in a text what it needs in order to find the cluster.
    package static func alerts(
        cluster: ClusterID, version: String, isElsewhere: Bool = false, complete: (String) -> String
    ) -> String {
        let rules = Alert.all(version: version).map { alert -> String in
            let remedy = isElsewhere ? alert.remedyElsewhere ?? alert.remedy : alert.remedy
            return """
                      - alert: Suanpan\(alert.name)
                        expr: \(alert.condition.json)
                        for: \(alert.lasts)
                        labels: {severity: \(alert.severity.rawValue)}
                        annotations:
                          summary: \(alert.summary.json)
                          remedy: \(complete(remedy).json)
                          runbook: "docs/\(alert.runbook ?? "reference/metrics.md#alerts")"

                """
        }
        return """
            # Made by 'suanpan cluster generate alerts' for Suanpan \(version) and cluster \(cluster).
            groups:
              - name: suanpan
                rules:
            \(rules.joined())
            """
    }
}
