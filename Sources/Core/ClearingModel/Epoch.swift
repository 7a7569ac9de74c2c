/// How often a cluster was recovered from a loss (docs/internals/recovery.md#epochs). It begins with 0.
public struct Epoch: Identifier {
    public let rawValue: UInt16
    @inlinable public init(rawValue: UInt16) { self.rawValue = rawValue }

    /// Up to here every ``EpochNumber`` is below 2⁵³, so JSON and Prometheus keep it exactly.
    public static let last = Epoch(8_191)
}

/// The name of an epoch. Two recoveries from one state begin epochs with the same number, but never with the same id
/// (docs/internals/recovery.md#epochs).
public struct EpochID: Hashable, Comparable, Codable, Sendable, CustomStringConvertible {
    public var number: Epoch
    /// The random number that the recovery has drawn. It is 0 in epoch 0, and where only the number is known.
    public var random: UInt64

    /// The epoch in which every cluster begins.
    public static let initial = EpochID(.zero, random: 0)

    public init(_ number: Epoch, random: UInt64) {
        self.number = number
        self.random = random
    }

    /// Reads the form of `description`.
    public init?(_ text: some StringProtocol) {
        let parts = text.split(separator: "_", maxSplits: 1, omittingEmptySubsequences: false)
        guard let number = UInt16(parts[0]), let random = parts.count == 1 ? 0 : UInt64(parts[1], radix: 36),
            number > 0 || random == 0
        else { return nil }
        self.init(Epoch(number), random: random)
    }

    /// The number, and the random number in base 36, as in `2_1y2p0ij32e8e7`.
    public var description: String { random == 0 ? "\(number)" : "\(number)_\(String(random, radix: 36))" }

    public static func < (a: Self, b: Self) -> Bool { (a.number, a.random) < (b.number, b.random) }
}

/// An epoch and its ancestors.
public struct Lineage: Hashable, Codable, Sendable {
    /// The epochs after epoch 0. Each one is the parent of the next.
    public var epochs: [EpochID]

    public init(_ epochs: [EpochID] = []) { self.epochs = epochs }

    public var newest: EpochID { epochs.last ?? .initial }

    /// Whether this is the other epoch, or a descendant of it.
    public func continues(_ other: Lineage) -> Bool { epochs.starts(with: other.epochs) }

    /// Whether neither continues the other. Then they are two histories, which must never mix.
    public func isSibling(of other: Lineage) -> Bool { !continues(other) && !other.continues(self) }
}

/// What a workspace remembers of the recoveries that were run from it.
public struct RecoveryRecord: Hashable, Codable, Sendable {
    /// The epoch of the last recovery.
    public private(set) var lineage = Lineage()
    /// The epochs that were not recorded in a backup, because the recovery had none, or could not write to it.
    public private(set) var unsaved: [EpochID] = []

    public init() {}

    /// Call it before any node hears of the epoch.
    public mutating func begin(_ new: Lineage, isInBackup: Bool) {
        lineage = new
        if !isInBackup { unsaved.append(new.newest) }
    }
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
