import LocalCluster
import NIOCore
import NIOPosix
import Reports
import Text

/// Polls the cluster, and sends the readers of `/events` what has changed.
///
/// It polls even if nobody reads, so that charts have no gaps. Belongs to the event loop.
final class ConsoleWatch {
    private let source: any ConsoleSource
    private let isReadOnly: Bool
    private let limits: ConsoleLimits
    private let loop: any EventLoop
    private let threads: NIOThreadPool

    private var state = ConsoleState()
    private var readers: [ConsoleConnection] = []
    /// The sections as the readers have them.
    private var shown: [(name: String, markup: Markup)] = []
    /// From the last poll. `nil` = there was none yet.
    private(set) var status: ClusterStatus?
    private var injections: [FaultInjection] = []

    private var isPolling = false
    /// Whether somebody wanted a poll while another one was under way.
    private var isPollDue = false
    private var nextClearing = NIODeadline.now()

    init(
        _ source: any ConsoleSource, isReadOnly: Bool, limits: ConsoleLimits, loop: any EventLoop,
        threads: NIOThreadPool
    ) {
        self.source = source
        self.isReadOnly = isReadOnly
        self.limits = limits
        self.loop = loop
        self.threads = threads
    }

    /// Runs until the event loop ends.
    func run() {
        poll()
        if !readers.isEmpty, nextClearing <= .now() { pollClearing() }
        loop.assumeIsolated().scheduleTask(in: limits.pollInterval) { [self] in run() }
    }

    // MARK: - Readers

    func add(_ reader: ConsoleConnection) {
        runQuery {
            $0.runs()
        } completion: { [self] runs in
            if case .success(let runs) = runs { state.update(runs) }
        }
        publish()
        readers.append(reader)
        reader.send(.events)
        reader.send(event: Self.event(shown))
    }

    func remove(_ reader: ConsoleConnection) { readers.removeAll { $0 === reader } }

    /// Sends the sections that have changed.
    private func publish() {
        let sections = state.sections(isReadOnly: isReadOnly)
        let old = Dictionary(uniqueKeysWithValues: shown.map { ($0.name, $0.markup.html) })
        let changed = sections.filter { old[$0.name] != $0.markup.html }
        shown = sections
        guard !changed.isEmpty else { return }
        let event = Self.event(changed)
        for reader in readers { reader.send(event: event) }
    }

    private static func event(_ sections: [(name: String, markup: Markup)]) -> ByteBuffer {
        ByteBuffer(string: "data: \(JSONObject(sections.map { ($0.name, $0.markup.html) }).json)\n\n")
    }

    // MARK: - Polling

    /// Polls now, or as soon as the current poll is over.
    private func poll() {
        isPollDue = isPolling
        guard !isPolling else { return }
        isPolling = true
        runQuery {
            try $0.snapshot()
        } completion: { [self] result in
            isPolling = false
            switch result {
            case .success(let snapshot): update(snapshot)
            case .failure(let error): state.fail("\(error)")
            }
            if !readers.isEmpty { publish() }
            if isPollDue { poll() }
        }
    }

    private func update(_ snapshot: ClusterSnapshot) {
        status = snapshot.status
        state.update(snapshot)
        for text in injections.compactMap({ $0.text(at: snapshot) }) { state.note(text) }
        injections.removeAll { $0.text(at: snapshot) != nil }
    }

    private func pollClearing() {
        nextClearing = .distantFuture
        runQuery {
            try $0.clearing()
        } completion: { [self] clearing in
            nextClearing = .now() + limits.clearingInterval
            state.update(clearing)
        }
    }

    private func runQuery<Value: Sendable>(
        _ query: @escaping @Sendable (any ConsoleSource) throws -> Value,
        completion: @escaping (Result<Value, any Error>) -> Void
    ) {
        threads.runIfActive(eventLoop: loop) { [source] in try query(source) }
            .assumeIsolated().whenComplete(completion)
    }

    // MARK: - Commands

    /// Shows a new fault at once, and later its effects.
    ///
    /// - Parameter before: the last poll before the fault.
    func began(_ fault: ActiveFault, before: ClusterStatus?) {
        let end = Deadline.now() + UInt64(limits.elections.nanoseconds)
        if let before { injections.append(FaultInjection(of: fault, before: before, end: end)) }
        poll()
    }

    func ended(_ faults: [ActiveFault]) {
        for fault in faults { state.note("healed: \(fault.text)") }
        // The nodes come back, and the shards may change their leaders once more.
        injections.removeAll { injection in faults.contains { $0.number == injection.fault.number } }
        poll()
    }
}
