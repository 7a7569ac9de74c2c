import ClearingModel
import Text

/// The dashboard for Grafana.
package enum Dashboard {
    struct Section: Sendable {
        let title: String
        let panels: [Panel]
    }

    /// The user chooses the data source at the top of the dashboard.
    static var source: JSONObject { ["type": "prometheus", "uid": "${source}"] }

    /// A file for Grafana's import dialog. Each panel has a line.
    ///
    /// - Parameter cluster: the one that the dashboard shows until the user chooses another one.
    package static func json(cluster: ClusterID) -> String {
        let time: JSONObject = ["from": "now-30m", "to": "now"]
        let variables = [sourceVariable, clusterVariable(cluster)]
        let templating: JSONObject = ["list": variables]
        let head: JSONObject = [
            "uid": "suanpan", "title": "Suanpan", "schemaVersion": 36, "editable": true, "timezone": "browser",
            "refresh": "5s", "time": time, "graphTooltip": 1, "templating": templating,
        ]
        let panels = layOut(sections).map(\.json).joined(separator: ",\n")
        return "\(head.json.dropLast()), \"panels\": [\n\(panels)\n]}\n"
    }

    private static var sourceVariable: JSONObject {
        ["name": "source", "label": "Data source", "type": "datasource", "query": "prometheus"]
    }

    private static func clusterVariable(_ cluster: ClusterID) -> JSONObject {
        let values = "label_values(suanpan_open_window, cluster)"
        let query: JSONObject = ["query": values, "refId": "clusters"]
        let current: JSONObject = ["text": cluster.description, "value": cluster.description]
        return [
            "name": "cluster", "label": "Cluster", "type": "query", "datasource": source, "definition": values,
            "query": query, "current": current, "refresh": 2, "sort": 1,
        ]
    }

    /// Puts the panels side by side, and begins a new row when one is full.
    private static func layOut(_ sections: [Section]) -> [JSONObject] {
        let width = 24
        var placed: [JSONObject] = []
        var y = 0
        for section in sections {
            let line: JSONObject = ["x": 0, "y": y, "w": width, "h": 1]
            placed.append([
                "id": placed.count + 1, "type": "row", "title": section.title, "gridPos": line, "collapsed": false,
                "panels": [JSONObject](),
            ])
            y += 1
            var (x, height) = (0, 0)
            for panel in section.panels {
                if x + panel.width > width { (x, y, height) = (0, y + height, 0) }
                placed.append(panel.json(id: placed.count + 1, x: x, y: y))
                x += panel.width
                height = max(height, panel.height)
            }
            y += height
        }
        return placed
    }
}
