import SuanpanFileFormats

/// What the files say about the end of the log. Two rules tell a lost end from a crash, without any further sync:
///
/// - A segment has its header and its full size on disk before it gets its name. So no crash erases or shortens it.
/// - A segment is sealed only while the spare is on disk, and the spare then becomes the next segment. So after a
///   crash, a sealed segment is followed by the one or by the other.
enum LogEnding: Equatable {
    /// The log continues in its newest segment.
    case open
    /// The node has stopped between the seal and the renaming of the spare, whose file has this size.
    case sealed(spareSize: Int)
    /// Log records may be gone. The log leaves the newest segment as it is, and continues in the one with this number.
    /// So every start sees the loss, until a batch in that segment has made the replicas' fences durable.
    case lost(next: UInt64)

    /// - Parameter spare: the header of the spare, if that file is there and has its full size.
    init(_ newest: SegmentReader, _ resolution: Resolution, spare: FileHeader?) {
        let next = newest.number + 1
        let isSealed = newest.sealedAt ?? 0 >= resolution.end
        // A footer that names more batches than there are shows a loss. Sealing the segment again would erase that.
        if newest.sealedAt == resolution.end, let spare, spare.number == next {
            self = .sealed(spareSize: spare.size)
        } else if isSealed || spare?.number ?? 0 > next {
            // The missing segment keeps its number, so the gap stays visible.
            self = .lost(next: max(next + 1, spare?.number ?? 0))
        } else if newest.isErased(resolution) || newest.fileSize < newest.size {
            // A short file may seem to end with unused space. But a damaged batch before the cut looks the same.
            self = .lost(next: next)
        } else {
            self = .open
        }
    }
}
