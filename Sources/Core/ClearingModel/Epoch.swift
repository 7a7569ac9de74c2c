/// How often a cluster was recovered from a loss (docs/internals/decisions/0037-loss-epochs.md). It begins with 0.
public struct Epoch: Identifier {
    public let rawValue: UInt16
    @inlinable public init(rawValue: UInt16) { self.rawValue = rawValue }

    /// Up to here every ``EpochNumber`` is below 2⁵³, so JSON and Prometheus keep it exactly.
    public static let last = Epoch(8_191)
}

/// A number whose upper 24 bits are an epoch. So a cluster that has lost numbers never uses one twice.
public protocol EpochNumber: Identifier where RawValue == UInt64 {}

extension EpochNumber {
    /// The number before the first one of an epoch.
    @inlinable public static func start(of epoch: Epoch) -> Self { Self(UInt64(epoch.rawValue) << 40) }
    @inlinable public var epoch: Epoch { Epoch(UInt16(truncatingIfNeeded: rawValue >> 40)) }
    /// The position within the epoch.
    @inlinable public var count: UInt64 { rawValue & (1 << 40 - 1) }
    /// `7` in epoch 0, and `2:7` in epoch 2.
    public var description: String { epoch == .zero ? "\(count)" : "\(epoch):\(count)" }
}
