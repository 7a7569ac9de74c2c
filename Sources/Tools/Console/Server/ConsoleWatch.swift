import HTTP
import LocalCluster
import Reports
import Text

/// Polls the cluster, and sends the readers of `/events` what has changed.
///
/// It polls even if nobody reads, so that charts have no gaps.
actor ConsoleWatch {
    private let source: any ConsoleSource
    private let isReadOnly: Bool
    private let limits: ConsoleLimits
    /// Each element asks for a poll. All that arrive during a poll lead to one more.
    private let polls = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))

    private var state = ConsoleState()
    private var readers: [HTTPConnection] = []
    /// The HTML of each section, as the readers have it.
    private var shown: [String: String] = [:]
    /// From the last poll. `nil` = there was none yet.
    private(set) var status: ClusterStatus?
    /// The new faults, each with the last poll before it, and the time at which its effects are known.
    private var injections: [(fault: ActiveFault, before: ClusterStatus, end: ContinuousClock.Instant)] = []

    init(_ source: any ConsoleSource, isReadOnly: Bool, limits: ConsoleLimits) {
        self.source = source
        self.isReadOnly = isReadOnly
        self.limits = limits
    }

    /// Runs until the task is cancelled.
    func run() async {
        await withDiscardingTaskGroup { tasks in
            tasks.addTask { for await _ in self.polls.stream { await self.poll() } }
            tasks.addTask { try? await self.pollClearing() }
            repeat { polls.continuation.yield() } while (try? await Task.sleep(for: limits.pollInterval)) != nil
        }
    }

    // MARK: - Readers

    func add(_ reader: HTTPConnection) {
        publish()
        readers.append(reader)
        reader.beginEvents()
        reader.send(event: JSON.text(shown))
    }

    /// Sends the sections that have changed.
    private func publish() {
        let sections = state.sections(isReadOnly: isReadOnly).map { ($0.name, $0.markup.html) }
        let changed = Dictionary(uniqueKeysWithValues: sections.filter { shown[$0.0] != $0.1 })
        guard !changed.isEmpty else { return }
        shown.merge(changed) { $1 }
        let event = JSON.text(changed)
        for reader in readers { reader.send(event: event) }
    }

    // MARK: - Polling

    private func poll() async {
        do {
            let now = ContinuousClock.now
            let snapshot = try await source.snapshot()
            status = snapshot.status
            state.update(snapshot)
            for (fault, before, end) in injections where end <= now {
                state.note("\(fault.text): \(snapshot.status.changes(since: before))")
            }
            injections.removeAll { $0.end <= now }
        } catch {
            state.fail("\(error)")
        }
        readers.removeAll { !$0.isOpen }
        if !readers.isEmpty, !Task.isCancelled { publish() }
    }

    /// Polls the settlement windows while somebody watches.
    private func pollClearing() async throws {
        while true {
            while readers.isEmpty { try await Task.sleep(for: limits.pollInterval) }
            do {
                let clearing = try await source.clearing()
                state.update(.success(clearing))
            } catch {
                state.update(.failure(error))
            }
            try await Task.sleep(for: limits.clearingInterval)
        }
    }

    // MARK: - Commands

    /// Shows a new fault at once, and later its effects.
    ///
    /// - Parameter before: the last poll before the fault.
    func injected(_ fault: ActiveFault, before: ClusterStatus?) {
        if let before { injections.append((fault, before, .now + limits.elections)) }
        polls.continuation.yield()
    }

    func ended(_ faults: [ActiveFault]) {
        for fault in faults { state.note("healed: \(fault.text)") }
        // The nodes come back, and the shards may change their leaders once more.
        injections.removeAll { injection in faults.contains { $0.number == injection.fault.number } }
        polls.continuation.yield()
    }
}

extension ClusterStatus {
    /// For people: which shards have failed over, and which have lost their leader and have none.
    fileprivate func changes(since before: ClusterStatus) -> String {
        let affected = zip(before.groups, groups).filter { $0.leader != nil && $0.leader != $1.leader }.map(\.1)
        let (moved, halted) = (affected.filter { $0.leader != nil }, affected.filter { $0.leader == nil })
        let time = moved.compactMap(\.failoverMs).max().map { " within \(Readable.milliseconds($0))" }
        var effects = moved.isEmpty ? [] : ["\(moved.named) failed over\(time ?? "")"]
        if !halted.isEmpty { effects.append("\(halted.named) lost quorum") }
        return effects.isEmpty ? "no shard lost its leader" : effects.joined(separator: ", ")
    }
}
