import SuanpanClearingModel
import SuanpanText

/// What a node needs for the payments that it keeps (docs/internals/storage.md#the-index).
package enum StorageCost {
    /// The bytes that a payment takes in the sorted runs of one replica, and in their filters.
    package struct Index: Codable, Hashable, Sendable {
        package var diskBytes: Double
        package var memoryBytes: Double

        package init(diskBytes: Double, memoryBytes: Double) {
            (self.diskBytes, self.memoryBytes) = (diskBytes, memoryBytes)
        }

        /// What the file format says, for trials that were too short to write a sorted run. A page of 4 KiB has room
        /// for 255 ids, and is 7/8 full. Each of a payment's two records has a byte for its outcome.
        package static let byFormat = Index(diskBytes: 4_096 / 255 * 8 / 7 + filter + 2, memoryBytes: filter)
    }

    /// What a node appends to its log. Each write is padded to whole blocks, so at low rates the log is mostly padding.
    /// docs/reference/plan.md compares this formula with real nodes.
    package struct Log: Sendable {
        /// The headers and the padding of a write that has more than one block.
        package static let perWrite = 3_000.0
        /// A lone payment causes about so many writes: for itself, its authorisation, its credit, and closing marks.
        package static let writesPerPayment = 5.0
        package let perPayment: Double
        /// The writes per second that a node approaches as more and more payments share each write.
        package let mostWrites: Double

        /// - Parameter measuredWrites: the most writes per second in a trial. A node on a full machine makes fewer
        ///   than it would on its own, so this can only raise the estimate.
        package init(perPayment: Double = 240, measuredWrites: Double = 0) {
            self.perPayment = perPayment
            mostWrites = max(650, measuredWrites)
        }

        /// The bytes per second of a node whose shards have this TPS together.
        package func bytes(at rate: Double) -> Double {
            let writes = mostWrites * rate / (rate + mostWrites / Self.writesPerPayment)
            return max(Double(Limits.batchAlignment) * writes, perPayment * rate + Self.perWrite * writes)
        }
    }

    /// The CPU seconds that a payment costs more on a node with a billion payments than on an empty one. Both figures
    /// are from docs/concepts/performance.md#a-national-day. A follower only merges sorted runs, as with ascending
    /// ids. A leader also probes every filter, because ids that a gateway derives from references are random.
    package static let fullFollower = 0.4e-6
    package static let fullLeader = 4.2e-6

    /// The same for people.
    package static let assumption =
        "\(Fixed(fullLeader * 1e6, 1)) µs more a payment for a leader that stores days of them"

    /// Around midnight, this many business days are open. Only their filters are in memory.
    package static let openDays = 2
    /// The part of all payments that are refunds, as in the mix `clearing`.
    package static let refunds = 0.03
    /// The bytes of a key in a filter. A 64th of each block is its head.
    package static let filter = Double(Limits.filterBits) / 8 * 64 / 63
    /// The bytes of a refund row on disk. A page has room for 127.
    package static let refundRow: Double = 4_096 / 127 * 8 / 7 + filter
    /// A merge keeps its inputs until its output is complete. The largest output has so many ids.
    package static let merge = Double((1..<Limits.runLevels).reduce(Limits.runRecords) { n, _ in n * Limits.runFanIn })
    /// The bytes of disk that a node never fills with payments.
    package static let reserve = Double(Limits.diskReserveBytes + Limits.segmentBytes)
}
