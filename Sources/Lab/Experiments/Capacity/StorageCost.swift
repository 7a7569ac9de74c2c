import SuanpanClearingModel

/// What a node needs for the payments that it keeps, in bytes (docs/internals/decisions/0034-runs.md).
enum StorageCost {
    /// The log bytes per payment of the mix `clearing`. Used if an experiment has stored too few payments to measure
    /// it.
    static let usualLog = 300.0
    /// The part of all payments that are refunds, as in the mix `clearing`.
    static let refunds = 0.03

    /// A key in a filter, in memory and on disk. A 64th of each block is its head.
    static let filter = Double(Limits.filterBits) / 8 * 64 / 63
    /// The bytes per id and per refund row in the sorted runs. A page of 4 KiB has room for 255 slots or 127 rows, and
    /// is 7/8 full. Each ordinal has a byte for its outcome, and a payment with authorisation has two ordinals.
    static let id: Double = 4_096 / 255 * 8 / 7 + filter + 2
    static let refundRow: Double = 4_096 / 127 * 8 / 7 + filter

    /// The memory of a busy replica for its newest ids.
    static let replica = 60e6
    static let emptyNode = 5e8
    /// A merge keeps its inputs until its output is complete. The largest output has so many ordinals.
    private static let merge = Double((1..<Limits.runLevels).reduce(Limits.runRecords) { n, _ in n * Limits.runFanIn })

    /// Only the filters of open days are in memory.
    static func memory(openIDs: Double, refundRows: Double, replicas: Int) -> Double {
        emptyNode + Double(replicas) * replica + (openIDs + refundRows + merge) * filter
    }

    /// - Parameter log: the bytes of a payment in the log.
    static func disk(keptIDs: Double, refundRows: Double, log: Double) -> Double {
        let reserve = Double(Limits.diskReserveBytes + Limits.segmentBytes)
        return reserve + keptIDs * (log + id) + refundRows * refundRow + merge * id
    }
}
