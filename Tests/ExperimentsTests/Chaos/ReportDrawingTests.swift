import SuanpanReports
import SuanpanTestKit
import Testing

struct ReportTextTests {
    @Test func whatIsPutIntoMarkupIsText() {
        let name = "<b a='1' c=\"2\">&\u{0}\n算"
        let cell: Markup = "<td title='\(name)'>\(name)</td>"
        let text = "&lt;b a=&#39;1&#39; c=&quot;2&quot;&gt;&amp; \n算"
        #expect(cell.html == "<td title='\(text)'>\(text)</td>")
        let row: Markup = "<tr>\([cell, cell])\(7) \(1.256) \(Double.nan)</tr>"
        #expect(row.html == "<tr>\(cell.html)\(cell.html)7 1.26 0</tr>")
    }

    @Test func numbersForPeople() {
        #expect([0.84, 41.3, 999.4].map(Readable.milliseconds) == ["0.8 ms", "41 ms", "999 ms"])
        #expect([999.6, 1_234].map(Readable.milliseconds) == ["1 s", "1.2 s"])
        #expect([0.25, 12.34, 600, Double.infinity].map(Readable.seconds) == ["0.3 s", "12.3 s", "600 s", "never"])
        #expect([-1, 39_911.6].map(Readable.whole) == ["0", "39,912"])
    }
}

struct ReportScaleTests {
    @Test func evenSteps() {
        let scale = Scale.linear(to: 41_000)
        #expect(scale.ticks == [0, 20_000, 40_000])
        #expect(scale.place(20_500) == 0.5 && scale.place(-1) == 0 && scale.place(1e9) == 1 && scale.place(.nan) == 0)
        #expect(Scale.linear(from: 11, to: 16, parts: 10).ticks.count == 11)
        #expect(Scale.linear(to: 0).ticks.first == 0)
    }

    @Test func aSteadyAxisEndsAtALabel() {
        #expect(Scale.steady(to: 21_000).ticks == [0, 10_000, 20_000, 30_000])
        #expect(Scale.steady(to: 0).ticks == [0, 1, 2, 3, 4])
    }

    @Test func powersOfTen() {
        let scale = Scale.logarithmic(for: [0, 1.2, 950, .infinity])
        #expect(scale.ticks == [1, 10, 100, 1_000])
        #expect(scale.place(0) == 0 && scale.place(1_000) == 1 && scale.place(.infinity) == 1)
        #expect(Scale.logarithmic(for: []).ticks == [1, 10])
    }
}

struct ReportChartTests {
    @Test func aLongSeriesKeepsItsPeaks() throws {
        var points = (0..<100_000).map { Series.Point(Double($0), 50) }
        points[77_777].y = 100
        let chart = Chart(
            "Load", [.init("accepted", .blue, points)], on: Axis(to: 100_000), scale: .linear(to: 100),
            text: Readable.whole)
        let line = try #require(PageTags(chart.markup.html).all.first { $0.name == "path" }?.attributes["d"])
        #expect(line.utf8.count < 20_000)
        // The peak touches the upper edge.
        #expect(line.split(separator: " ").contains("0"))
    }

    @Test func aGapInALineStaysOpen() throws {
        let points = [Series.Point(0, 1), Series.Point(1, nil), Series.Point(2, 1)]
        let chart = Chart(
            "Latency", [.init("p99", .blue, points)], on: Axis(to: 2), scale: .linear(to: 1), text: Readable.whole)
        #expect(chart.markup.html.contains("d='M0 0h0L0 0M4000 0h0L4000 0'"))
    }

    @Test func dotsThatWouldHideEachOtherStandApart() throws {
        let chart = DotChart("Outages", [.init("kill", [10, 10, .infinity], median: 10)])
        let dots = try #require(PageTags(chart.markup.html).all.first { $0.name == "path" }?.attributes["d"])
        #expect(dots == "M0 200h0M0 140h0M4000 200h0")
    }

    @Test func bandsAtTheSameTimeStandInDifferentRows() {
        let bands = [(0.0, 5.0), (1.0, 2.0), (6.0, 7.0)].map { begin, end in
            Axis.Band(begin: begin, end: end, name: "1", text: "kill", id: "fault-1")
        }
        let names = PageTags(Axis(to: 10, bands: bands).names.html).all.filter { $0.name == "rect" }
        #expect(names.map { $0.attributes["y"] } == ["0", "16", "0"])
    }

    @Test func anAxisUntilNowCountsBackwards() {
        let long = Axis(from: -600, to: 0).labels.html
        #expect(long.contains(">-10 min<") && long.contains(">-1 min<") && long.contains(">now<"))
        let short = Axis(from: -60, to: 0).labels.html
        #expect(short.contains(">-60 s<") && short.contains(">now<"))
    }

    @Test func ofCloseSpikesOnlyTheHighestHasItsValue() throws {
        let points = [Series.Point(-30, 40), Series.Point(-29, 74), Series.Point(-5, 23)]
        let chart = Chart(
            "Pauses", [.init("pauses", .spikes, points)], on: Axis(from: -60, to: 0),
            scale: .logarithmic(for: [1, 1_000]), text: Readable.milliseconds)
        let html = chart.markup.html
        #expect(html.contains(">74 ms<") && html.contains(">23 ms<") && !html.contains(">40 ms<"))
        let spikes = try #require(PageTags(html).all.first { $0.name == "path" }?.attributes["d"])
        #expect(spikes.split(separator: "M").count == 3)
    }

    @Test func barsBeginAtZero() {
        let bars = Bars([(value: -5, look: .orange), (value: 2.5, look: .blue)], from: -5, to: 5)
        let rects = PageTags(bars.markup.html).all.filter { $0.name == "rect" }
        #expect(rects.map { $0.attributes["x"] } == ["0%", "50%"])
        #expect(rects.map { $0.attributes["width"] } == ["50%", "25%"])
    }
}

struct ReportChangeTests {
    @Test func aThirdIsNoise() {
        let changes: [(from: Double, to: Double, aim: Change.Aim, effect: Change.Effect)] = [
            (100, 60, .low, .better), (100, 70, .low, .same), (100, 160, .low, .worse), (100, 160, .high, .better),
            (0, 1, .zero, .worse), (100, 99, .zero, .better), (.infinity, 400, .low, .better),
            (400, .infinity, .low, .worse), (.infinity, .infinity, .low, .same), (0, 0, .low, .same),
        ]
        for (old, new, aim, effect) in changes {
            #expect(Change(from: old, to: new, aim: aim).effect == effect, "\(old) to \(new)")
        }
    }

    @Test func aChangeHasASignAndAWord() {
        let better = Change(from: 100, to: 60, aim: .low).markup.html
        #expect(better == "<span class='good'>✓ better, -40%</span>")
        #expect(Change(from: 0, to: 60, aim: .low).markup.html == "<span class='bad'>✕ worse</span>")
    }
}
