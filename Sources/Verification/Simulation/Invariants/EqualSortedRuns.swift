import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanWire

/// Only for this reason can any peer replace any block.
struct EqualSortedRuns: Invariant {
    static let rule = "runs of one name have the same bytes on all nodes"
    private(set) var tally = Tally()
    private var checksums: [SortedRunName: UInt32] = [:]

    func isKnown(_ name: SortedRunName) -> Bool { checksums[name] != nil }

    /// Whether a file has the bytes that were written under its name.
    func isRight(_ name: SortedRunName, _ bytes: UnsafeRawBufferPointer?) -> Bool {
        bytes.map { crc32c($0) } == checksums[name]
    }

    mutating func wrote(_ name: SortedRunName, _ bytes: UnsafeRawBufferPointer, by replica: ReplicaID) -> String? {
        let checksum = crc32c(bytes)
        guard let known = checksums.updateValue(checksum, forKey: name) else { return nil }
        tally.checks += 1
        return known == checksum
            ? nil : "\(replica) has written other bytes for \(FileName.run(name)) than a replica before"
    }
}
