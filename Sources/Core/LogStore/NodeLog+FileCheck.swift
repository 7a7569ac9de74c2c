import SuanpanFileFormats

/// Notices files that have lost their names or their ends while the log runs. Writes and syncs do not notice it: they
/// succeed on an open file that somebody has removed.
extension NodeLog {
    /// A listing takes time for each file. So after a listing, `checkFiles` skips the listing in the next
    /// `files / filesPerCall` calls.
    private static let filesPerCall = 500

    /// Call this once a second.
    package mutating func checkFiles(_ ops: inout [DiskOperation]) {
        defer { disk.drain(to: &ops) }
        guard isRunning else { return }
        if fileCheck.isNameChecked, roll == .none {
            fileCheck.isNameChecked = false
            disk.emit(.open(.segment(active.number), create: false), .write, .activeOpened(active.number))
        }
        guard let calls = fileCheck.callsUntilListing else { return }
        fileCheck.callsUntilListing = calls > 0 ? calls - 1 : nil
        // This lane also names and removes checkpoints and the spare. So the list agrees with what the log knows.
        if calls == 0 { disk.emit(.list, .background, .listed(through: active.number)) }
    }

    mutating func activeOpened(_ segment: UInt64, _ result: DiskCompletion.Result, _ events: inout [LogEvent]) {
        fileCheck.isNameChecked = true
        if case .failed(let error) = result, error.code == DiskError.noFileCode { stop(for: segment, &events) }
    }

    /// - Parameter newest: the last segment that had its name before the directory was listed.
    mutating func listed(through newest: UInt64, _ result: DiskCompletion.Result, _ events: inout [LogEvent]) {
        guard case .names(let files) = result else { return fileCheck.callsUntilListing = 0 }
        fileCheck.callsUntilListing = files.count / Self.filesPerCall
        let sizes = Dictionary(files.map { ($0.name, Int($0.size)) }) { $1 }
        for info in segments.infos.reversed() where info.number <= newest {
            let size = sizes[.segment(info.number)] ?? 0
            guard size < info.fileSize else { continue }
            guard info.number < active.number else { return stop(for: info.number, &events) }
            segments.note(fileSize: size, of: info.number)
            loseEntries(of: info.number, at: size, &events)
        }
        for shardPosition in shards.indices {
            for info in logs[shardPosition].checkpoints.infos where sizes[info.file] ?? 0 == 0 {
                logs[shardPosition].checkpoints.distrust(info.index, &disk, &events)
            }
        }
        if sizes[.identity] ?? 0 < 2 * FileHeader.bytes, !space.isFull { writeIdentity(then: .logWrite) }
        if spare.isReady, roll == .none, sizes[.spareSegment] ?? 0 < spare.size {
            spare = SpareSegment(size: spare.size)
            disk.emit(.remove(.spareSegment), .background, .ignore)
            prepareSpare()
        }
    }

    private mutating func stop(for segment: UInt64, _ events: inout [LogEvent]) {
        phase = .failed
        events.append(.activeSegmentLost(.segment(segment)))
    }
}

/// Keeps the checks from piling up on a disk that stalls.
struct FileCheck {
    var isNameChecked = true
    /// `nil` while a listing is under way.
    var callsUntilListing: Int? = 0
}
