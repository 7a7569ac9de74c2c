import SuanpanClearingModel
import SuanpanLogStore
import SuanpanWire

/// Identifies one TLS connection of this node. A new connection may use the slot of an old one, but gets another
/// generation.
package struct ConnectionID: Identifier {
    package let rawValue: UInt64
    package init(rawValue: UInt64) { self.rawValue = rawValue }
    init(slot: Int, generation: UInt32) { self.init(rawValue: UInt64(generation) << 32 | UInt64(slot)) }
    var slot: Int { Int(rawValue & 0xFFFF_FFFF) }
}

/// The work that the engine has collected during an iteration of the event loop. The node carries it out after the loop
/// iteration, in the order of these properties.
package struct EngineEffects: Sendable {
    /// In order. The log thread receives write operations in exactly this order.
    package var disk: [DiskOperation] = []
    /// Connections that have output. The node fetches the output with `takeOutput`.
    package var dirty: [ConnectionID] = []
    /// Connections to close after their output is sent.
    package var close: [ConnectionID] = []
    /// Connections to end at once, because the other side does not respond.
    package var abort: [ConnectionID] = []
    package var events: [EngineEvent] = []
    /// Operators' requests that the node serves itself, with `Engine.reply` or `Engine.decline`.
    package var nodeRequests: [(NodeRequest, ReplyAddress)] = []
    /// Revocation lists from other nodes. They count for the TLS connections from now on.
    package var revocations: [RevocationLists] = []
    /// An internal error or an unusable data directory. The process prints this text and ends.
    package var fatal: EngineFailure?

    package init() {}

    package var isEmpty: Bool {
        disk.isEmpty && dirty.isEmpty && close.isEmpty && abort.isEmpty && events.isEmpty && nodeRequests.isEmpty
            && revocations.isEmpty && fatal == nil
    }

    /// Removes all effects and keeps the memory of the large lists.
    mutating func clear() {
        if !disk.isEmpty { disk.removeAll(keepingCapacity: true) }
        if !dirty.isEmpty { dirty.removeAll(keepingCapacity: true) }
        if !close.isEmpty { close = [] }
        if !abort.isEmpty { abort = [] }
        if !events.isEmpty { events = [] }
        if !nodeRequests.isEmpty { nodeRequests = [] }
        if !revocations.isEmpty { revocations = [] }
        fatal = nil
    }
}

/// Why a node cannot continue.
package struct EngineFailure: Error, Sendable {
    /// True if the configuration or the data directory is wrong (exit code 78). False after an internal error (exit
    /// code 1).
    package var isConfiguration: Bool
    /// What is wrong, where, and what to do.
    package var text: String

    package init(isConfiguration: Bool, text: String) {
        self.isConfiguration = isConfiguration
        self.text = text
    }
}
