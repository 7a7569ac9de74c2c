import SuanpanClearingModel

/// There is one book for each window and currency.
struct BookKey: Hashable, Comparable {
    var window: WindowID
    var currency: UInt16
    static func < (a: BookKey, b: BookKey) -> Bool { (a.window, a.currency) < (b.window, b.currency) }
}

/// Compares both ends of every credit stream. One end is the batches that the source's payments produce, the other end
/// is the batches that the destination applied.
///
/// It keeps only batches that are known from one end. So the memory depends on how far apart the replays of two shards
/// are.
///
/// A new epoch ends all errors of a stream. Earlier batches are not compared any more, because totals replace them.
final class StreamBook {
    /// A batch, computed from the source's payments.
    struct Closed {
        var cursor: StreamCursor
        var lines: Int
        var amounts: [(key: BookKey, amount: UInt128)]
        var total: UInt128 { amounts.reduce(0) { $0 + $1.amount } }
    }

    /// A batch as the destination applied it.
    struct Applied {
        var cursor: StreamCursor
        var lines: Int
        var total: UInt128
        var index: UInt64
    }

    struct Stream {
        /// Closed and not applied yet, so these credits are in flight.
        var closed: [Closed] = []
        /// Applied by the destination before the replay of the source has closed them.
        var applied: [Applied] = []
        var closedThrough: UInt64 = 0
        var appliedThrough: UInt64 = 0
        var confirmedThrough: UInt64 = 0
        /// Batches up to these numbers were closed or applied before the replay of that shard started, or in an
        /// earlier epoch. They cannot be compared.
        var closedBefore: UInt64 = 0
        var appliedBefore: UInt64 = 0
        /// What is wrong now, according to each end.
        var sourceFaults: [String] = []
        var destinationFaults: [String] = []
    }

    private let shardCount: Int
    private var streams: [Stream]
    /// The errors that an epoch has ended.
    private(set) var endedFaults: [String] = []

    init(shardCount: Int) {
        self.shardCount = shardCount
        streams = Array(repeating: Stream(), count: (shardCount + 1) * (shardCount + 1))
    }

    private func slot(_ source: Int, _ destination: Int) -> Int { source * (shardCount + 1) + destination }
    func stream(from source: Int, to destination: Int) -> Stream { streams[slot(source, destination)] }

    func close(_ batch: Closed, from source: Int, to destination: Int) {
        let at = slot(source, destination)
        streams[at].closedThrough = batch.cursor.number
        if batch.cursor.number <= streams[at].appliedBefore { return }
        if let first = streams[at].applied.first, first.cursor.number == batch.cursor.number {
            streams[at].applied.removeFirst()
            compare(batch, first, source, destination)
        } else {
            streams[at].closed.append(batch)
        }
    }

    func apply(_ batch: Applied, from source: Int, to destination: Int) {
        let at = slot(source, destination)
        streams[at].appliedThrough = batch.cursor.number
        if batch.cursor.number <= streams[at].closedBefore { return }
        if let first = streams[at].closed.first, first.cursor.number == batch.cursor.number {
            streams[at].closed.removeFirst()
            compare(first, batch, source, destination)
        } else {
            streams[at].applied.append(batch)
        }
    }

    func confirm(_ number: UInt64, from source: Int, to destination: Int) {
        let at = slot(source, destination)
        streams[at].confirmedThrough = max(streams[at].confirmedThrough, number)
    }

    /// The source begins a stream, with its replay or with an epoch. `batches` are those after `confirmed`.
    func begin(from source: Int, to destination: Int, confirmed: UInt64, closed: UInt64, batches: [Closed]) {
        let at = slot(source, destination)
        endedFaults += streams[at].sourceFaults
        streams[at].sourceFaults = []
        streams[at].closedBefore = confirmed
        streams[at].closedThrough = closed
        streams[at].confirmedThrough = confirmed
        streams[at].closed = batches.filter { $0.cursor.number > streams[at].appliedBefore }
        streams[at].applied.removeAll { $0.cursor.number <= confirmed }
    }

    /// The destination begins a stream, with its replay or with an epoch.
    func begin(from source: Int, to destination: Int, applied: UInt64) {
        let at = slot(source, destination)
        endedFaults += streams[at].destinationFaults
        streams[at].destinationFaults = []
        streams[at].appliedBefore = applied
        streams[at].appliedThrough = applied
        streams[at].closed.removeAll { $0.cursor.number <= applied }
        streams[at].applied.removeAll { $0.cursor.number <= applied }
    }

    /// Adds an error that one end of a stream has found. It is a problem until this end begins the stream again.
    func add(_ fault: String, _ end: WritableKeyPath<Stream, [String]>, from source: Int, to destination: Int) {
        streams[slot(source, destination)][keyPath: end].append(fault)
    }

    var faults: [String] { streams.flatMap { $0.sourceFaults + $0.destinationFaults } }

    private func compare(_ closed: Closed, _ applied: Applied, _ source: Int, _ destination: Int) {
        guard closed.cursor != applied.cursor else { return }
        add(
            "credit batch \(closed.cursor.name) from shard \(source) to shard \(destination): the payments of shard "
                + "\(source) up to entry \(closed.cursor.sourceIndex) make \(closed.lines) lines of \(closed.total), "
                + "shard \(destination) credited \(applied.lines) lines of \(applied.total) minor units in entry "
                + "\(applied.index)",
            \.destinationFaults, from: source, to: destination)
    }

    /// Streams whose destination has applied batches that the source's replay has not reached, as (source,
    /// destination).
    var ahead: [(source: Int, destination: Int)] { pairs { !$0.applied.isEmpty } }

    /// Streams whose source has logged a confirmation for batches that the destination's replay has not reached.
    var unapplied: [(source: Int, destination: Int)] {
        // The start of an epoch counts as confirmed.
        pairs { $0.confirmedThrough > $0.appliedThrough && !StreamCursor(number: $0.confirmedThrough).isStart }
    }

    /// Whether all applied batches were closed, and all confirmed ones applied.
    var fitTogether: Bool { unapplied.isEmpty && streams.allSatisfy { $0.appliedThrough <= $0.closedThrough } }

    private func pairs(where isMeant: (Stream) -> Bool) -> [(source: Int, destination: Int)] {
        streams.indices.filter { isMeant(streams[$0]) }.map { ($0 / (shardCount + 1), $0 % (shardCount + 1)) }
    }
}
