import SuanpanClearingModel
import SuanpanClient
import SuanpanText
import SuanpanVerdicts
import SuanpanWorkspace

/// The life cycle of a step that adds, decommissions or rebalances nodes.
extension Run {
    /// How many seconds moves may make no progress.
    private static let stall = 2 * timeout

    func begin(_ change: RunningChange) async throws {
        changes.append(change)
        load.setSection(.moves)
        timeline.begin(change.record.number, at: change.record.begin)
        try await experiment.progress(.began(change.record))
    }

    /// Notes the nodes that have come or gone, and finds out which changes are over.
    func watchChanges() async throws {
        let open = changes.indices.filter { !changes[$0].isOver }
        guard !open.isEmpty else { return }
        // What a process has used is lost when it ends, and nobody knows when a node is dropped.
        let leaving = open.map { changes[$0].record }.filter { $0.kind == .decommission }.flatMap(\.nodes)
        if !leaving.isEmpty, clock.now > metered + 1 {
            metered = clock.now
            await meter.read(try await supervisor.children().filter { leaving.contains($0.node ?? .zero) })
        }
        for position in open { try await watchChange(position) }
        if changes.allSatisfy(\.isOver) { load.setSection(nil) }
    }

    private func watchChange(_ position: Int) async throws {
        let state = changes[position].state
        let number = changes[position].record.number
        for node in state.added ?? [] where !record.nodes.contains(where: { $0.id == node.id }) {
            var new = RunRecord.Node(id: node.id, city: node.city)
            new.joined = changes[position].record.begin
            record.nodes.append(new)
            changes[position].record.nodes.append(new.id)
            await followLog(of: node.id)
        }
        switch state.end {
        case (let moment, .success(let moved))?:
            noteEnd(of: position, at: moment, moved: moved)
            timeline.finish(number, at: clock.now)
            try await experiment.progress(.over(changes[position].record))
        case (_, .failure(let error))? where state.added == nil:
            changes[position].isOver = true
            changes[position].record.failure = "\(error)"
            try await experiment.progress(.missed(changes[position].record))
            try await giveUp(number, "fault \(number) was refused")
        case (_, .failure(let error))?: try await fail(position, "did not finish: \(error)")
        case nil where clock.now - max(clock.seconds(at: max(state.advanced, clock.start)), clock.resumed) > Self.stall:
            await changes[position].cancel()
            let why = state.progress?.text ?? "the directory does not reply"
            try await fail(position, "made no progress for \(Int(Self.stall)) s: \(why)")
        case nil: break
        }
    }

    private func noteEnd(of position: Int, at moment: MonotonicTime, moved: Int) {
        var step = changes[position].record
        step.end = clock.seconds(at: moment)
        step.caughtUp = clock.seconds(at: moment)
        let names = step.nodes
        if !names.isEmpty { step.evidence.append("\(names.named) \(step.kind == .addNode ? "joined" : "left")") }
        if step.kind == .recover { step.evidence.append("a new epoch began, and its difference was settled") }
        if step.kind == .upgrade { step.evidence.append("the new version is active") }
        if moved > 0 { step.evidence.append("\(moved.counted("replica")) moved") }
        for index in record.nodes.indices
        where step.kind == .decommission && step.nodes.contains(record.nodes[index].id) {
            record.nodes[index].left = step.end
        }
        changes[position].record = step
        changes[position].isOver = true
    }

    private func fail(_ position: Int, _ what: String) async throws {
        let number = changes[position].record.number
        changes[position].isOver = true
        changes[position].record.evidence.append("map changed")
        if !record.scenario.mayStop { record.failures.append("fault \(number) \(what)") }
        try await giveUp(number, "fault \(number) did not finish")
    }
}
