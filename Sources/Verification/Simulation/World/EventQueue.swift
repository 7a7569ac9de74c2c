/// An event at one moment of simulated time.
enum Event {
    /// A node's event loop ends its iteration.
    case iteration(node: Int, life: Int)
    case tick(node: Int, life: Int)
    /// The first operation of a disk lane ends.
    case disk(node: Int, life: Int, lane: Int)
    /// The first packet on the way to one side of a wire arrives.
    case arrival(wire: Int, side: Int)
    /// A node connects to another node.
    case dial(link: Int)
    case established(link: Int, attempt: Int)
    case clientDial(client: Int, connection: UInt32, attempt: Int)
    case clientTick(client: Int)
    case clientIteration(client: Int)
    case operatorTick
    /// The fault at this index of the plan begins.
    case fault(Int)
    case heal(Int)
    case start(node: Int, life: Int)
    case drained(node: Int, life: Int)
    case interval
}

/// Events in order of time. Events of the same moment stay in the order in which they were added.
///
/// A sorted array is faster than a heap here: there are only a few dozen events, and most new ones are due soon.
struct EventQueue {
    /// In reverse order: the next event is the last element.
    private var events: [(time: UInt64, event: Event)] = []

    /// O(number of events that are due no later).
    mutating func push(_ event: Event, at time: UInt64) {
        events.append((time, event))
        events.withUnsafeMutableBufferPointer { events in
            var place = events.count - 1
            while place > 0, events[place - 1].time <= time {
                events[place] = events[place - 1]
                place -= 1
            }
            events[place] = (time, event)
        }
    }

    /// Removes the next event; `nil` if there is none up to this time.
    mutating func pop(until limit: UInt64) -> (time: UInt64, event: Event)? {
        guard let next = events.last, next.time <= limit else { return nil }
        return events.removeLast()
    }
}
