import SuanpanGatewayModel
import SuanpanGatewayStore
import Synchronization

/// The messages that were in the store some seconds ago. A payment's request, response and events all need its message.
///
/// It saves only the reading and the parsing. Each retry writes its message again, and each reader is checked, and
/// compares the message with its record.
final class RecentMessages: Sendable {
    private struct Entry {
        let message: SharedMessage
        let expiry = ContinuousClock.now + .seconds(10)
    }

    /// When the new generation is full, it replaces the old one.
    private struct Generations {
        var new: [MessageKey: Entry] = [:]
        var old: [MessageKey: Entry] = [:]
        var newBytes = 0
    }

    private static let bytesOfGeneration = 8 << 20
    private let state = Mutex(Generations())

    subscript(key: MessageKey) -> SharedMessage? {
        guard let entry = state.withLock({ $0.new[key] ?? $0.old[key] }), .now < entry.expiry else { return nil }
        return entry.message
    }

    /// - Parameter bytes: the length of the stored message.
    func add(_ message: SharedMessage, as key: MessageKey, bytes: Int) {
        let entry = Entry(message: message)
        // The old generation is freed outside the lock.
        _ = state.withLock { state -> Generations? in
            state.new[key] = entry
            state.newBytes += bytes + MemoryLayout<Message>.size
            guard state.newBytes >= Self.bytesOfGeneration else { return nil }
            return exchange(&state, with: Generations(new: .init(minimumCapacity: state.new.count), old: state.new))
        }
    }
}
