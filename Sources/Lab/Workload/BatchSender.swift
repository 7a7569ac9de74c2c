import NIOCore
import NIOPosix
import SuanpanClearingModel
import SuanpanClient
import SuanpanClientCore

/// Sends given records in batches, as fast as the cluster takes them, and only counts the results. Unlike a load, it
/// sends no record again that a leader has logged and then refused.
package final class BatchSender: ClientDriverOwner {
    package struct Counts: Sendable {
        /// The records that have decided their ids, by the code of the outcome.
        fileprivate var outcomes = [Int](repeating: 0, count: 256)
        /// The records that have a result, whatever it is.
        package fileprivate(set) var ended = 0
        /// The last result of a record that was not accepted.
        package fileprivate(set) var lastOther = "none"

        package var decided: Int { outcomes.reduce(0, +) }
        package subscript(outcome: Outcome) -> Int { outcomes[Int(outcome.rawValue)] }
    }

    private static let batchesInFlight = 6
    /// The client's timeout, long enough for a node to start.
    private static let timeout = MonotonicTime.Span.seconds(120)

    private var driver: ClientDriver!
    private var counts = Counts()
    private var unsent: Range<Int>
    private var inFlight = 0
    private var records: [Instruction] = []
    private let batch: Int
    private let record: @Sendable (Int) -> Instruction
    private var finished: EventLoopPromise<Counts>?

    private init(_ numbers: Range<Int>, batch: Int, record: @escaping @Sendable (Int) -> Instruction) {
        unsent = numbers
        self.batch = batch
        self.record = record
    }

    /// Ends early after a record that has timed out, and when the task is cancelled.
    package static func send(
        _ numbers: Range<Int>, batch: Int, to topology: ClusterTopology, as identity: ClientIdentity,
        record: @escaping @Sendable (Int) -> Instruction
    ) async throws -> Counts {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let (sender, finished) = try await loop.submit { () -> (NIOLoopBound<BatchSender>, EventLoopFuture<Counts>) in
            var configuration = ClientConfiguration()
            configuration.maximumPending = batchesInFlight * topology.shardCount + 1
            configuration.retriesLogged = false
            configuration.sheds = false
            configuration.silence = timeout
            configuration.giveUpSilent = timeout
            configuration.resendAlways = timeout
            configuration.reconnectMaximum = .milliseconds(10)
            let sender = BatchSender(numbers, batch: batch, record: record)
            sender.driver = try ClientDriver(
                loop: loop, topology: topology, identities: [identity], configuration: configuration, owner: sender)
            let finished = loop.makePromise(of: Counts.self)
            sender.finished = finished
            sender.driver.start()
            return (NIOLoopBound(sender, eventLoop: loop), finished.futureResult)
        }.get()
        // The driver refers to its owner only weakly.
        finished.whenComplete { _ in loop.execute { sender.value.driver.close() } }
        return try await withTaskCancellationHandler {
            try await finished.get()
        } onCancel: {
            loop.execute { sender.value.finish() }
        }
    }

    package func driverWillSend(_ driver: ClientDriver, now: MonotonicTime, isTick: Bool) {
        while !unsent.isEmpty, inFlight + batch <= Self.batchesInFlight * batch {
            records.removeAll(keepingCapacity: true)
            for number in unsent.prefix(batch) { records.append(record(number)) }
            let taken = driver.submit(records, identity: 0, deadline: now + Self.timeout, token: now.rawValue, now: now)
            guard taken > 0 else { break }
            unsent = unsent.dropFirst(taken)
            inFlight += taken
        }
        if inFlight == 0 { finish() }
    }

    package func driver(_ driver: ClientDriver, ended output: ClientOutput) {
        var counts = counts
        for completion in output.completions {
            if case .decided(let decision) = completion.result, decision.statusCode == SubmitStatus.decided.rawValue {
                counts.outcomes[Int(decision.outcomeCode)] += 1
                if decision.outcomeCode != Outcome.accepted.rawValue {
                    counts.lastOther = decision.outcome?.name ?? "outcome \(decision.outcomeCode)"
                }
            } else if case .decided = completion.result {
                counts.lastOther = "duplicate"
            } else {
                counts.lastOther = "\(completion.result)"
                if Clocks.monotonic() - MonotonicTime(completion.token) >= Self.timeout { unsent = 0..<0 }
            }
        }
        counts.ended += output.completions.count
        inFlight -= output.completions.count
        self.counts = counts
    }

    private func finish() {
        unsent = 0..<0
        finished?.succeed(counts)
        finished = nil
    }
}
