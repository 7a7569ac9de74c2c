import LocalCluster
import NIOCore
import NIOPosix
import Reports
import Text

/// Looks at the cluster again and again, and tells the readers of `/events` what has changed.
///
/// It looks even if nobody reads, so that charts have no gaps. Belongs to the event loop.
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
    /// From the last look. `nil` = there was none yet.
    private(set) var status: ClusterStatus?
    private var injections: [FaultInjection] = []

    private var isPolling = false
    /// Whether somebody wanted a look while another one was under way.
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

    /// Goes on until the event loop ends.
    func run() {
        look()
        if !readers.isEmpty, nextClearing <= .now() { pollClearing() }
        loop.assumeIsolated().scheduleTask(in: limits.pollInterval) { [self] in run() }
    }

    // MARK: - Readers

    func add(_ reader: ConsoleConnection) {
        ask {
            $0.runs()
        } answer: { [self] runs in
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

    // MARK: - Looks

    /// Looks now, or as soon as the present look is over.
    private func look() {
        isPollDue = isPolling
        guard !isPolling else { return }
        isPolling = true
        ask {
            try $0.look()
        } answer: { [self] result in
            isPolling = false
            switch result {
            case .success(let look): update(look)
            case .failure(let error): state.fail("\(error)")
            }
            if !readers.isEmpty { publish() }
            if isPollDue { look() }
        }
    }

    private func update(_ look: ClusterSnapshot) {
        status = look.status
        state.update(look)
        for text in injections.compactMap({ $0.text(at: look) }) { state.note(text) }
        injections.removeAll { $0.text(at: look) != nil }
    }

    private func pollClearing() {
        nextClearing = .distantFuture
        ask {
            try $0.clearing()
        } answer: { [self] clearing in
            nextClearing = .now() + limits.clearingInterval
            state.update(clearing)
        }
    }

    private func ask<Value: Sendable>(
        _ query: @escaping @Sendable (any ConsoleSource) throws -> Value,
        answer: @escaping (Result<Value, any Error>) -> Void
    ) {
        threads.runIfActive(eventLoop: loop) { [source] in try query(source) }
            .assumeIsolated().whenComplete(answer)
    }

    // MARK: - Orders

    /// Shows a new fault at once, and later whether it struck.
    ///
    /// - Parameter before: the last look before the fault.
    func began(_ fault: ActiveFault, before: ClusterStatus?) {
        let end = Deadline.now() + UInt64(limits.elections.nanoseconds)
        if let before { injections.append(FaultInjection(of: fault, before: before, end: end)) }
        look()
    }

    func ended(_ faults: [ActiveFault]) {
        for fault in faults { state.note("ended: \(fault.text)") }
        // The nodes come back, and the shards may change their leaders once more.
        injections.removeAll { strike in faults.contains { $0.number == strike.fault.number } }
        look()
    }
}
