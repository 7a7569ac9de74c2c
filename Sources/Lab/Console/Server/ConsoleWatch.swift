import SuanpanClient
import SuanpanHTTP
import SuanpanReports
import SuanpanText
import SuanpanWire
import SuanpanWorkload

/// Polls the cluster, and sends the readers of `/events` what has changed. Without a reader, it asks the cluster
/// nothing.
actor ConsoleWatch {
    private let source: any ConsoleSource
    private let isReadOnly: Bool
    private let limits: ConsoleLimits
    /// Each element asks for a poll. All that arrive during a poll lead to one more.
    private let polls = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
    /// Each element says that a reader has come.
    private let arrivals = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))

    private var state = ConsoleState()
    private var readers: [HTTPConnection] = []
    /// The HTML of each section, as the readers have it.
    private var shown: [String: String] = [:]
    /// How many more notifications the present interval may have.
    private var room = 0
    private var load: Task<Void, Never>?

    init(_ source: any ConsoleSource, isReadOnly: Bool, limits: ConsoleLimits) {
        self.source = source
        self.isReadOnly = isReadOnly
        self.limits = limits
    }

    /// Runs until the task is cancelled.
    func run() async {
        await withDiscardingTaskGroup { tasks in
            tasks.addTask { for await _ in self.polls.stream { await self.poll() } }
            for await _ in arrivals.stream where !readers.isEmpty { await watch() }
        }
    }

    /// Runs until the last reader has left.
    private func watch() async {
        await withDiscardingTaskGroup { tasks in
            tasks.addTask { await self.regularly { await self.pollClearing() } }
            tasks.addTask { await self.regularly { await self.pollTraffic() } }
            tasks.addTask { await self.sample() }
            repeat {
                polls.continuation.yield()
            } while (try? await Task.sleep(for: limits.pollInterval)) != nil && !readers.isEmpty
            tasks.cancelAll()
        }
    }

    // MARK: - Readers

    func add(_ reader: HTTPConnection) {
        publish()
        if readers.isEmpty { arrivals.continuation.yield() }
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

    private func regularly(_ poll: @Sendable () async -> Void) async {
        repeat { await poll() } while (try? await Task.sleep(for: limits.clearingInterval)) != nil
    }

    private func poll() async {
        readers.removeAll { !$0.isOpen }
        guard !readers.isEmpty else { return }
        do {
            let snapshot = try await source.snapshot()
            state.update(snapshot)
        } catch {
            state.fail(error.shown)
        }
        if !Task.isCancelled { publish() }
    }

    private func pollClearing() async {
        do {
            let clearing = try await source.clearing()
            state.update(.success(clearing))
        } catch {
            if !Task.isCancelled { state.update(.failure(error)) }
        }
    }

    /// If something fails here, the other polls say why.
    private func pollTraffic() async {
        room = limits.sampledLines
        let meters = try? await source.meters()
        state.update(meters ?? [:], time: Clocks.monotonic().rawValue)
        let requests = state.sample.takeRequests()
        let decisions = try? await source.outcomes(of: requests.map(\.payment.id))
        state.sample.resolve(requests, decisions ?? [], now: Clocks.wall())
    }

    /// Follows all payments while they are few. If they are many, it ends its subscription for the rest of each
    /// interval, so the cost does not grow with the load.
    private func sample() async {
        var isFirst = true
        repeat {
            room = limits.sampledLines
            try? await source.follow(withRecent: isFirst) { await self.receive($0) }
            isFirst = false
        } while (try? await Task.sleep(for: limits.clearingInterval)) != nil
    }

    private func receive(_ lines: [PaymentNotification]) -> Bool {
        state.sample.add(lines)
        room -= lines.count
        return room > 0
    }

    // MARK: - Commands

    /// Shows the effect of a command at once.
    func refresh() { polls.continuation.yield() }

    func startLoad(_ plan: LoadPlan) throws(HTTPError) {
        guard load == nil else { throw HTTPError(.conflict, "the console sends a load already: stop it first") }
        state.load = plan.steps[0]
        state.events.add(.soft, "load started: \(plan.steps[0].text)")
        load = Task {
            do {
                let result = try await source.load(plan)
                state.events.add(.soft, "load ended: \(result.accepted.counted("payment")) accepted")
            } catch {
                state.events.add(.bad, Task.isCancelled ? "load stopped" : "load failed: \(error.shown)")
            }
            load = nil
            state.load = nil
        }
    }

    /// Returns when the load sends nothing any more.
    func stopLoad() async {
        load?.cancel()
        await load?.value
    }
}
