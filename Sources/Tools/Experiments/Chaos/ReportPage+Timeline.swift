import Reports
import Workload

extension ReportPage {
    /// The ends of the axes. The charts of runs with the same frame can be compared.
    struct Frame {
        /// In seconds.
        let length: Double
        let payments: Scale
        let latencies: Scale

        init(_ runs: [RunRecord]) {
            let tenths = runs.flatMap(\.tenths)
            let due = Double(tenths.map(\.offered).max() ?? 0) * 10
            let accepted = Double(tenths.map(\.accepted).max() ?? 0) * 10
            length = runs.map { ReportPage.length(of: $0) }.max() ?? 0
            // After an outage, many payments are accepted at once. The chart cuts such a peak, or the rest would be
            // flat.
            payments = .linear(to: max(due * 1.05, min(accepted, 2 * due)))
            latencies = .logarithmic(for: tenths.flatMap { [$0.p50Ms, $0.p99Ms] } + runs.map(\.lateLimitMs))
        }
    }

    /// Everything that has a time, on one axis.
    static func timeline(_ run: RunRecord) -> Markup {
        let frame = Frame([run])
        let axis = axis(run, frame, hasRows: true)
        return Page.plot(
            "Timeline", note: "Times count from the beginning of the load. The numbered grey bands are the faults.",
            [axis.names, axis.times] + charts(run, frame, axis) + [shards(run, axis).markup, axis.times])
    }

    /// Throughput, latency, and the states of the nodes.
    static func charts(_ run: RunRecord, _ frame: Frame, _ axis: TimeAxis) -> [Markup] {
        [payments(run, frame, axis).markup, latencies(run, frame, axis).markup, nodes(run, axis).markup]
    }

    /// - Parameter hasRows: whether the page has a row for each fault, to which the faults on the axis can lead.
    static func axis(_ run: RunRecord, _ frame: Frame, hasRows: Bool) -> TimeAxis {
        let injected = run.faults.filter { $0.failure == nil }
        let bands = injected.map { fault -> TimeAxis.Band in
            TimeAxis.Band(
                begin: fault.begin, end: fault.end ?? length(of: run), name: "\(fault.number)",
                text: "\(fault.number): \(fault.text)", id: hasRows ? id(of: fault) : nil)
        }
        return TimeAxis(to: frame.length, bands: bands)
    }

    private static func payments(_ run: RunRecord, _ frame: Frame, _ axis: TimeAxis) -> TimeChart {
        let due = points(run) { Double($0.offered) * 10 }
        let accepted = points(run) { Double($0.accepted) * 10 }
        return TimeChart(
            "Throughput, TPS", [.init("accepted", .area, accepted), .init("offered", .thin, due)], on: axis,
            scale: frame.payments, text: Readable.whole)
    }

    private static func latencies(_ run: RunRecord, _ frame: Frame, _ axis: TimeAxis) -> TimeChart {
        let middle = points(run) { $0.p50Ms > 0 ? $0.p50Ms : nil }
        let high = points(run) { $0.p99Ms > 0 ? $0.p99Ms : nil }
        var chart = TimeChart(
            "Latency", [.init("p50", .blue, middle), .init("p99", .orange, high)], on: axis,
            scale: frame.latencies, text: Readable.milliseconds)
        chart.limit = (run.lateLimitMs, "late above \(Readable.milliseconds(run.lateLimitMs))")
        return chart
    }

    /// One value for each tenth of a second, in the middle of it.
    private static func points(_ run: RunRecord, _ value: (LoadInterval) -> Double?) -> [Series.Point] {
        run.tenths.map { Series.Point($0.end - 0.05, value($0)) }
    }

    private static func nodes(_ run: RunRecord, _ axis: TimeAxis) -> Lanes {
        let states: [(look: Lanes.Look, name: String)] = [
            (look: .quiet, name: "up"), (look: .busy, name: "catching up"), (look: .still, name: "paused"),
            (look: .lost, name: "down"),
        ]
        let lanes = run.nodes.map { node -> Lanes.Lane in
            let spans = run.nodeSpans.filter { $0.of == node.id }.map { span -> Lanes.Span in
                let look = states.first { $0.name == span.value }?.look ?? .busy
                return Lanes.Span(begin: span.begin, end: span.end, look: look)
            }
            return Lanes.Lane("node \(node.id) \(node.city)", spans)
        }
        return Lanes("Nodes", lanes, legend: states, on: axis)
    }

    private static func shards(_ run: RunRecord, _ axis: TimeAxis) -> Lanes {
        let lanes = Set(run.leaderSpans.map(\.of)).sorted().map { shard -> Lanes.Lane in
            let spans = run.leaderSpans.filter { $0.of == shard }.map { span -> Lanes.Span in
                guard let leader = run.nodes.firstIndex(where: { "\($0.id)" == span.value }) else {
                    return Lanes.Span(begin: span.begin, end: span.end, look: .lost)
                }
                return Lanes.Span(begin: span.begin, end: span.end, look: .colour(leader), name: span.value)
            }
            return Lanes.Lane(name(ofShard: shard), spans)
        }
        let leaders = run.nodes.enumerated().map { place, node in
            (look: Lanes.Look.colour(place), name: "node \(node.id)")
        }
        let legend = leaders + [(look: Lanes.Look.lost, name: "no leader")]
        return Lanes("Raft leaders", lanes, legend: legend, on: axis)
    }
}
