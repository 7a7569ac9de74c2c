import SuanpanClearingModel
import SuanpanWire

/// A profile, with every BIC, member id and code prefix that its participant has ever had, oldest first.
struct ProfileRow: WireStruct {
    var profile: ParticipantProfile
    var identifiers: [String]

    /// The row that a profile leaves: it keeps the identifiers of the row before.
    init(_ profile: ParticipantProfile, after before: ProfileRow?) {
        let known = before?.identifiers ?? []
        self.profile = profile
        identifiers = known + profile.lastingIdentifiers.filter { !known.contains($0) }
    }

    static let blank = ProfileRow(.blank, after: nil)

    mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&profile)
        try coder.list(&identifiers, "identifiers", atMost: Limits.profileIdentifiers)
    }
}

/// An identifier names one participant in each currency, because an organisation is one participant for each.
struct IdentifierKey: Hashable {
    var identifier: String
    var currency: UInt16

    init(identifier: String, currency: UInt16) {
        self.identifier = identifier
        // Only a code prefix is so short, and a payer's code names no currency.
        self.currency = identifier.utf8.count == 2 ? 0 : currency
    }
}

/// All profiles, ascending by participant. Only the directory has this table.
struct ProfileTable {
    private(set) var rows: [ProfileRow] = []
    private(set) var owners: [IdentifierKey: ParticipantID] = [:]

    subscript(id: ParticipantID) -> ProfileRow? {
        rows[rows.partitionPoint { $0.profile.participant < id }...].first.flatMap {
            $0.profile.participant == id ? $0 : nil
        }
    }

    /// The profiles that have a code prefix, ascending by prefix.
    var wallets: [ParticipantProfile] {
        ParticipantProfile.codePrefixes.compactMap { prefix in
            let profile = owners[IdentifierKey(identifier: prefix, currency: 0)].flatMap { self[$0]?.profile }
            return profile?.codePrefix == prefix ? profile : nil
        }
    }

    /// Adds the row, or replaces the row of the same participant.
    mutating func store(_ row: ProfileRow, currency: UInt16) {
        let id = row.profile.participant
        let index = rows.partitionPoint { $0.profile.participant < id }
        if self[id] == nil { rows.insert(row, at: index) } else { rows[index] = row }
        for identifier in row.identifiers { owners[IdentifierKey(identifier: identifier, currency: currency)] = id }
    }
}

extension DirectoryLedger {

    /// One page of profiles. The cursor is the last participant of the page before.
    func listProfiles(_ request: DirectoryListRequest) -> DirectoryListReply {
        let rest = profiles.rows[
            profiles.rows.partitionPoint { UInt64($0.profile.participant.rawValue) <= request.cursor }...]
        let page = rest.prefix(min(request.maximumItems, DirectoryListRequest.maximumProfiles))
        let next = page.count < rest.count ? page.last?.profile.participant : nil
        return DirectoryListReply(
            version: version, next: UInt64(next?.rawValue ?? 0), items: page.map { .profile($0.profile) })
    }

    func encodeProfiles(into writer: inout WireWriter) {
        writer.u32(UInt32(profiles.rows.count))
        for row in profiles.rows { row.encode(into: &writer) }
    }

    func restoreProfiles(_ reader: inout WireReader) throws(WireError) {
        for _ in 0..<(try reader.count("profiles", atMost: Limits.maximumParticipants)) {
            let row = try ProfileRow(decoding: &reader)
            let id = row.profile.participant
            guard let owner = participant(id), id > profiles.rows.last?.profile.participant ?? .none else {
                throw .invalid(field: "participant of a profile", value: UInt64(id.rawValue))
            }
            profiles.store(row, currency: owner.record.currency)
        }
    }
}
