import Glibc
import Logging
import SuanpanClearingModel
import SuanpanText

/// Writes lines in a `LogFormat`. Runs on the sink's thread.
struct LogWriter {
    /// Counts lines over some time.
    private struct Window {
        let start: MonotonicTime
        private var written = 0
        var leftOut = 0

        init(start: MonotonicTime) { self.start = start }

        /// Counts one more line. Returns whether it may be written.
        mutating func takes(limit: Int) -> Bool {
            guard written < limit else {
                leftOut += 1
                return false
            }
            written += 1
            return true
        }
    }

    private struct Repeats {
        /// The first line of the window.
        var line: LogSink.Line
        var window: Window
        /// The shards of the lines that were left out.
        var shards: Set<String> = []
    }

    /// Values are truncated from here on. The line still gets its remaining keys and its end, so it can be parsed.
    static let maximumLineBytes = 8_192
    /// The number of different messages whose repetitions are counted at the same time.
    static let maximumWatched = 512

    private let descriptor: Int32
    private let options: LogSink.Options
    private let recent: RecentLog
    private let clock = ProcessClock()
    private var buffer: [UInt8] = []
    private var repeats: [String: Repeats] = [:]
    /// Counts the lines of all messages.
    private var total: Window

    init(descriptor: Int32, options: LogSink.Options, recent: RecentLog) {
        self.recent = recent
        self.descriptor = descriptor
        self.options = options
        total = Window(start: clock.monotonic)
    }

    mutating func add(_ line: LogSink.Line) {
        let key = "\(line.level.rawValue) \(line.message) \(line.metadata["peer"].map { "\($0)" } ?? "")"
        let now = clock.monotonic
        var known = repeats.removeValue(forKey: key) ?? Repeats(line: line, window: Window(start: now))
        if isOver(known.window, at: now) {
            report(known)
            known = Repeats(line: line, window: Window(start: now))
        }
        let isWritten = known.window.takes(limit: options.burst)
        if !isWritten, let shard = line.metadata["shard"] { known.shards.insert("\(shard)") }
        if repeats.count < Self.maximumWatched { repeats[key] = known }
        if isWritten { write(line) }
    }

    /// Counts lines that were lost before they came here.
    mutating func addDropped(_ count: Int) { total.leftOut += count }

    /// Logs what was left out in the windows that are over, or in all windows: how often each message was repeated, and
    /// how many lines were dropped.
    mutating func report(all: Bool) {
        let now = clock.monotonic
        let ended = repeats.filter { all || isOver($0.value.window, at: now) }
        for (key, known) in ended.sorted(by: { $0.key < $1.key }) {
            report(known)
            repeats[key] = nil
        }
        if all || isOver(total, at: now) { endTotal(at: now) }
    }

    private func isOver(_ window: Window, at now: MonotonicTime) -> Bool { now - window.start >= options.window }

    private mutating func report(_ known: Repeats) {
        guard known.window.leftOut > 0 else { return }
        var line = known.line
        line.time = clock.wall
        if !known.shards.isEmpty {
            let shards = known.shards.sorted { ($0.count, $0) < ($1.count, $1) }
            line.metadata["shard"] = nil
            line.metadata[shards.count == 1 ? "shard" : "shards"] = .string(shards.joined(separator: " "))
        }
        line.metadata["repeated"] = "\(known.window.leftOut)"
        write(line)
    }

    private mutating func endTotal(at now: MonotonicTime) {
        let dropped = total.leftOut
        total = Window(start: now)
        guard dropped > 0 else { return }
        let event = LogSink.linesDropped
        format(
            LogSink.Line(
                time: clock.wall, level: event.level, message: event.message,
                metadata: ["event": .string(event.key), "count": "\(dropped)"], error: nil))
    }

    private mutating func write(_ line: LogSink.Line) {
        let now = clock.monotonic
        if isOver(total, at: now) { endTotal(at: now) }
        if total.takes(limit: options.limit) { format(line) }
    }

    private mutating func format(_ line: LogSink.Line) {
        let start = buffer.count
        let limit = buffer.count + Self.maximumLineBytes
        let time = "\(line.time.date)T\(line.time.timeOfDay)Z"
        var metadata = line.metadata
        var fields = ["node", "event"].compactMap { key in metadata.removeValue(forKey: key).map { (key, "\($0)") } }
        fields.append(("msg", line.message))
        if let error = line.error { metadata["error"] = .string(error) }
        fields += metadata.map { ($0.key, "\($0.value)") }.sorted { $0.0 < $1.0 }
        switch options.format {
        case .text:
            append("\(time) \(line.level.rawValue.uppercased())")
            for (key, value) in fields {
                append(" \(key)=")
                let isPlain = value.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7F && $0 != 0x22 && $0 != 0x3D }
                if isPlain, !value.isEmpty, buffer.count + value.utf8.count <= limit {
                    append(value)
                } else {
                    appendQuoted(value, limit: limit)
                }
            }
        case .json:
            append(#"{"time":"\#(time)","level":"\#(line.level.rawValue)""#)
            for (key, value) in fields {
                append(",")
                appendQuoted(key, limit: .max)
                append(":")
                appendQuoted(value, limit: limit)
            }
            append("}")
        }
        recent.add(String(decoding: buffer[start...], as: UTF8.self))
        buffer.append(10)
        if buffer.count >= 64 << 10 { flush() }
    }

    /// Writes the buffer. If the file accepts no more bytes, the rest is lost.
    mutating func flush() {
        if let most = options.fileBytes, !buffer.isEmpty, lseek(descriptor, 0, SEEK_END) > most {
            _ = ftruncate(descriptor, 0)
        }
        var offset = 0
        while offset < buffer.count {
            let done = buffer.withUnsafeBytes { Glibc.write(descriptor, $0.baseAddress! + offset, $0.count - offset) }
            if done > 0 {
                offset += done
            } else if done < 0, errno == EINTR {
                continue
            } else if done < 0, errno == EAGAIN {
                var wait = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
                poll(&wait, 1, 1_000)
            } else {
                break
            }
        }
        buffer.removeAll(keepingCapacity: buffer.capacity <= 1 << 20)
    }

    private mutating func append(_ text: String) { buffer.append(contentsOf: text.utf8) }

    /// Writes the value as a JSON string. Escapes every character that could end the line, look like another field, or
    /// control a terminal.
    ///
    /// - Parameter limit: the size of the buffer at which the value is truncated.
    private mutating func appendQuoted(_ value: String, limit: Int) {
        buffer.append(0x22)
        for scalar in value.unicodeScalars {
            guard buffer.count < limit else {
                append("…")
                break
            }
            switch scalar.value {
            case 0x22, 0x5C: buffer.append(contentsOf: [0x5C, UInt8(scalar.value)])
            case 0x0A: append("\\n")
            case 0..<0x20, 0x7F...0x9F, 0x2028, 0x2029: append("\\u" + scalar.value.zeroPadded(4, radix: 16))
            default: buffer.append(contentsOf: scalar.utf8)
            }
        }
        buffer.append(0x22)
    }
}
