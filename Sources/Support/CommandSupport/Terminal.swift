import Dispatch
import Glibc
import SuanpanText
import Synchronization

/// Writes results to standard output, and all other messages to standard error. On a terminal, lines wrap between
/// words.
package enum Terminal {
    package static func out(_ text: String) { write(fitted(text, to: STDOUT_FILENO), to: STDOUT_FILENO) }

    /// Like `out`, for sentences that may suggest commands. Data such as CSV must not pass through here.
    package static func say(_ text: String) { out(text.naming(workspace: workspace)) }

    package static func note(_ text: String) {
        write(fitted(text.naming(workspace: workspace), to: STDERR_FILENO), to: STDERR_FILENO)
    }

    /// Like `note`, but returns at once, even if nobody reads. Whatever is written later still comes after the text. If
    /// very many texts wait already, it is dropped.
    package static func noteWithoutWaiting(_ text: String) {
        guard waitingNotes.load(ordering: .relaxed) < maximumWaitingNotes else { return }
        waitingNotes.add(1, ordering: .relaxed)
        let line = line(fitted(text.naming(workspace: workspace), to: STDERR_FILENO))
        noteQueue.async {
            Array(line.utf8).withUnsafeBufferPointer { writeNow($0, to: STDERR_FILENO) }
            waitingNotes.subtract(1, ordering: .releasing)
        }
    }

    private static let noteQueue = DispatchQueue(label: "notes")
    private static let waitingNotes = Atomic(0)
    private static let maximumWaitingNotes = 100_000

    /// The path of the workspace on which this process works, for suggested commands; `nil` for the default one.
    package static var workspace: String? {
        get { workspacePath.withLock { $0 } }
        set { workspacePath.withLock { $0 = newValue } }
    }

    private static let workspacePath = Mutex<String?>(nil)

    /// Writes a failure to standard error. The JSON also lists the suggested commands, as `next`.
    package static func report(_ failure: Failure, asJSON: Bool = false) {
        struct Report: Encodable {
            let code: Failure.Code
            let message: String
            let next: [String]
        }
        guard asJSON else { return note("suanpan: [\(failure.code)] \(failure)") }
        let message = failure.message.naming(workspace: workspace)
        let report = Report(code: failure.code, message: message, next: message.suggestedCommands.map(String.init))
        write(JSON.text(report), to: STDERR_FILENO)
    }

    /// Writes complete lines in one call. JSON is written unchanged, also on a terminal.
    package static func out(lines: [UInt8]) {
        if isTerminal, lines.first != UInt8(ascii: "{") { return out(String(decoding: lines, as: UTF8.self)) }
        lines.withUnsafeBufferPointer { write($0, to: STDOUT_FILENO) }
    }

    /// Shows a text in place of the one before, without flicker: each line replaces the old line in its row. In a file
    /// or a pipe, and on a dumb terminal, one text follows the other.
    package static func redraw(_ text: String) {
        guard canRedraw else { return out(text) }
        let lines = (text.hasSuffix("\n") ? text.dropLast() : text[...])
            .split(separator: "\n", omittingEmptySubsequences: false)
        // [H moves the cursor to the top left corner, [K clears the rest of a line, and [J the rest of the screen.
        write("\u{1b}[H\(lines.joined(separator: "\u{1b}[K\n"))\u{1b}[J\n", to: STDOUT_FILENO)
    }

    /// Shows a bar in place of the one before; `nil` removes it. A file or a pipe gets only the text, as a line.
    ///
    /// - Parameter done: from 0 to 1.
    package static func progress(_ text: String?, done: Double = 0) {
        guard canRedraw, isatty(STDERR_FILENO) == 1 else { return text.map(note) ?? () }
        let bar = (0..<30).map { Double($0) < done * 30 ? "█" : "░" }.joined()
        let line = text.map { "\(bar) \($0)".prefix(size(of: STDERR_FILENO).columns - 1) } ?? ""
        Array("\r\(line)\u{1b}[K".utf8).withUnsafeBufferPointer { write($0, to: STDERR_FILENO) }
    }

    package static var isTerminal: Bool { isatty(STDOUT_FILENO) == 1 }

    /// Whether results go to a terminal that understands escape sequences.
    package static var canRedraw: Bool { isTerminal && getenv("TERM").map { String(cString: $0) } != "dumb" }

    package static var size: (columns: Int, rows: Int) { size(of: STDOUT_FILENO) }

    private static func size(of descriptor: Int32) -> (columns: Int, rows: Int) {
        var size = winsize()
        _ = ioctl(descriptor, UInt(TIOCGWINSZ), &size)
        return (size.ws_col > 0 ? Int(size.ws_col) : 80, size.ws_row > 0 ? Int(size.ws_row) : 24)
    }

    /// Whether results could not be written, for example to a full disk.
    private static let hasFailed = Atomic(false)

    /// The exit code of a command that ends with `code`. Without all its results, no command has succeeded.
    package static func exitCode(_ code: Int32) -> Int32 {
        code == ExitStatus.ok && hasFailed.load(ordering: .relaxed) ? ExitStatus.failed : code
    }

    /// Whether nobody gets more results: the program that reads them has ended, as `head` does early, or they cannot be
    /// written.
    package static var isReaderGone: Bool {
        if hasFailed.load(ordering: .relaxed) { return true }
        var output = pollfd(fd: STDOUT_FILENO, events: 0, revents: 0)
        return poll(&output, 1, 0) > 0 && output.revents & Int16(POLLERR) != 0
    }

    /// Whether results for people may have colours. Files and pipes get none, and neither do people who set NO_COLOR
    /// (no-color.org).
    package static var hasColours: Bool {
        let refusal = getenv("NO_COLOR").map { $0.pointee != 0 } ?? false
        return canRedraw && !refusal
    }

    /// The text with line breaks that fit the terminal. Files and pipes get the text as it is.
    private static func fitted(_ text: String, to descriptor: Int32) -> String {
        isatty(descriptor) == 1 ? text.wrapped(columns: size(of: descriptor).columns) : text
    }

    private static func write(_ text: String, to descriptor: Int32) {
        var line = line(text)
        line.withUTF8 { write($0, to: descriptor) }
    }

    private static func line(_ text: String) -> String { text.hasSuffix("\n") ? text : text + "\n" }

    private static func write(_ bytes: UnsafeBufferPointer<UInt8>, to descriptor: Int32) {
        if waitingNotes.load(ordering: .acquiring) > 0 { noteQueue.sync {} }
        writeNow(bytes, to: descriptor)
    }

    private static func writeNow(_ bytes: UnsafeBufferPointer<UInt8>, to descriptor: Int32) {
        var offset = 0
        while offset < bytes.count {
            let count = Glibc.write(descriptor, bytes.baseAddress! + offset, bytes.count - offset)
            offset += max(count, 0)
            if count >= 0 || errno == EINTR { continue }
            guard errno == EAGAIN else { return failed(descriptor, errno) }
            // Another program has made the pipe non-blocking.
            var output = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
            poll(&output, 1, -1)
        }
    }

    /// A command that settles windows, for example, must continue although its messages are lost. So this does not end
    /// it.
    private static func failed(_ descriptor: Int32, _ code: Int32) {
        guard descriptor == STDOUT_FILENO, code != EPIPE, !hasFailed.exchange(true, ordering: .relaxed) else { return }
        note("some results are missing, because standard output cannot be written: \(String(cString: strerror(code)))")
    }
}
