import DequeModule
import SuanpanWire
import Synchronization

/// The last lines of the node's log, for operators on other machines. Any thread may use it.
package final class RecentLog: Sendable {
    /// About 1,500 lines. As JSON, they fit into one frame.
    package static let maximumBytes = 256 << 10

    private struct State {
        var lines: Deque<String> = []
        var bytes = 0
        var next = LogCursor(process: .random(in: 1 ... .max))
    }

    private let state = Mutex(State())

    package init() {}

    package func add(_ line: String) {
        state.withLock { state in
            state.lines.append(line)
            state.bytes += line.utf8.count
            state.next.lines += 1
            while state.bytes > Self.maximumBytes { state.bytes -= state.lines.removeFirst().utf8.count }
        }
    }

    package func page(after cursor: LogCursor) -> LogPage {
        state.withLock { state in
            let seen = cursor.process == state.next.process ? min(cursor.lines, state.next.lines) : 0
            return LogPage(lines: Array(state.lines.suffix(Int(state.next.lines - seen))), next: state.next)
        }
    }
}
