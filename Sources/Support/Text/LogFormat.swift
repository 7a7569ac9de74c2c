/// How a node writes its log. Both formats have one event on each line, and begin with its time in UTC.
///
///     2026-11-23T12:00:00.123Z ERROR node=3 event=clock_jump msg="the wall clock jumped" seconds=60
///     {"time":"2026-11-23T12:00:00.123Z","level":"error","node":"3","event":"clock_jump","msg":"…","seconds":"60"}
package enum LogFormat: String, CaseIterable, Sendable {
    case text
    /// One object on each line. All values are strings.
    case json

    /// Splits a line of either format into its time and the line without the time.
    ///
    /// - Returns: `nil` for any other line, for example a line of a backtrace.
    package static func split(_ line: String) -> (format: LogFormat, time: Substring, rest: String)? {
        let opening = #"{"time":""#
        let format: LogFormat = line.hasPrefix(opening) ? .json : .text
        let start = line.dropFirst(format == .json ? opening.count : 0)
        let time = start.prefix(24)
        guard time.count == 24, time.first?.isNumber == true, time.last == "Z" else { return nil }
        return (format, time, format == .json ? "{" + start.dropFirst(26) : String(start.dropFirst(25)))
    }
}
