/// The version of frames, entries, rules, states and files (docs/internals/storage.md#cluster-versions).
public struct ClusterVersion: Identifier {
    public let rawValue: UInt8
    @inlinable public init(rawValue: UInt8) { self.rawValue = rawValue }
    /// Reads a wider field. A value that does not fit is an unknown version too.
    @inlinable public init(field: some BinaryInteger) { rawValue = UInt8(clamping: field) }

    @inlinable public static var first: Self { Self(1) }
    /// Changes the rules for blocks and for cancellations by the sender, and lets nodes hand out revocation lists.
    @inlinable public static var second: Self { Self(2) }
    /// The newest version that this program knows. It reads and replays all versions up to this one.
    @inlinable public static var highest: Self { second }
    /// The oldest version that this program offers on a connection.
    @inlinable public static var lowestSpoken: Self { max(first, Self(highest.rawValue - 1)) }

    @inlinable public var isKnown: Bool { Self.first <= self && self <= Self.highest }

    /// Why this program cannot use something of this version; `nil` = it can.
    public func error(in subject: @autoclosure () -> String) -> VersionError? {
        isKnown ? nil : VersionError(self, of: subject())
    }
}

/// Something is intact, and has a cluster version that this program does not know.
public struct VersionError: Error, Hashable, Sendable, CustomStringConvertible {
    public let version: ClusterVersion
    /// The name of a file, or words such as "the cluster map".
    public let subject: String

    public init(_ version: ClusterVersion, of subject: String) {
        self.version = version
        self.subject = subject
    }

    public var description: String {
        "\(subject) needs cluster version \(version), and this program knows only versions up to "
            + "\(ClusterVersion.highest). Nothing is damaged: use a newer program. Data from a development build "
            + "before 0.1 need the build that wrote them"
    }
}
