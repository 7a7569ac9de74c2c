/// Which settlement window is open, and which one was settled last. The directory decides both. They only go up.
public struct WindowState: Hashable, Sendable {
    /// Accepted payments are booked in this window.
    public var open: WindowID
    /// This window and all windows before it are settled; 0 = none is.
    public var settled: WindowID

    public init(open: WindowID, settled: WindowID) {
        self.open = open
        self.settled = settled
    }

    public static let first = WindowState(open: WindowID(1), settled: .zero)

    /// Whether the numbers fit together: not too many windows wait for their settlement.
    public var isPossible: Bool {
        settled < open && open.rawValue - settled.rawValue <= UInt32(Limits.windowsAfterLoss)
    }

    /// Takes over a state that is newer in one of the two numbers. An older state changes nothing.
    public mutating func raise(to other: WindowState) {
        open = max(open, other.open)
        settled = max(settled, other.settled)
    }
}
