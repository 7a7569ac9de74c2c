import SuanpanClearingModel

/// SipHash-1-3 (Aumasson and Bernstein, "SipHash: a fast short-input PRF"): one compression round, three finalisation
/// rounds. It hashes ids, credit batches and states. All words are little endian.
public struct SipHash: Hashable, Sendable {
    public let key0: UInt64
    public let key1: UInt64

    package init(key0: UInt64, key1: UInt64) {
        self.key0 = key0
        self.key1 = key1
    }

    /// The hash for states and credit batches. The key is the cluster's id, which everybody knows.
    package init(cluster: ClusterID) { self.init(key0: cluster.high, key1: cluster.low) }

    /// What a key is for that comes from the secret. Each hash table whose keys clients choose has its own purpose.
    package enum Purpose: UInt64, Sendable {
        /// The transaction index. The log and the checkpoints depend on this number, so it never changes.
        case fingerprints = 1
        /// The sums under daily caps.
        case dailySums = 2
        /// The participants that subscribers listen for.
        case audiences = 3
        /// The payments of which something was refunded.
        case refunds = 4
        /// The senders that share a ceiling.
        case ceilings = 5
        /// The ordinals of reserved payments.
        case reservations = 6
    }

    /// The hash for one purpose. Its key is made from the secret, and reveals nothing about other keys.
    package init(_ purpose: Purpose, of secret: ClusterSecret) {
        let root = SipHash(key0: secret.high, key1: secret.low)
        self.init(key0: root.hash(purpose.rawValue, 0), key1: root.hash(purpose.rawValue, 1))
    }

    /// An odd factor for a small table that multiplies its keys. Keys that were chosen without knowing the factor are
    /// spread like any others (Dietzfelbinger, Hagerup, Katajainen and Penttonen, J. Algorithms 25, 1997).
    package static func factor(_ purpose: Purpose, of secret: ClusterSecret) -> UInt64 {
        SipHash(purpose, of: secret).key0 | 1
    }

    @usableFromInline
    struct State {
        @usableFromInline var v0: UInt64
        @usableFromInline var v1: UInt64
        @usableFromInline var v2: UInt64
        @usableFromInline var v3: UInt64

        @inlinable @inline(__always)
        init(_ key0: UInt64, _ key1: UInt64) {
            v0 = key0 ^ 0x736F_6D65_7073_6575
            v1 = key1 ^ 0x646F_7261_6E64_6F6D
            v2 = key0 ^ 0x6C79_6765_6E65_7261
            v3 = key1 ^ 0x7465_6462_7974_6573
        }

        @inlinable @inline(__always)
        mutating func round() {
            v0 = v0 &+ v1
            v1 = (v1 << 13 | v1 >> 51) ^ v0
            v0 = v0 << 32 | v0 >> 32
            v2 = v2 &+ v3
            v3 = (v3 << 16 | v3 >> 48) ^ v2
            v0 = v0 &+ v3
            v3 = (v3 << 21 | v3 >> 43) ^ v0
            v2 = v2 &+ v1
            v1 = (v1 << 17 | v1 >> 47) ^ v2
            v2 = v2 << 32 | v2 >> 32
        }

        @inlinable @inline(__always)
        mutating func absorb(_ word: UInt64) {
            v3 ^= word
            round()
            v0 ^= word
        }

        @inlinable @inline(__always)
        mutating func finish() -> UInt64 {
            v2 ^= 0xFF
            round()
            round()
            round()
            return v0 ^ v1 ^ v2 ^ v3
        }
    }

    /// Hash of the 16 little-endian bytes of two words.
    @inlinable @inline(__always)
    public func hash(_ a: UInt64, _ b: UInt64) -> UInt64 {
        var state = State(key0, key1)
        state.absorb(a)
        state.absorb(b)
        state.absorb(16 << 56)
        return state.finish()
    }

    package func hash(_ bytes: UnsafeRawBufferPointer) -> UInt64 {
        var state = State(key0, key1)
        let whole = bytes.count & ~7
        var offset = 0
        while offset < whole {
            state.absorb(UInt64(littleEndian: bytes.loadUnaligned(fromByteOffset: offset, as: UInt64.self)))
            offset += 8
        }
        var last = UInt64(truncatingIfNeeded: bytes.count) << 56
        var shift: UInt64 = 0
        while offset < bytes.count {
            last |= UInt64(bytes[offset]) << shift
            shift += 8
            offset += 1
        }
        state.absorb(last)
        return state.finish()
    }

    /// Hash of a slab's bytes. Keeps the slab alive until the hash is complete.
    package func hash(_ slab: Slab) -> UInt64 { withExtendedLifetime(slab) { hash(slab.bytes) } }
}
