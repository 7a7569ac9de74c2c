import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanWire

/// The file of the next segment. The log creates this file in advance, and then fills it with zeros.
///
/// The zeros make later syncs faster. They are written in small pieces, while the active segment fills up. So the next
/// segment is ready when the active segment is full, and a sync never has to wait for many zeros. The file can also be
/// used before all zeros are written.
struct SpareSegment {
    private enum State {
        case none
        case preparing
        case ready
        /// The disk had no space. The log tries again when the disk has space.
        case failed
    }

    private static let pieceBytes = 512 << 10
    /// How far the zeros are ahead of the writes to the active segment, in bytes.
    static let lead = 4 * pieceBytes

    let size: Int
    /// The version in the header of the file that was prepared last.
    private(set) var version = ClusterVersion.first
    private var state = State.none
    /// The zeros are written up to this offset.
    private var filled = 0
    private var isFilling = false
    /// The first error of the creation. It waits for the last step, or that step could count for the next attempt.
    private var failure: DiskError?

    init(size: Int) { self.size = size }

    var isMissing: Bool { state == .none }
    var hasFailed: Bool { state == .failed }
    /// Whether the file can become a segment. It cannot while a piece of zeros is being written, because these zeros
    /// could overwrite the first batches.
    var isReady: Bool { state == .ready && !isFilling }
    var isZeroFilled: Bool { filled == size }

    /// Starts to create the file, unless the file exists or is being created.
    mutating func prepare(_ header: FileHeader, _ disk: inout DiskRequests) {
        guard state == .none || state == .failed else { return }
        state = .preparing
        version = header.version
        disk.emit(.open(.spareSegment, create: true), .background, .spareStep(isLast: false))
        disk.emit(.preallocate(.spareSegment, bytes: UInt64(size)), .background, .spareStep(isLast: false))
        disk.emit(.write(.spareSegment, offset: 0, [Slab(header.encoded())]), .background, .spareStep(isLast: false))
        disk.emit(.sync(.spareSegment), .background, .spareStep(isLast: false))
        disk.emit(.syncDirectory, .background, .spareStep(isLast: true))
    }

    /// Takes the file that an earlier process has prepared.
    mutating func adopt(_ header: FileHeader) {
        version = header.version
        state = .ready
        filled = FileHeader.bytes
    }

    /// Handles a finished step of the creation.
    /// - Returns: the error, if the file could not be created.
    mutating func stepped(_ result: DiskCompletion.Result, isLast: Bool, _ disk: inout DiskRequests) -> DiskError? {
        guard state == .preparing else { return nil }
        if case .failed(let error) = result { failure = failure ?? error }
        guard isLast else { return nil }
        if let error = failure.take() { return lost(error, &disk) }
        disk.emit(.close(.spareSegment), .background, .ignore)
        state = .ready
        filled = FileHeader.bytes
        return nil
    }

    /// Writes the next piece of zeros, if the zeros do not reach `goal` yet. Does this only while the background thread
    /// has nothing else to do. Otherwise the piece could wait behind the sync of a checkpoint. Then a change of
    /// segments would have to wait too, and with it the whole log.
    mutating func fill(through goal: Int, _ disk: inout DiskRequests) {
        guard state == .ready, !isFilling, disk.isBackgroundIdle, filled < min(goal, size) else { return }
        let count = min(Self.pieceBytes, size - filled)
        isFilling = true
        disk.emit(
            .fill(.spareSegment, offset: UInt64(filled), count: count), .background,
            .spareFilled(through: filled + count))
    }

    /// - Returns: the error, if the zeros could not be written. In this case the file is removed.
    mutating func wasFilled(
        through end: Int, _ result: DiskCompletion.Result, _ disk: inout DiskRequests
    ) -> DiskError? {
        isFilling = false
        if case .failed(let error) = result { return lost(error, &disk) }
        filled = end
        return nil
    }

    private mutating func lost(_ error: DiskError, _ disk: inout DiskRequests) -> DiskError {
        state = .failed
        disk.emit(.remove(.spareSegment), .background, .ignore)
        return error
    }

    /// Turns the file into the segment with this number.
    mutating func become(_ segment: UInt64, _ disk: inout DiskRequests) {
        state = .none
        filled = 0
        disk.emit(.rename(from: .spareSegment, to: .segment(segment)), .write, .logWrite)
        disk.emit(.syncDirectory, .write, .segmentNamed)
    }
}
