import Logging
import SuanpanClearingModel
import SuanpanText
import Synchronization

/// Writes log lines on its own thread, so that a slow terminal or a full pipe never delays the caller.
///
/// If a message repeats, the sink writes it `burst` times per `window`. Then it logs only how many more came, and for
/// which shards. The queue has a limit, and so has the number of lines per window. The sink drops all further lines,
/// and later logs how many it has dropped.
package final class LogSink: Sendable {
    package struct Options: Sendable {
        package var format = LogFormat.text
        /// The most lines that may wait. A line has about 300 bytes.
        package var capacity = 8_192
        package var burst = 10
        /// The most lines in one window, over all messages.
        package var limit = 1_000
        package var window = MonotonicTime.Span.seconds(10)
        /// A longer file is emptied before the next lines. It must be open for appending. `nil` = no limit.
        package var fileBytes: Int?
        package init() {}
    }

    struct Line: Sendable {
        var time: WallTime
        var level: Logger.Level
        var message: String
        var metadata: Logger.Metadata
        var error: String?
    }

    private enum Item: Sendable {
        case line(Line)
        /// Posts to this mailbox when all earlier lines are written, and how often they were repeated.
        case flush(Mailbox<Void>)
    }

    /// Shared with the sink's thread.
    private final class Shared: Sendable {
        /// Lines that did not fit into the queue.
        let dropped = Atomic<UInt64>(0)
    }

    /// The event that the sink itself logs after it has dropped lines.
    package static let linesDropped =
        (key: "log_lines_dropped", level: Logger.Level.warning, message: "log lines dropped")

    /// The last lines that were written.
    package let recent = RecentLog()
    private let queue = Mailbox<Item>()
    private let shared = Shared()
    private let capacity: Int
    private let thread: PosixThread

    /// - Parameter descriptor: an open file. The sink does not close it.
    package init(descriptor: Int32, options: Options = Options()) {
        capacity = options.capacity
        let queue = queue
        let shared = shared
        let recent = recent
        thread = PosixThread.start(name: "logger") {
            var writer = LogWriter(descriptor: descriptor, options: options, recent: recent)
            var counted: UInt64 = 0
            while let batch = queue.take(milliseconds: 1_000) {
                for item in batch {
                    switch item {
                    case .line(let line): writer.add(line)
                    case .flush(let mark):
                        writer.report(all: true)
                        writer.flush()
                        mark.post([()])
                    }
                }
                let dropped = shared.dropped.load(ordering: .relaxed)
                writer.addDropped(Int(dropped - counted))
                counted = dropped
                writer.report(all: false)
                writer.flush()
            }
            writer.report(all: true)
            writer.flush()
        }
    }

    /// Lines dropped so far because the queue was full.
    package var dropped: UInt64 { shared.dropped.load(ordering: .relaxed) }

    func add(_ line: Line) {
        if !queue.post(.line(line), limit: capacity) { shared.dropped.add(1, ordering: .relaxed) }
    }

    /// Waits until all earlier lines are written, and how often they were repeated. Waits at most a second, because a
    /// stopped sink never responds. Call it before and after the last line of a process, and never on the event loop.
    package func flush() {
        let mark = Mailbox<Void>()
        queue.post([.flush(mark)])
        _ = mark.take(milliseconds: 1_000)
    }

    /// Writes all waiting lines and ends the thread. Call once. Later lines are lost.
    package func stop() {
        queue.close()
        thread.join()
    }
}

/// The log handler for swift-log. Passes lines to a `LogSink`.
package struct AsyncLogHandler: LogHandler {
    package var metadata: Logger.Metadata = [:]
    package var logLevel: Logger.Level
    private let sink: LogSink

    package init(sink: LogSink, level: Logger.Level = .info) {
        self.sink = sink
        logLevel = level
    }

    package subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { metadata[key] }
        set { metadata[key] = newValue }
    }

    package func log(event: LogEvent) {
        let all = metadata.merging(event.metadata ?? [:]) { $1 }
        sink.add(
            LogSink.Line(
                time: ProcessClock().wall, level: event.level, message: event.message.description, metadata: all,
                error: event.error.map { "\($0)" }))
    }
}
