import LocalCluster
import Reports

/// What the console has seen, and the parts of the page that show it. Whatever is new comes in through `update`.
package struct ConsoleState: Sendable {
    /// A note stays for so many polls: a minute.
    private static let notePolls = 120
    private static let mostNotes = 3

    private var snapshot: ClusterSnapshot?
    /// Why the last poll failed; `nil` = it did not.
    private var error: String?
    private var history = ConsoleHistory()
    private var clearing: ClearingSnapshot?
    /// Why the last poll of the settlement windows failed; `nil` = it did not.
    private var clearingError: String?
    /// What happened lately, and how many polls ago.
    private var notes: [(text: String, polls: Int)] = []

    package init() {}

    package mutating func update(_ snapshot: ClusterSnapshot) {
        self.snapshot = snapshot
        error = nil
        history.add(snapshot)
        notes = notes.map { (text: $0.text, polls: $0.polls + 1) }.filter { $0.polls < Self.notePolls }
    }

    /// If the console could not poll the windows, the page says why, and shows in grey what it knew before.
    package mutating func update(_ clearing: Result<ClearingSnapshot, any Error>) {
        switch clearing {
        case .success(let snapshot):
            self.clearing = snapshot
            clearingError = nil
        case .failure(let error): clearingError = "\(error)"
        }
    }

    /// The console could not poll the cluster. What it saw before stays on the page, in grey.
    package mutating func fail(_ error: String) { self.error = error }

    /// Shows a notice: for example, that a fault has ended.
    package mutating func note(_ text: String) {
        notes = Array((notes + [(text: text, polls: 0)]).suffix(Self.mostNotes))
    }

    /// The content of each part of the page. The names are the ids of its elements.
    package func sections(isReadOnly: Bool) -> [(name: String, markup: Markup)] {
        [
            (name: "health", markup: "\(top)\(news)"),
            (name: "faults", markup: FaultBar(faults: snapshot?.faults ?? [], isReadOnly: isReadOnly).markup),
            (name: "map", markup: draw { ClusterMap($0, isReadOnly: isReadOnly).markup }),
            (name: "shards", markup: draw { ShardTable(status: $0.status).markup }),
            (name: "charts", markup: draw { _ in history.markup }),
            (name: "clearing", markup: windows),
        ]
    }

    private func draw(_ part: (ClusterSnapshot) -> Markup) -> Markup {
        guard let snapshot else { return "" }
        return error == nil ? part(snapshot) : "<div class='old'>\(part(snapshot))</div>"
    }

    private var windows: Markup {
        let known = clearing?.markup ?? ""
        guard let clearingError else { return known }
        return "<p>\(clearingError)</p>\n<div class='old'>\n\(known)</div>\n"
    }

    private var top: Markup {
        if let error { return Gauge(name: "Cluster", value: "unknown", mark: .bad, facts: ["\(error)"]).markup }
        guard let snapshot else { return "<p class='soft'>Querying the nodes…</p>" }
        return HealthPanel(snapshot: snapshot, rate: history.acceptedPerSecond).markup
    }

    private var news: Markup {
        let lines = notes.map { note -> Markup in "<p>\(note.text)</p>\n" }
        return lines.isEmpty ? "" : "<div class='news' role='status'>\n\(lines)</div>"
    }
}
