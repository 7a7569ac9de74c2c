import SuanpanClearingModel
import SuanpanFaults
import SuanpanReports
import SuanpanScenarios
import SuanpanWorkload

extension ReportPage {
    /// The ends of the axes. The charts of runs with the same frame can be compared.
    package struct Frame {
        /// In seconds.
        let length: Double
        let payments: Scale
        let latencies: Scale

        package init(_ runs: [RunRecord]) {
            let tenths = runs.flatMap(\.tenths)
            let due = Double(tenths.map(\.offered).max() ?? 0) * 10
            let served = Double(tenths.map(\.served).max() ?? 0) * 10
            length = runs.map { ReportPage.length(of: $0) }.max() ?? 0
            // After an outage, many payments are served at once. The chart cuts such a peak, or the rest would be flat.
            payments = .linear(to: max(due * 1.05, min(served, 2 * due)))
            latencies = .logarithmic(for: tenths.flatMap { [$0.p50Ms, $0.p99Ms] } + runs.map(\.lateLimitMs))
        }
    }

    /// Everything that has a time, on one axis.
    static func timeline(_ run: RunRecord) -> Markup {
        let frame = Frame([run])
        let axis = axis(run, frame, hasRows: true)
        return Page.plot(
            "Timeline",
            note:
                "\(run.scenario.load.clock == nil ? "Times count from the beginning of the run" : "Times are those of the day that was played"). The numbered grey bands are the faults.",
            [axis.names, axis.labels, requests(run, axis)] + charts(run, frame, axis)
                + [service(run, axis), shards(run, axis)] + machines(run, axis) + [axis.labels])
    }

    /// The figures of the steps of a curve.
    static func steps(_ run: RunRecord) -> Markup {
        guard let steps = run.load.steps else { return "" }
        let table = Page.table([StepFigures].columns, steps.rows.map { $0.map { "\($0)" } })
        let note = "A payment counts for the step in which it was due. \(steps.selection ?? "")"
        return "<h2>Steps of the load</h2>\n<p class='soft'>\(note)</p>\n\(table)"
    }

    static func banks(_ run: RunRecord) -> Markup {
        guard let banks = run.load.banks else { return "" }
        let note: String = """
            \([BankFigures].selection.sentence). A bank's own time-outs are those that its response time in the table has \
            caused. They lower what it has served, but not the cluster's availability.
            """
        let table: Markup = Page.table([BankFigures].columns, banks.rows.map { $0.map { "\($0)" } })
        return "<h2>Banks</h2>\n<p class='soft'>\(note)</p>\n\(table)"
    }

    static func slowest(_ evaluation: Evaluation) -> Markup {
        let rows: [[Markup]] = evaluation.slowest.map { ($0.cells + [$0.payment.id]).map { "\($0)" } }
        let note: String = """
            Times count from when a payment was due: until the payer knew of the reservation, until the bank's response \
            was recorded, and until the outcome. One payment stands for all that waited in its shard at the same time.
            """
        let table: Markup = Page.table(Evaluation.Slow.columns + ["id"], rows)
        return rows.isEmpty ? "" : "<h2>The slowest payments</h2>\n<p class='soft'>\(note)</p>\n\(table)"
    }

    /// The nodes' disks, and the CPU of the load's machine.
    private static func machines(_ run: RunRecord, _ axis: Axis) -> [Markup] {
        guard let samples = run.machines, !samples.isEmpty else { return [] }
        func series(_ name: String, _ look: Series.Look, _ value: (MachineSample) -> Double?) -> Series {
            Series(name, look, samples.map { Series.Point($0.end - 0.5, value($0)) })
        }
        let syncs = Chart(
            "Disks", [series("longest sync of a second, rounded up", .blue, \.longestSyncMs)], on: axis,
            scale: .logarithmic(for: [1, 10] + samples.compactMap(\.longestSyncMs)), text: Readable.milliseconds)
        let shares: [Series] = [
            series("busy", .area) { 100 * $0.busy }, series("taken by other guests", .orange) { 100 * $0.stolen },
        ]
        let title: String = run.isElsewhere ? "CPU of the load's machine" : "CPU of this machine"
        let cpu = Chart(title, shares, on: axis, scale: .linear(from: 0, to: 100)) { "\(Readable.whole($0))%" }
        return [syncs.markup, cpu.markup]
    }

    /// Throughput, latency, and the states of the nodes.
    package static func charts(_ run: RunRecord, _ frame: Frame, _ axis: Axis) -> [Markup] {
        guard !run.scenario.load.isIdle else { return [nodes(run, axis)] }
        /// One value for each tenth of a second, in the middle of it.
        func series(_ name: String, _ look: Series.Look, _ value: (LoadInterval) -> Double?) -> Series {
            Series(name, look, run.tenths.map { Series.Point($0.end - 0.05, value($0)) })
        }
        let rates = [
            series("served", .area) { Double($0.served) * 10 },
            series("offered", .thin) { Double($0.offered) * 10 },
        ]
        let times = [
            series("p50", .blue) { $0.p50Ms > 0 ? $0.p50Ms : nil },
            series("p99", .orange) { $0.p99Ms > 0 ? $0.p99Ms : nil },
        ]
        let payments = Chart("Throughput, TPS", rates, on: axis, scale: frame.payments, text: Readable.whole)
        var latencies = Chart("Latency", times, on: axis, scale: frame.latencies, text: Readable.milliseconds)
        latencies.limit = (run.lateLimitMs, "late above \(Readable.milliseconds(run.lateLimitMs))")
        return [payments.markup, latencies.markup, nodes(run, axis)]
    }

    /// - Parameter hasRows: whether the page has a row for each fault, to which the faults on the axis can lead.
    package static func axis(_ run: RunRecord, _ frame: Frame, hasRows: Bool) -> Axis {
        let injected = run.faults.filter { $0.failure == nil }
        let bands = injected.map { fault -> Axis.Band in
            Axis.Band(
                begin: fault.begin, end: fault.end ?? length(of: run), name: "\(fault.number)",
                text: "\(fault.number): \(fault.text)", id: hasRows ? id(of: fault) : nil)
        }
        guard let clock = run.scenario.load.clock else { return Axis(to: frame.length, bands: bands) }
        return Axis(to: frame.length, bands: bands) {
            clock.text(at: $0, withSeconds: frame.length * clock.faster < 1_200)
        }
    }

    /// A lane for each kind of request that the user's program has sent to the gateway, and one for its traps.
    private static func requests(_ run: RunRecord, _ axis: Axis) -> Markup {
        guard let record = run.program?.traps, !record.requests.isEmpty else { return "" }
        let legend: [(look: Lane.Look, name: String)] = [
            (.c0, "200"), (.c1, "202"), (.c3, "429 or 503"), (.c2, "another status"), (.lost, "no response"),
        ]
        let looks: [UInt?: Lane.Look] = [200: .c0, 202: .c1, 429: .c3, 503: .c3, nil: .lost]
        let names: KeyValuePairs<ProgramRequest.Kind, String> = [
            .payment: "payments", .lookUp: "look-ups", .cancellation: "cancellations", .eventPoll: "event polls",
            .authorisationPoll: "request polls", .answer: "answers", .other: "other requests",
        ]
        var lanes = names.map { kind, name -> (name: String, spans: [Lane.Span]) in
            (name, record.requests.filter { $0.kind == kind }.map { ($0.begin, $0.end, looks[$0.status] ?? .c2, "") })
        }
        lanes.append(("traps", record.hits.map { ($0.time, $0.time, .busy, "") }))
        lanes.append(("crashes", record.crashes.map { ($0, $0, .busy, "") }))
        let shown = lanes.filter { !$0.spans.isEmpty }.map { Lane($0.name, $0.spans.sorted { $0.begin < $1.begin }) }
        return Lane.chart("Your program's requests", shown, legend: legend, on: axis)
    }

    private static func nodes(_ run: RunRecord, _ axis: Axis) -> Markup {
        let states: [(look: Lane.Look, name: String)] = [
            (.quiet, "up"), (.busy, "catching up"), (.still, "paused"), (.lost, "down"),
        ]
        // Whoever tests a program needs only the nodes that a fault has stopped.
        let stopped = Set(run.nodeSpans.filter { ["paused", "down"].contains($0.value) }.map(\.of))
        let lanes = run.nodes.filter { run.scenario.hasLoad || stopped.contains($0.id) }.map { node -> Lane in
            let spans = run.nodeSpans.filter { $0.of == node.id }.map { span -> Lane.Span in
                (span.begin, span.end, states.first { $0.name == span.value }?.look ?? .busy, "")
            }
            return Lane("node \(node.id) \(node.city)", spans)
        }
        return lanes.isEmpty ? "" : Lane.chart("Nodes", lanes, legend: states, on: axis)
    }

    private static func service(_ run: RunRecord, _ axis: Axis) -> Markup {
        let lanes = Set(run.outages.map(\.shard)).sorted().map { shard in
            Lane(name(ofShard: shard), service(of: shard, in: 0...length(of: run), run))
        }
        let legend: [(look: Lane.Look, name: String)] = [(.flow, "serves payments"), (.lost, "outage")]
        return lanes.isEmpty ? "" : Lane.chart("Outages", lanes, legend: legend, on: axis)
    }

    /// The outages of a shard within a time, and the times between them. Of very many, only the longest have room.
    static func service(of shard: ShardID, in time: ClosedRange<Double>, _ run: RunRecord) -> [Lane.Span] {
        let outages = run.outages.filter { $0.shard == shard && $0.overlaps(time) }.sorted { $0.seconds > $1.seconds }
        var spans = [Lane.Span]()
        var since = time.lowerBound
        for outage in outages.prefix(60).sorted(by: { $0.begin < $1.begin }) {
            let begin = max(outage.begin, since)
            let end = min(outage.end, time.upperBound)
            spans += [(since, begin, .flow, ""), (begin, end, .lost, "")]
            since = end
        }
        return (spans + [(since, time.upperBound, .flow, "")]).filter { $0.begin < $0.end }
    }

    private static func shards(_ run: RunRecord, _ axis: Axis) -> Markup {
        let leaders = run.nodes.enumerated().map { (look: Lane.Look.colour($0), name: "node \($1.id)") }
        let lanes = Set(run.leaderSpans.map(\.of)).sorted().map { shard -> Lane in
            let spans = run.leaderSpans.filter { $0.of == shard }.map { span -> Lane.Span in
                let look = leaders.first { $0.name == "node \(span.value)" }?.look
                return (span.begin, span.end, look ?? .lost, look == nil ? "" : span.value)
            }
            return Lane(name(ofShard: shard), spans)
        }
        return Lane.chart("Raft leaders", lanes, legend: leaders + [(.lost, "no leader")], on: axis)
    }
}
