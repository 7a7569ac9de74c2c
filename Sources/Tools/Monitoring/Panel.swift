import Text

/// A number or a chart of the dashboard, as Grafana reads it.
struct Panel: Sendable {
    enum Form: Sendable {
        /// The newest value, on a colour that shows whether it is good.
        case number
        case lines
        /// Stacked series, so that their sum shows too.
        case areas
    }

    /// Which values are bad.
    enum Threshold: Sendable {
        case from(Double)
        case below(Double)
    }

    let title: String
    var form = Form.lines
    /// By the names of Grafana: `short` is a plain number, `s` means seconds, and `bytes` are counted by 1,024.
    var unit = "short"
    var threshold: Threshold?
    /// Names of series, and their expressions in PromQL. A name may contain labels, as in `node {{node}}`.
    let series: KeyValuePairs<String, String>
    /// What the panel means, and what to do.
    let help: String

    /// The whole dashboard is 24 wide. Rows are about 30 pixels high.
    var width: Int { form == .number ? 4 : 8 }
    var height: Int { form == .number ? 4 : 8 }

    func json(id: Int, x: Int, y: Int) -> JSONObject {
        let type = form == .number ? "stat" : "timeseries"
        let position: JSONObject = ["x": x, "y": y, "w": width, "h": height]
        let field: JSONObject = ["defaults": defaults, "overrides": [JSONObject]()]
        let targets = series.enumerated().map { index, one -> JSONObject in
            ["refId": "S\(index)", "datasource": Dashboard.source, "expr": one.value, "legendFormat": one.key]
        }
        return [
            "id": id, "type": type, "title": title, "description": help, "datasource": Dashboard.source,
            "gridPos": position, "targets": targets, "fieldConfig": field, "options": options,
        ]
    }

    private var options: JSONObject {
        if form == .number {
            let calculations = ["lastNotNull"]
            let newest: JSONObject = ["calcs": calculations, "values": false]
            return ["colorMode": "background", "graphMode": "none", "reduceOptions": newest]
        }
        let legend: JSONObject = ["showLegend": true, "displayMode": "list", "placement": "bottom"]
        let tooltip: JSONObject = ["mode": "multi", "sort": "desc"]
        return ["legend": legend, "tooltip": tooltip]
    }

    private var defaults: JSONObject {
        let thresholds: JSONObject = ["mode": "absolute", "steps": steps]
        if form == .number {
            let colour: JSONObject = ["mode": "thresholds"]
            return ["unit": unit, "thresholds": thresholds, "color": colour]
        }
        let (stacked, filled) = form == .areas ? ("normal", 60) : ("none", 0)
        let stacking: JSONObject = ["mode": stacked]
        let line = threshold == nil ? "off" : "line"
        let limit: JSONObject = ["mode": line]
        let custom: JSONObject = [
            "lineWidth": 1, "fillOpacity": filled, "showPoints": "never", "stacking": stacking,
            "thresholdsStyle": limit,
        ]
        return ["unit": unit, "thresholds": thresholds, "custom": custom]
    }

    /// The colours of the values, each from its own threshold on. The first one has none.
    private var steps: [JSONObject] {
        func step(_ colour: String, from limit: Double? = nil) -> JSONObject { ["color": colour, "value": limit] }
        return switch threshold {
        case nil: [step("green")]
        case .from(let limit)?: [step("green"), step("red", from: limit)]
        case .below(let limit)?: [step("red"), step("green", from: limit)]
        }
    }
}
