import SuanpanClearingModel
import SuanpanWire

/// The type of a section. The log contains the raw values, so they never change.
package enum SectionType: UInt16, Sendable, CaseIterable {
    case creditBatch = 1
    case creditConfirmation = 2
    case directoryUpdate = 3
    case openDay = 4
    case closeDay = 5
    case reopen = 6
    // The types from 16 on are only in group 0, the directory.
    /// A `DirectoryChangeRequest`, which is applied completely or not at all.
    case directoryChange = 16
    /// The cluster's secret.
    case secret = 17
    case windowOperation = 18
    case clusterMap = 19
    case epochBegins = 20

    package func belongs(to group: EntryGroup) -> Bool { (rawValue >= 16) == (group == .directory) }
}

package enum EntryGroup: Hashable, Sendable {
    case clearing
    /// Group 0. Its entries have no records.
    case directory
}

/// An event that is written to the log: one of the calendar, or the end of the wait after a disaster recovery.
package enum Marker: Hashable, Sendable {
    case openDay(BusinessDay)
    case closeDay(BusinessDay)
    case reopen(ReopenReason)
}

package enum EntrySection: Hashable, Sendable {
    case creditBatch(CreditBatch)
    case creditConfirmation(CreditConfirmation)
    case directoryUpdate(DirectoryUpdate)
    case marker(Marker)
    case directoryChange([DirectoryChange])
    case secret(ClusterSecret)
    case windowOperation(WindowOperation)
    indirect case clusterMap(ClusterMap)
    case epochBegins(EpochBegins)

    /// Reads the body of a section. `key` is the key for the hashes of credit batches.
    package init(type: SectionType, body: UnsafeRawBufferPointer, key: SipHash) throws(WireError) {
        switch type {
        case .creditBatch: self = .creditBatch(try CreditBatch(decoding: body, key: key))
        case .creditConfirmation: self = .creditConfirmation(try CreditConfirmation.decode(body))
        case .directoryUpdate: self = .directoryUpdate(try DirectoryUpdate.decode(body))
        case .openDay, .closeDay, .reopen: self = .marker(try Marker(type: type, body: body))
        case .directoryChange: self = .directoryChange(try DirectoryChangeRequest.decode(body).changes)
        case .secret:
            let secret = try ClusterSecret.decode(body)
            guard secret != .none else { throw .invalid(field: "secret", value: 0) }
            self = .secret(secret)
        case .windowOperation: self = .windowOperation(try WindowOperation.decode(body))
        case .clusterMap: self = .clusterMap(try ClusterMap.decode(body))
        case .epochBegins: self = .epochBegins(try EpochBegins.decode(body))
        }
    }

    /// Checks whether the body of a section is valid. A credit batch is neither copied nor hashed.
    static func check(type: SectionType, body: UnsafeRawBufferPointer) throws(WireError) {
        switch type {
        case .creditBatch: _ = try CreditBatch.check(body)
        case .creditConfirmation: _ = try CreditConfirmation.decode(body)
        default: _ = try EntrySection(type: type, body: body, key: SipHash(key0: 0, key1: 0))
        }
    }
}

extension Marker {
    var type: SectionType {
        switch self {
        case .openDay: .openDay
        case .closeDay: .closeDay
        case .reopen: .reopen
        }
    }

    /// Writes the day or the reason as a number of 64 bits.
    func encode(into writer: inout WireWriter) {
        switch self {
        case .openDay(let day), .closeDay(let day): writer.u64(UInt64(day.rawValue))
        case .reopen(let reason): writer.u64(UInt64(reason.rawValue))
        }
    }

    init(type: SectionType, body: UnsafeRawBufferPointer) throws(WireError) {
        var reader = WireReader(body)
        let value = try reader.u64()
        try reader.expectEnd()
        if type == .reopen {
            guard let reason = ReopenReason(rawValue: UInt8(clamping: value)) else {
                throw .invalid(field: "reason to reopen", value: value)
            }
            self = .reopen(reason)
            return
        }
        guard let number = UInt16(exactly: value) else { throw .invalid(field: "business day", value: value) }
        self = type == .openDay ? .openDay(BusinessDay(number)) : .closeDay(BusinessDay(number))
    }
}

/// Gives access to the header, records, sections and facts in an entry's payload. `read` checks all of them once.
///
/// The view does not own the bytes of the payload. Use the view only as long as these bytes exist.
package struct EntryView {
    package let header: EntryHeader
    package let payload: UnsafeRawBufferPointer

    /// Reads a payload, and checks its structure and the limits for its sizes. Never traps.
    package static func read(_ payload: UnsafeRawBufferPointer, group: EntryGroup) throws(EntryError) -> EntryView {
        let header = try EntryHeader.parse(payload)
        guard header.payloadBytes == payload.count else {
            throw .length(promised: header.payloadBytes, found: payload.count)
        }
        if group == .directory, header.recordCount > 0 { throw .tooManyRecords(header.recordCount) }
        let view = EntryView(header: header, payload: payload)
        guard header.sectionBytes + header.sectionCount + header.factCount > 0 else { return view }
        let error = view.walk { type, body throws(WireError) in
            guard type.belongs(to: group) else { throw .invalid(field: "section type", value: UInt64(type.rawValue)) }
            try EntrySection.check(type: type, body: body)
        }
        if let error { throw error }
        var facts = view.facts
        var next = 0
        for position in 0..<header.factCount {
            let fact = facts.take()
            guard (next..<header.recordCount).contains(Int(fact.record)), fact.isValid(horizon: header.horizon) else {
                throw .fact(position)
            }
            next = Int(fact.record) + 1
        }
        return view
    }

    var facts: FactCursor { FactCursor(UnsafeRawBufferPointer(rebasing: payload.suffix(header.factCount * Fact.size))) }

    /// All sections in their order. `key` is the cluster's key for the hashes of credit batches.
    package func sections(key: SipHash) -> [EntrySection] {
        var sections: [EntrySection] = []
        forEachSection { type, body throws(WireError) in
            sections.append(try EntrySection(type: type, body: body, key: key))
        }
        return sections
    }

    func forEachSection(_ body: (SectionType, UnsafeRawBufferPointer) throws(WireError) -> Void) {
        if header.sectionCount > 0, walk(body) != nil {
            preconditionFailure("sections are checked before they are read")
        }
    }

    /// Calls `body` for each section, and stops at the first error.
    private func walk(_ body: (SectionType, UnsafeRawBufferPointer) throws(WireError) -> Void) -> EntryError? {
        let start = EntryHeader.recordOffset(header.recordCount)
        var reader = WireReader(UnsafeRawBufferPointer(rebasing: payload[start..<start + header.sectionBytes]))
        var found = 0
        while reader.left > 0 {
            var code: UInt16 = 0
            do throws(WireError) {
                code = try reader.u16()
                let reserved = try reader.u16()
                guard reserved == 0 else { throw .invalid(field: "section reserved", value: UInt64(reserved)) }
                let length = try reader.count("section length", atMost: Limits.maximumSectionBytes)
                let bytes = try reader.raw(length)
                guard let type = SectionType(rawValue: code) else { return .sectionType(code) }
                try body(type, bytes)
            } catch {
                return .section(type: code, error)
            }
            found += 1
        }
        return found == header.sectionCount ? nil : .sectionCount(promised: header.sectionCount, found: found)
    }
}
