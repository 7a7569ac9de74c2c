import SuanpanReports

extension ConsoleHistory {
    /// The most faults that are drawn. More would not be readable.
    private static let mostFaults = 20

    /// The charts, without a heading. They take less than 40 KB.
    package var markup: Markup {
        guard let first = slots.first, let now = slots.last?.time else { return "" }
        // The axis grows in steps of ten seconds, so that the charts of a new console are not empty.
        let length = max(((now - first.time) / 10).rounded(.up), 1) * 10
        let axis = Axis(from: -length, to: 0, bands: bands(now))
        return """
            <div class='plot'>
            \(axis.names)
            \(paymentChart(now, axis).markup)
            \(latencyChart(now, axis).markup)
            \(failoverChart(now, axis).markup)
            \(queueChart(now, axis).markup)
            \(axis.labels)
            </div>
            \(axis.texts)
            """
    }

    private func bands(_ now: Double) -> [Axis.Band] {
        faults.suffix(Self.mostFaults).map { fault -> Axis.Band in
            Axis.Band(
                begin: fault.begin - now, end: (fault.end ?? now) - now, name: "\(fault.number)",
                text: "\(fault.number): \(fault.text)")
        }
    }

    private func paymentChart(_ now: Double, _ axis: Axis) -> Chart {
        let points = slots.map { Series.Point($0.time - now, $0.acceptedPerSecond) }
        // The top of the page has the same number.
        let name = "accepted: \(acceptedPerSecond.map(Readable.whole) ?? "none")"
        let line = Series(name, .area, points)
        return Chart("Throughput (TPS)", [line], on: axis, scale: .steady(to: line.highest), text: Readable.whole)
    }

    private func latencyChart(_ now: Double, _ axis: Axis) -> Chart {
        let lines = [
            series("commit p50", .blue, now, Readable.milliseconds) { $0.commits.quantile(0.5) },
            series("commit p99", .orange, now, Readable.milliseconds) { $0.commits.quantile(0.99) },
            series("sync p99", .thin, now, Readable.milliseconds) { $0.syncs.quantile(0.99) },
        ]
        return Chart(
            "Commit and sync latency", lines, on: axis,
            scale: .logarithmic(for: [1, 10] + lines.map(\.highest)), text: Readable.milliseconds)
    }

    private func failoverChart(_ now: Double, _ axis: Axis) -> Chart {
        let points = failovers.sorted { $0.key < $1.key }.map { Series.Point($0.key - now, $0.value) }
        let longest = failovers.values.max()
        let name = "longest: \(longest.map(Readable.milliseconds) ?? "none")"
        return Chart(
            "Failover time", [.init(name, .spikes, points)], on: axis,
            scale: .logarithmic(for: [1, 1_000, longest ?? 1]), text: Readable.milliseconds)
    }

    private func queueChart(_ now: Double, _ axis: Axis) -> Chart {
        let line = series("queued", .area, now, Readable.whole) { Double($0.queued) }
        return Chart("Queued payments", [line], on: axis, scale: .steady(to: line.highest), text: Readable.whole)
    }

    /// A value of each slot. The name shows the latest one.
    private func series(
        _ name: String, _ look: Series.Look, _ now: Double, _ text: (Double) -> String,
        _ value: (Slot) -> Double?
    ) -> Series {
        let points = slots.map { Series.Point($0.time - now, value($0)) }
        let latest = points.last?.y.map(text) ?? "none"
        return Series("\(name): \(latest)", look, points)
    }
}

extension Series {
    fileprivate var highest: Double { points.compactMap(\.y).max() ?? 0 }
}
