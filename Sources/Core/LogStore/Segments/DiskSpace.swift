/// Tracks whether the disk has room for new work.
struct DiskSpace {
    private let options: NodeLog.Options
    private(set) var isFull = false
    private var isQuerying = false
    private var bytesSinceQuery = 0

    init(_ options: NodeLog.Options) { self.options = options }

    /// Queries the free space, unless an earlier query is still open.
    mutating func query(_ disk: inout DiskRequests) {
        guard !isQuerying else { return }
        isQuerying = true
        bytesSinceQuery = 0
        disk.emit(.freeSpace, .read, .freeSpace)
    }

    /// Counts the bytes that were written. Queries the free space each time they reach `freeSpaceIntervalBytes`.
    mutating func wrote(_ count: Int, _ disk: inout DiskRequests) {
        bytesSinceQuery += count
        if bytesSinceQuery >= options.freeSpaceIntervalBytes { query(&disk) }
    }

    /// Takes the result of the query.
    /// - Returns: the free bytes, or `nil` if the disk did not report them.
    mutating func takeResult(_ result: DiskCompletion.Result) -> UInt64? {
        isQuerying = false
        return if case .number(let bytes) = result { bytes } else { nil }
    }

    /// - Parameter hasSpare: whether the file of the next segment exists or is being made.
    mutating func update(free bytes: UInt64, hasSpare: Bool, _ events: inout [LogEvent]) {
        if bytes < options.diskReserveBytes {
            ranOut(free: bytes, &events)
        } else if isFull, bytes >= options.diskReserveBytes + options.segmentBytes, hasSpare {
            isFull = false
            events.append(.diskRecovered(freeBytes: bytes))
        }
    }

    mutating func ranOut(free bytes: UInt64, _ events: inout [LogEvent]) {
        guard !isFull else { return }
        isFull = true
        events.append(.diskFull(freeBytes: bytes))
    }
}
