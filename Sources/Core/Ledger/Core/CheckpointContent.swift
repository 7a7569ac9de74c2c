import Wire

/// What a checkpoint contains for one group. The parts stay separate and are written one after the other. Joining them
/// would copy many megabytes on the event loop, and would need twice the memory.
public struct CheckpointContent: Sendable {
    /// The encoded state. All replicas have the same bytes.
    public var state: Slab
    /// Parts of the transaction index, at most 1 MiB each. Empty for the directory.
    public var index: [Slab]

    public init(state: Slab, index: [Slab] = []) {
        self.state = state
        self.index = index
    }

    /// The sections of a checkpoint file (docs/reference/log.md). The slabs of one section are written one after the
    /// other.
    public var sections: [[Slab]] { index.isEmpty ? [[state]] : [[state], index] }
}
