import LocalCluster
import Reports

/// What the console has seen, and the parts of the page that show it. Whatever is new comes in through `update`.
public struct ConsoleState: Sendable {
    /// A note stays for so many looks: a minute.
    private static let notePolls = 120
    private static let mostNotes = 3

    private var look: ClusterSnapshot?
    /// Why the last look failed; `nil` = it did not.
    private var error: String?
    private var history = ConsoleHistory()
    private var clearing: ClearingSnapshot?
    /// Why the last look at the settlement windows failed; `nil` = it did not.
    private var clearingError: String?
    private var runs: [MeasuredRun] = []
    /// What happened lately, and how many looks ago.
    private var notes: [(text: String, polls: Int)] = []

    public init() {}

    public mutating func update(_ look: ClusterSnapshot) {
        self.look = look
        error = nil
        history.add(look)
        notes = notes.map { (text: $0.text, polls: $0.polls + 1) }.filter { $0.polls < Self.notePolls }
    }

    /// If the console could not look at the windows, the page says why, and shows in grey what it knew before.
    public mutating func update(_ clearing: Result<ClearingSnapshot, any Error>) {
        switch clearing {
        case .success(let look):
            self.clearing = look
            clearingError = nil
        case .failure(let error): clearingError = "\(error)"
        }
    }

    public mutating func update(_ runs: [MeasuredRun]) { self.runs = runs }

    /// The console could not look at the cluster. What it saw before stays on the page, in grey.
    public mutating func fail(_ error: String) { self.error = error }

    /// Tells people what happened: for example, that a fault has ended.
    public mutating func note(_ text: String) {
        notes = Array((notes + [(text: text, polls: 0)]).suffix(Self.mostNotes))
    }

    /// The content of each part of the page. The names are the ids of its elements.
    public func sections(isReadOnly: Bool) -> [(name: String, markup: Markup)] {
        [
            (name: "health", markup: "\(top)\(news)"),
            (name: "faults", markup: FaultBar(faults: look?.faults ?? [], isReadOnly: isReadOnly).markup),
            (name: "map", markup: draw { ClusterMap($0, isReadOnly: isReadOnly).markup }),
            (name: "shards", markup: draw { ShardTable($0.status).markup }),
            (name: "charts", markup: draw { _ in history.markup }),
            (name: "clearing", markup: windows),
            (name: "runs", markup: runs.markup),
        ]
    }

    private func draw(_ part: (ClusterSnapshot) -> Markup) -> Markup {
        guard let look else { return "" }
        return error == nil ? part(look) : "<div class='old'>\(part(look))</div>"
    }

    private var windows: Markup {
        let known = clearing?.markup ?? ""
        guard let clearingError else { return known }
        return "<p>\(clearingError)</p>\n<div class='old'>\n\(known)</div>\n"
    }

    private var top: Markup {
        if let error { return Gauge(name: "Cluster", value: "not known", mark: .bad, facts: ["\(error)"]).markup }
        guard let look else { return "<p class='soft'>The console asks the nodes.</p>" }
        return HealthPanel(look: look, rate: history.acceptedPerSecond).markup
    }

    private var news: Markup {
        let lines = notes.map { note -> Markup in "<p>\(note.text)</p>\n" }
        return lines.isEmpty ? "" : "<div class='news' role='status'>\n\(lines)</div>"
    }
}
