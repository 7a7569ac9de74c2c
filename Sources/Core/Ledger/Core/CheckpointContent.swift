import SuanpanClearingModel
import SuanpanWire

/// What a checkpoint contains for one group. The parts stay separate and are written one after the other. Joining them
/// would copy many megabytes on the event loop, and would need twice the memory.
package struct CheckpointContent: Sendable {
    /// The encoded state. All replicas have the same bytes.
    package var state: Slab
    /// The memtables, which differ between replicas. Empty for the directory.
    package var index: [Slab]
    /// The version of the last applied entry.
    package var version: ClusterVersion

    package init(state: Slab, index: [Slab] = [], version: ClusterVersion = .first) {
        self.state = state
        self.index = index
        self.version = version
    }

    /// The sections of a checkpoint file (docs/reference/log.md). The slabs of one section are written one after the
    /// other.
    package var sections: [[Slab]] { index.isEmpty ? [[state]] : [[state], index] }
}
