import SuanpanAdmin
import SuanpanReports
import SuanpanWorkload

extension ConsoleHistory {
    /// The most faults that are drawn. More would not be readable.
    private static let mostFaults = 20
    /// In seconds. A load that has reported nothing for longer has ended.
    private static let longestSilence = 3.0

    /// The charts of what payers notice, without a heading. They take less than 40 KB.
    package var markup: Markup { plot([paymentChart, endToEndChart, uptimeChart]) }

    /// The charts of what happens inside the nodes. They take less than 40 KB too.
    package var internals: Markup { plot([latencyChart, failoverChart, queueChart]) }

    private func plot(_ charts: [(_ now: Double, Axis) -> Chart]) -> Markup {
        guard let first = slots.first, let now = slots.last?.time else { return "" }
        // The axis grows in steps of ten seconds, so that the charts of a new console are not empty.
        let length = max(((now - first.time) / 10).rounded(.up), 1) * 10
        let axis = Axis(from: -length, to: 0, bands: bands(now))
        return """
            <div class='plot'>
            <div class='bands'>\(axis.names)</div>
            \(charts.map { $0(now, axis).markup })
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

    /// A figure of each second that a load has reported. The line breaks between two loads.
    private func points(_ now: Double, _ value: (LoadInterval) -> Double?) -> [Series.Point] {
        var points: [Series.Point] = []
        for (time, second) in loads {
            if let last = points.last, time - now - last.x > Self.longestSilence { points.append(.init(last.x, nil)) }
            points.append(Series.Point(time - now, value(second)))
        }
        return points
    }

    /// From the moment at which a payment is due until its sender has the final outcome, with the bank's response.
    private func endToEndChart(_ now: Double, _ axis: Axis) -> Chart {
        let latest = loads.last.flatMap { now - $0.time < Self.longestSilence ? $0.second : nil }
        func line(_ name: String, _ look: Series.Look, _ value: (LoadInterval) -> Double?) -> Series {
            Series("\(name): \(latest.flatMap(value).map(Readable.milliseconds) ?? "none")", look, points(now, value))
        }
        var lines = [
            line("p50", .blue) { $0.maxMs > 0 ? $0.p50Ms : nil },
            line("p99", .orange) { $0.maxMs > 0 ? $0.p99Ms : nil },
        ]
        // The percentiles have a payment only when its wait has ended.
        if loads.contains(where: { $0.second.waitingMs != nil }) {
            lines.append(line("still waiting", .thin, \.waitingMs))
        }
        let scale = Scale.logarithmic(for: [10, 100] + lines.flatMap(\.points).compactMap(\.y))
        let title: String = loads.isEmpty ? "End-to-end latency: start a load to measure it" : "End-to-end latency"
        return Chart(title, loads.isEmpty ? [] : lines, on: axis, scale: scale, text: Readable.milliseconds)
    }

    private func uptimeChart(_ now: Double, _ axis: Axis) -> Chart {
        func line(_ name: String, _ look: Series.Look, _ points: [Series.Point]) -> Series {
            let lowest: String = points.compactMap(\.y).min()?.percentRoundedDown ?? "none"
            return Series("lowest \(name): \(lowest)", look, points.map { Series.Point($0.x, $0.y.map { 100 * $0 }) })
        }
        // While payments wait for a shard, too few of them end to show that.
        let served: [Series.Point] = points(now) {
            $0.waitingMs == nil || $0.offered == 0
                ? $0.availability.share : min(Double($0.served) / Double($0.offered), 1)
        }
        let lines = [
            line("uptime", .blue, uptimes.map { Series.Point($0.time - now, $0.share) }),
            line("availability", .orange, served),
        ]
        let lowest: Double? = lines.flatMap(\.points).compactMap(\.y).min()
        // A failover costs a few per cent of two seconds, which an axis from 0 would hide.
        let bottom = [96.0, 92, 80, 60].first { $0 <= lowest ?? 100 } ?? 0
        return Chart("Uptime and availability", lines, on: axis, scale: .linear(from: bottom, to: 100)) {
            "\(Readable.whole($0))%"
        }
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
