import SuanpanClearingModel
import SuanpanWire

/// The first 64 bytes of every data entry's payload. They contain what the shard adds to the submitted records.
///
/// Integers are little endian; docs/reference/entries.md has the table. After the header come `recordCount` records of
/// 128 bytes each. Then come `sectionCount` sections, which have `sectionBytes` bytes together, and `factCount` facts.
package struct EntryHeader: Hashable, Sendable {
    package static let size = 64
    /// This flag is set if the entry closes the open credit batches after its records.
    package static let flushFlag: UInt32 = 1

    /// The rules that apply the entry, and the encoding of the state after it, follow from this version alone. It is at
    /// least that of the entry before.
    package var version: ClusterVersion
    package var recordCount: Int
    /// The time that the leader gave the entry. It is later than the time of every earlier entry of the shard.
    package var ledgerTime: WallTime
    /// Ordinal of the first record. If the entry has no records: the ordinal that the next record will get.
    package var firstOrdinal: Ordinal
    package var sectionBytes: Int
    package var sectionCount: Int
    package var flags: UInt32
    /// The records are booked in the open window. Both numbers are at least those of the entry before.
    package var windows: WindowState
    /// By how many microseconds ledger time has moved further than elapsed time since the entry before. Negative if
    /// the clock went back. All running timeouts move by as much, so that they keep their length.
    package var timeShift: Int64
    /// Apply treats the final slots and refund rows below this ordinal as absent, unless a fact names them. It is the
    /// start of a memtable, never falls, and is not above `firstOrdinal`.
    package var horizon: Ordinal
    package var factCount: Int

    package init(
        recordCount: Int, ledgerTime: WallTime, firstOrdinal: Ordinal, sectionBytes: Int, sectionCount: Int,
        flags: UInt32, windows: WindowState, timeShift: Int64 = 0, horizon: Ordinal = .zero, factCount: Int = 0,
        version: ClusterVersion = .first
    ) {
        self.version = version
        self.recordCount = recordCount
        self.ledgerTime = ledgerTime
        self.firstOrdinal = firstOrdinal
        self.sectionBytes = sectionBytes
        self.sectionCount = sectionCount
        self.flags = flags
        self.windows = windows
        self.timeShift = timeShift
        self.horizon = horizon
        self.factCount = factCount
    }

    package var isFlush: Bool { flags & Self.flushFlag != 0 }

    /// Size of the whole payload in bytes, according to this header.
    package var payloadBytes: Int { Self.size + recordCount * Instruction.size + sectionBytes + factCount * Fact.size }

    /// Position of the record `slot` in the payload, in bytes.
    package static func recordOffset(_ slot: Int) -> Int { size + slot * Instruction.size }
}

package enum EntryError: Error, Hashable, Sendable, CustomStringConvertible {
    case truncated(wanted: Int, found: Int)
    case otherVersion(ClusterVersion)
    case recordSize(UInt16)
    case tooManyRecords(Int)
    case sectionsTooLong(Int)
    case unknownFlags(UInt32)
    case windows(WindowState)
    case horizon(UInt64)
    /// The fact at this position has a wrong format, or names no further record.
    case fact(Int)
    case ordinalTooLarge(UInt64)
    case length(promised: Int, found: Int)
    case sectionType(UInt16)
    case sectionCount(promised: Int, found: Int)
    /// The body of a section has a wrong format, or this kind of group does not allow the section.
    case section(type: UInt16, WireError)

    package var description: String {
        switch self {
        case .truncated(let wanted, let found): "entry of \(found) bytes ends before byte \(wanted)"
        case .otherVersion(let version): "\(VersionError(version, of: "the entry"))"
        case .recordSize(let size): "records of \(size) bytes; this version reads \(Instruction.size)"
        case .tooManyRecords(let count): "\(count) records; an entry has at most \(Limits.maximumRecords)"
        case .sectionsTooLong(let bytes): "\(bytes) section bytes; the limit is \(Limits.maximumSectionBytes)"
        case .unknownFlags(let flags): "unknown entry flags \(flags)"
        case .windows(let windows): "window \(windows.open) is open while window \(windows.settled) was settled last"
        case .horizon(let horizon): "the horizon \(horizon) is above the first ordinal"
        case .fact(let position): "fact \(position) is malformed, or names no further record"
        case .ordinalTooLarge(let ordinal): "ordinal \(ordinal) does not fit in \(Ordinal.bits) bits"
        case .length(let promised, let found): "the header promises \(promised) bytes, the entry has \(found)"
        case .sectionType(let type): "section type \(type) is not allowed here"
        case .sectionCount(let promised, let found): "the header promises \(promised) sections, \(found) were found"
        case .section(let type, let error): "section of type \(type): \(error)"
        }
    }
}

extension EntryHeader {
    /// Reads and checks a header from the first 64 bytes of a payload. The rest of the payload may be missing.
    ///
    /// Never traps, whatever the bytes are.
    package static func parse(_ payload: UnsafeRawBufferPointer) throws(EntryError) -> EntryHeader {
        guard payload.count >= size else { throw .truncated(wanted: size, found: payload.count) }
        func load<T: FixedWidthInteger & BitwiseCopyable>(_ offset: Int, _: T.Type) -> T {
            T(littleEndian: payload.loadUnaligned(fromByteOffset: offset, as: T.self))
        }
        let version = ClusterVersion(field: load(0, UInt16.self))
        guard version.isKnown else { throw .otherVersion(version) }
        let recordSize = load(2, UInt16.self)
        guard recordSize == Instruction.size else { throw .recordSize(recordSize) }
        let recordCount = Int(load(4, UInt32.self))
        guard recordCount <= Limits.maximumRecords else { throw .tooManyRecords(recordCount) }
        let firstOrdinal = load(16, UInt64.self)
        guard firstOrdinal <= Ordinal.count - UInt64(recordCount) else { throw .ordinalTooLarge(firstOrdinal) }
        let sectionBytes = Int(load(24, UInt32.self))
        guard sectionBytes <= Limits.maximumSectionBytes else { throw .sectionsTooLong(sectionBytes) }
        let flags = load(28, UInt32.self)
        guard flags & ~flushFlag == 0 else { throw .unknownFlags(flags) }
        let windows = WindowState(open: WindowID(load(36, UInt32.self)), settled: WindowID(load(40, UInt32.self)))
        guard windows.isPossible else { throw .windows(windows) }
        let factCount = Int(load(44, UInt32.self))
        let horizon = load(56, UInt64.self)
        guard factCount <= recordCount else { throw .fact(recordCount) }
        guard horizon <= firstOrdinal else { throw .horizon(horizon) }
        return EntryHeader(
            recordCount: recordCount, ledgerTime: WallTime(load(8, UInt64.self)), firstOrdinal: Ordinal(firstOrdinal),
            sectionBytes: sectionBytes, sectionCount: Int(load(32, UInt32.self)), flags: flags,
            windows: windows, timeShift: load(48, Int64.self), horizon: Ordinal(horizon), factCount: factCount,
            version: version)
    }

    /// The header of a payload; `nil` if the payload does not start with a valid header.
    package static func peek(_ payload: UnsafeRawBufferPointer) -> EntryHeader? { try? parse(payload) }

    package func encode(into writer: inout some ByteSink & ~Copyable) {
        writer.u16(UInt16(version.rawValue))
        writer.u16(UInt16(Instruction.size))
        writer.u32(UInt32(recordCount))
        writer.id(ledgerTime)
        writer.id(firstOrdinal)
        writer.u32(UInt32(sectionBytes))
        writer.u32(flags)
        writer.u32(UInt32(sectionCount))
        writer.id(windows.open)
        writer.id(windows.settled)
        writer.u32(UInt32(factCount))
        writer.u64(UInt64(bitPattern: timeShift))
        writer.id(horizon)
    }
}
