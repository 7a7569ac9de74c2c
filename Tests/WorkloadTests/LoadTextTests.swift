import SuanpanText
import SuanpanWorkload
import Testing

/// What `suanpan load` prints for people.
struct LoadTextTests {
    private var interval: LoadInterval {
        var interval = LoadInterval()
        interval.number = 12
        interval.seconds = 1
        interval.offered = 20_000
        interval.accepted = 19_950
        interval.p50Ms = 1.25
        interval.p99Ms = 12.5
        interval.maxMs = 20
        interval.inFlight = 123
        interval.generatorBusy = 0.25
        return interval
    }

    private func expect(_ rows: LoadInterval..., toBe text: String) {
        let shown = ([LoadInterval.heading] + rows.map(\.text)).joined(separator: "\n")
        #expect(shown == text)
        #expect(shown.split(separator: "\n").allSatisfy { $0.count <= 80 }, "\(shown)")
    }

    @Test func aLineForEverySecond() {
        var fast = interval
        fast.number = 300
        fast.offered = 1_000_000
        fast.accepted = 1_000_000
        fast.p50Ms = 150
        fast.p99Ms = 1_500
        fast.inFlight = 32_768
        fast.generatorBusy = 1
        expect(
            interval, fast,
            toBe: """
                time     offered/s  accepted/s  p50 ms  p99 ms  in flight  generator
                12 s:        20000       19950    1.25   12.50        123        25%
                300 s:     1000000     1000000   150.0  1500.0      32768       100%
                """)
    }

    @Test func whatIsUnusualHasItsOwnLine() {
        var waiting = interval
        waiting.accepted = 0
        waiting.maxMs = 0
        waiting.refused = 3_400
        waiting.unknown = 12
        waiting.reason = "no leader for shards 1, 2"
        waiting.isWarmUp = true
        expect(
            waiting,
            toBe: """
                time     offered/s  accepted/s  p50 ms  p99 ms  in flight  generator
                12 s:        20000           0       -       -        123        25%
                        3400 refused, 12 unknown, no leader for shards 1, 2, warming up
                """)
    }

    @Test func tenthsBecomeALineForASecond() {
        let tenths = (1...10).map { number in
            var tenth = interval
            tenth.number = number
            tenth.seconds = 0.1
            (tenth.offered, tenth.accepted) = (2_000, 1_995)
            tenth.p99Ms = number == 4 ? 80 : 12.5
            return tenth
        }
        expect(
            LoadInterval(joining: tenths, number: 12),
            toBe: """
                time     offered/s  accepted/s  p50 ms  p99 ms  in flight  generator
                12 s:        20000       19950    1.25   80.00        123        25%
                """)
    }

    @Test func theResult() throws {
        var result = LoadResult()
        result.offeredRate = 20_000
        result.acceptedPerSecond = 19_950.4
        (result.sent, result.availability.served) = (600_000, 600_000)
        result.accepted = 599_000
        (result.p50Ms, result.p90Ms, result.p99Ms, result.p999Ms, result.p9999Ms) = (1.25, 2.5, 12.5, 20, 25)
        (result.maxMs, result.longestOutageMs) = (30.125, 40)
        result.cpuMicrosPerTransaction = 1.75
        result.generatorBusy = 0.25
        let text = """
            load
            offered load, TPS       20000
            throughput, TPS         19950
            availability            100%
            sent                    600000
            not sent                0
            sent late               0
            accepted                599000
            unknown                 0
            latency p50, ms         1.25
            latency p90, ms         2.5
            latency p99, ms         12.5
            latency p99.9, ms       20.0
            latency p99.99, ms      25.0
            latency max, ms         30.13
            longest outage, ms      40.0
            CPU per payment, µs     1.75
            generator busy at most  25%

            """
        #expect(result.text == text)
        result.rejected = ["amountZero": 3]
        #expect(try JSON.decode(from: JSON.bytes(result)) == result)
    }
}
