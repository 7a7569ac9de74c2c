import Glibc
import SuanpanClearingModel
import SuanpanClient
import SuanpanFiles
import SuanpanText
import SuanpanWire

/// The logs of several nodes and gateways as one text, in the order of time.
///
/// Here they are files, which outlive their processes. A node elsewhere sends the lines that it has in memory.
package struct NodeLogs {
    private var logs: [LogFile]
    /// `nil` if the nodes run here.
    private let elsewhere: Nodes?
    /// Columns for the number of the node before each line; 0 = the text of a single node has no numbers.
    private let width: Int
    /// The nodes elsewhere that did not reply the last time, and why.
    package private(set) var silent: [(node: NodeID, error: NodeError)] = []

    /// - Parameter lines: how many of the last lines of each log the first text has.
    package init(_ nodes: [NodeID], gateways: [Int] = [], of admin: Admin, lines: Int) {
        let workspace = admin.workspace
        elsewhere = admin.processes == nil ? try? Nodes(of: workspace) : nil
        logs = nodes.map { LogFile(label: "\($0)", node: $0, path: workspace.logFile($0), lastLines: lines) }
        logs += gateways.map {
            LogFile(label: "g\($0)", path: workspace.logFile(of: "gateway-\($0)"), lastLines: lines)
        }
        width = logs.count > 1 ? logs.map(\.label.count).max() ?? 0 : 0
        logs += gateways.map { LogFile(label: "g\($0)", path: workspace.requestLog(ofGateway: $0), lastLines: lines) }
    }

    private func fetch() async -> Nodes.Replies<String> {
        guard let elsewhere else { return [:] }
        let cursors = Dictionary(logs.compactMap { log in log.node.map { ($0, JSON.text(log.cursor)) } }) { $1 }
        return await Nodes.each(Array(cursors.keys)) { node throws(NodeError) in
            try await elsewhere.send(.events, cursors[node] ?? "", to: node)
        }
    }

    /// The lines that are new since the last call; empty if there are none. The logs may grow, end and begin again.
    package mutating func next(asJSON: Bool = false) async -> String {
        let replies = await fetch()
        var lines: [LogFile.Line] = []
        silent = []
        for (place, log) in logs.enumerated() {
            switch log.node.flatMap({ replies[$0] }) {
            case nil: lines += logs[place].next()
            case .success(let page): lines += logs[place].take(try? JSON.decode(from: page.utf8))
            case .failure(let error): silent += log.node.map { [($0, error)] } ?? []
            }
        }
        // The sort is stable, so that lines of one node never change their order.
        return lines.sorted { $0.time < $1.time }.map { line in
            if asJSON { return JSON.text(["source": line.label, "time": line.time, "text": line.text]) + "\n" }
            let pad = String(repeating: " ", count: max(0, width - line.label.count))
            // A JSON line names its node itself, and must stay valid JSON.
            return width == 0 || line.format == .json ? "\(line.text)\n" : "\(pad)\(line.label) \(line.text)\n"
        }.joined()
    }
}

/// Reads the last lines of a log, and then what is added to it.
private struct LogFile {
    struct Line {
        var label: String
        /// The timestamp as written in the log, for example `2026-11-23T12:00:00.123Z`.
        var time: String
        var text: String
        /// `nil` for a line that is no log event.
        var format: LogFormat?
    }

    private static let newline = UInt8(ascii: "\n")

    /// `3` for a node, and `g1` for a gateway.
    let label: String
    var node: NodeID?
    let path: String
    /// Set until the file was read for the first time.
    var lastLines: Int?
    /// Everything before this place in the file was read.
    var offset = 0
    /// The same in the memory of a node elsewhere.
    var cursor = LogCursor()
    var time = ""

    mutating func take(_ page: LogPage?) -> [Line] {
        guard let page else { return [] }
        cursor = page.next
        return page.lines.suffix(lastLines.take() ?? .max).map { line($0) }
    }

    private mutating func line(_ text: String) -> Line {
        // The lines of a crash have no time. They stay behind the line before them.
        let parts = LogFormat.split(text)
        if let parts { time = max(time, String(parts.time)) }
        return Line(label: label, time: time, text: text, format: parts?.format)
    }

    /// The lines that are complete now.
    package mutating func next() -> [Line] {
        let file = open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return [] }
        defer { close(file) }
        let size = Int(lseek(file, 0, SEEK_END))
        if let lastLines { offset = Self.start(ofLast: lastLines, file, size: size) }
        lastLines = nil
        // Somebody has emptied the file, or has made a new cluster in this directory.
        if size < offset { offset = 0 }
        let bytes = FileStore.bytes(of: file, from: offset, to: size)
        guard let end = bytes.lastIndex(of: Self.newline) else { return [] }
        offset += end + 1
        return bytes[..<end].split(separator: Self.newline, omittingEmptySubsequences: false).map {
            line(String(decoding: $0, as: UTF8.self))
        }
    }

    /// Where the last `count` complete lines begin.
    private static func start(ofLast count: Int, _ file: Int32, size: Int) -> Int {
        var end = size
        var newlines = 0
        while end > 0 {
            let start = max(0, end - 65_536)
            let bytes = FileStore.bytes(of: file, from: start, to: end)
            for place in bytes.indices.reversed() where bytes[place] == newline {
                if newlines == count { return start + place + 1 }
                newlines += 1
            }
            end = start
        }
        return 0
    }
}
