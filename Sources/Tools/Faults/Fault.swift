import ClearingModel

/// One fault, as a scenario, a command or a button injects it. The catalogue is in docs/operating/chaos.md.
package enum Fault: Hashable, Sendable {
    /// The processes end at once. They start again when the fault is over.
    case kill(Target)
    /// The processes are paused, and continue when the fault is over. Their connections stay open.
    case pause(Target)
    /// The machines lose power: no connection is closed. Their processes start anew when the fault is over.
    case powerOff(Target)
    /// Nothing passes. Connections stay open.
    case partition(Links)
    /// Everything passes late, or only so many bytes per second.
    case slow(Links, Pace)
    /// Connections break, and break again each time they come back.
    case reset(Links)
    case disk(Target, DiskFault)
    /// The wall clocks are wrong by this time. Positive = ahead.
    case clock(Target, milliseconds: Int64)
    /// The nodes shut down cleanly and start again, one after the other.
    case restart(Target)
    /// The disks are lost. The nodes come back with empty ones, and their shards take them in again.
    case wipe(Target)

    /// Where a link fault has an effect.
    package enum Links: Hashable, Sendable {
        /// All links between these nodes and the others. Clients still reach them.
        case around(Target)
        /// The links between two groups of nodes. `isOneWay`: only what goes from the first to the second.
        case between(Target, Target, isOneWay: Bool)
        /// Every node reaches only its neighbours in the order of their numbers. So all quorums are different.
        case ring
        /// The links between all clients and these nodes.
        case clients(Target)
    }

    /// The delay and bandwidth of a slow link.
    package struct Pace: Hashable, Sendable {
        /// One way.
        package var delayMilliseconds: UInt32
        /// `nil` = as much as comes.
        package var bytesPerSecond: UInt64?
        package init(delayMilliseconds: UInt32 = 0, bytesPerSecond: UInt64? = nil) {
            self.delayMilliseconds = delayMilliseconds
            self.bytesPerSecond = bytesPerSecond
        }
    }

    package enum DiskFault: Hashable, Sendable {
        /// No operation ends until the fault is over.
        case stall
        /// Every sync takes this much longer.
        case slow(milliseconds: UInt32)
        /// No space is left.
        case full
        /// The n-th write, or the n-th sync, of the log from now on fails. The node's process ends then.
        case failWrite(Int)
        case failSync(Int)
    }

    /// The name in scenarios, commands and reports.
    package enum Kind: String, CaseIterable, Codable, Sendable {
        case kill, pause, powerOff, partition, slow, reset, disk, clock, restart, wipe
    }

    package var kind: Kind {
        switch self {
        case .kill: .kill
        case .pause: .pause
        case .powerOff: .powerOff
        case .partition: .partition
        case .slow: .slow
        case .reset: .reset
        case .disk: .disk
        case .clock: .clock
        case .restart: .restart
        case .wipe: .wipe
        }
    }
}
