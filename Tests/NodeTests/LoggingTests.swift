import Foundation
import Glibc
import Logging
import SuanpanClearingModel
import SuanpanEngine
import SuanpanMeters
import SuanpanService
import SuanpanText
import SuanpanWire
import Testing

/// A pipe whose far end is read as lines, by a thread of its own once that is started.
private final class Pipe {
    private var ends: [Int32] = [0, 0]
    private let bytes = Collector<UInt8>()
    private var reader: PosixThread?
    var input: Int32 { ends[1] }

    init() { precondition(pipe(&ends) == 0) }

    deinit { close(ends[0]) }

    func startReading() {
        let (file, bytes) = (ends[0], bytes)
        reader = PosixThread.start(name: "reader") {
            var buffer = [UInt8](repeating: 0, count: 65_536)
            while true {
                let count = read(file, &buffer, buffer.count)
                guard count > 0 else { return }
                for byte in buffer[..<count] { bytes.add(byte) }
            }
        }
    }

    /// Everything written; nothing can be written any more.
    func lines() -> [String] {
        if reader == nil { startReading() }
        close(ends[1])
        reader?.join()
        return String(decoding: bytes.all, as: UTF8.self).split(separator: "\n").map(String.init)
    }

    /// Waits until `count` bytes have been read.
    func hasRead(_ count: Int) -> Bool { bytes.wait(for: count).count >= count }

    /// Fills the pipe so that the next write blocks.
    func fill() {
        let flags = fcntl(ends[1], F_GETFL)
        _ = fcntl(ends[1], F_SETFL, flags | O_NONBLOCK)
        let bytes = [UInt8](repeating: 10, count: 4_096)
        while write(ends[1], bytes, bytes.count) > 0 {}
        _ = fcntl(ends[1], F_SETFL, flags)
    }
}

struct LoggingTests {
    private func logger(_ sink: LogSink) -> Logger {
        var logger = Logger(label: "test") { _ in AsyncLogHandler(sink: sink) }
        logger[metadataKey: "node"] = "3"
        return logger
    }

    @Test func oneEventALine() throws {
        let pipe = Pipe()
        let sink = LogSink(descriptor: pipe.input)
        let logger = logger(sink)
        logger.info("elected now", metadata: ["event": "leader_elected", "shard": "2", "term": "7", "from": "a b"])
        logger.debug("not this one")
        logger.warning("odd \"text\"\nwith a second line", metadata: ["empty": "", "equals": "a=b"])
        sink.stop()
        let lines = pipe.lines()
        #expect(lines.count == 2)
        let stamp = try #require(lines[0].firstMatch(of: #/^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z /#))
        #expect(
            lines[0][stamp.range.upperBound...]
                == #"INFO node=3 event=leader_elected msg="elected now" from="a b" shard=2 term=7"#)
        #expect(lines[1].hasSuffix(#"WARNING node=3 msg="odd \"text\"\nwith a second line" empty="" equals="a=b""#))
    }

    @Test func recentLinesAreBoundedAndHaveACursor() {
        let pipe = Pipe()
        let sink = LogSink(descriptor: pipe.input)
        logger(sink).info("first")
        sink.stop()
        let (recent, first) = (sink.recent, sink.recent.page(after: LogCursor()))
        #expect(first.lines == pipe.lines() && recent.page(after: first.next).lines.isEmpty)
        recent.add("second")
        #expect(recent.page(after: first.next).lines == ["second"])
        // After a restart, a reader gets all lines of the new process.
        #expect(recent.page(after: LogCursor(process: first.next.process ^ 1, lines: 2)).lines.count == 2)
        #expect(recent.page(after: LogCursor(process: first.next.process, lines: .max)).lines.isEmpty)
        for _ in 0..<1_000 { recent.add(String(repeating: "x", count: 1_024)) }
        #expect(recent.page(after: first.next).lines.count == RecentLog.maximumBytes / 1_024)
    }

    private func lines(_ format: LogFormat, value: String) -> [String] {
        let pipe = Pipe()
        var options = LogSink.Options()
        options.format = format
        let sink = LogSink(descriptor: pipe.input, options: options)
        logger(sink).warning("peer lost", metadata: ["event": "peer_lost", "detail": .string(value), "shard": "2"])
        sink.stop()
        return pipe.lines()
    }

    @Test(arguments: [
        "", "a b", #"","event":"forged"#, "\\", "\\\"", "one\ntwo\r\n{}", "\u{0}\u{1B}[2J\u{7F}\u{9B}", "\u{2028}\t",
        "杭州 🧮", "\u{301}\"\u{301}",
    ])
    func jsonLinesKeepHostileValuesInTheirField(value: String) throws {
        let lines = lines(.json, value: value)
        try #require(lines.count == 1)
        #expect(!lines[0].unicodeScalars.contains { $0.properties.generalCategory == .control })
        let time = try #require(LogFormat.split(lines[0])?.time)
        #expect(
            try JSONDecoder().decode([String: String].self, from: Data(lines[0].utf8)) == [
                "time": String(time), "level": "warning", "node": "3", "event": "peer_lost", "msg": "peer lost",
                "detail": value, "shard": "2",
            ])
    }

    @Test(arguments: ["x", "\"", "\u{1}", "🧮"])
    func aTruncatedLineCanStillBeParsed(character: String) throws {
        let value = String(repeating: character, count: 10_000)
        let (json, text) = (try #require(lines(.json, value: value).first), lines(.text, value: value).joined())
        let fields = try JSONDecoder().decode([String: String].self, from: Data(json.utf8))
        #expect(fields["event"] == "peer_lost" && fields["detail"]?.hasSuffix(character + "…") == true)
        #expect(text.hasSuffix(#"…" shard="…""#))
        #expect(json.utf8.count < 8_300 && text.utf8.count < 8_300)
    }

    @Test func repeatsAreCountedInsteadOfWritten() throws {
        let pipe = Pipe()
        let sink = LogSink(descriptor: pipe.input)
        let logger = logger(sink)
        for _ in 0..<1_000 { logger.warning("peer unreachable", metadata: ["peer": "2"]) }
        for _ in 0..<3 { logger.warning("peer unreachable", metadata: ["peer": "1"]) }
        sink.stop()
        let lines = pipe.lines()
        #expect(lines.filter { $0.contains("peer=2") }.count == 11)
        #expect(lines.filter { $0.contains("peer=1") }.count == 3)
        #expect(lines.last?.contains("peer=2 repeated=990") == true)
    }

    /// Otherwise a node would seem to go on after its end.
    @Test func repeatsAreReportedBeforeTheLastLine() {
        let pipe = Pipe()
        let sink = LogSink(descriptor: pipe.input)
        let logger = logger(sink)
        for _ in 0..<13 { logger.info("leader") }
        sink.flush()
        logger.notice("stopped")
        sink.stop()
        let lines = pipe.lines()
        #expect(lines.count == 12 && lines[10].hasSuffix("msg=leader repeated=3"), "\(lines)")
        #expect(lines.last?.hasSuffix("msg=stopped") == true, "\(lines)")
    }

    @Test func aSummaryLineNamesAllItsShards() throws {
        let pipe = Pipe()
        let sink = LogSink(descriptor: pipe.input)
        let logger = logger(sink)
        for shard in Array(1...10) + [12, 9, 12] { logger.info("ready", metadata: ["shard": "\(shard)"]) }
        sink.stop()
        let lines = pipe.lines()
        #expect(lines.count == 11)
        #expect(lines.last?.hasSuffix(#"msg=ready repeated=3 shards="9 12""#) == true)
    }

    @Test func allMessagesTogetherHaveALimit() throws {
        let pipe = Pipe()
        var options = LogSink.Options()
        options.limit = 100
        let sink = LogSink(descriptor: pipe.input, options: options)
        let logger = logger(sink)
        for number in 0..<5_000 { logger.info("message \(number)") }
        sink.stop()
        let lines = pipe.lines()
        #expect(lines.count == 101)
        #expect(lines.last?.hasSuffix(#"event=log_lines_dropped msg="log lines dropped" count=4900"#) == true)
    }

    @Test func aBlockedOutputNeverBlocksTheCaller() throws {
        let pipe = Pipe()
        pipe.fill()
        var options = LogSink.Options()
        options.capacity = 100
        options.burst = .max
        let sink = LogSink(descriptor: pipe.input, options: options)
        let logger = logger(sink)
        for number in 0..<5_000 { logger.info("line", metadata: ["number": "\(number)"]) }
        #expect(sink.dropped > 4_000)
        // Room again: the loss is reported.
        pipe.startReading()
        sink.stop()
        let lines = pipe.lines()
        #expect(lines.contains { $0.contains("event=log_lines_dropped") && $0.contains("count=") })
    }

    @Test func flushWaitsForEarlierLines() throws {
        let pipe = Pipe()
        let sink = LogSink(descriptor: pipe.input)
        pipe.startReading()
        logger(sink).error("last words")
        sink.flush()
        #expect(pipe.hasRead("2026-11-23T12:00:00.123Z ERROR node=3 msg=\"last words\"\n".utf8.count))
        sink.stop()
        #expect(pipe.lines().count == 1)
    }
}

struct MetricsTextTests {
    @Test func format() {
        var histogram = DurationHistogram(bounds: [1_000_000, 5_000_000])
        for micros in [500, 1_000, 2_000, 9_000] as [UInt64] { histogram.add(.init(nanoseconds: micros * 1_000)) }
        let meters: [Meter<DurationHistogram>] = [
            Meter("suanpan_log_syncs_total", "fdatasync and fsync calls.") { _ in 12 },
            Meter(
                "suanpan_shard_credits_in_flight_minor_units", "Money in open and unconfirmed credit batches.",
                by: ["shard", "currency"]
            ) { _, page in
                page.add(3, "1", "156")
                page.add(4, "a\"b\\c", "\n")
            },
            .histogram("suanpan_log_sync_seconds", "Latency of one sync.") { $0 },
        ]
        var metrics = MetricsText()
        metrics.add(meters, of: histogram)
        #expect(
            metrics.text == #"""
                # HELP suanpan_log_syncs_total fdatasync and fsync calls.
                # TYPE suanpan_log_syncs_total counter
                suanpan_log_syncs_total 12
                # HELP suanpan_shard_credits_in_flight_minor_units Money in open and unconfirmed credit batches.
                # TYPE suanpan_shard_credits_in_flight_minor_units gauge
                suanpan_shard_credits_in_flight_minor_units{shard="1",currency="156"} 3
                suanpan_shard_credits_in_flight_minor_units{shard="a\"b\\c",currency="\n"} 4
                # HELP suanpan_log_sync_seconds Latency of one sync.
                # TYPE suanpan_log_sync_seconds histogram
                suanpan_log_sync_seconds_bucket{le="0.001"} 2
                suanpan_log_sync_seconds_bucket{le="0.005"} 3
                suanpan_log_sync_seconds_bucket{le="+Inf"} 4
                suanpan_log_sync_seconds_sum 0.0125
                suanpan_log_sync_seconds_count 4

                """#)
    }

    @Test func defaultBoundsAscend() {
        let bounds = DurationHistogram.defaultBounds
        #expect(zip(bounds, bounds.dropFirst()).allSatisfy { $0 < $1 })
        #expect(bounds.first == 20_000 && bounds.last == 10_000_000_000)
    }
}

struct ProcessClockTests {
    @Test func clocksMoveAndTheOffsetMovesTheWallOnly() {
        var clock = ProcessClock()
        let before = clock.wall
        clock.wallOffset = -3_600_000_000
        #expect(before.rawValue - clock.wall.rawValue > 3_500_000_000)
        let start = clock.monotonic
        #expect(clock.monotonic >= start)
        #expect(ProcessClock.cpu > 0 && ProcessClock.residentBytes > 1 << 20)
    }
}
