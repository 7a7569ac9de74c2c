import SuanpanClearingModel
import SuanpanText

/// Participants, permissions or merchants in the columns of a `DirectoryFile`. The JSON has an object for each row,
/// with the fields that are not empty.
package struct DirectoryList {
    let columns: [String]
    let rows: [[String]]
    /// For each participant. Only the JSON shows it, because no import can change it.
    private var inDefault: [Bool]?

    package init(_ participants: [Participant], profiles: [ParticipantProfile] = []) {
        let profiles: ParticipantNames = ParticipantNames(profiles)
        self.init(DirectoryFile.participantColumns, participants) { one in
            let profile: ParticipantProfile = profiles[one.id] ?? ParticipantProfile(participant: one.id, name: "")
            return [
                "\(one.id)", "\(one.kind)", "\(one.status)", Money.letters(one.currency), "\(one.netDebitCap)",
                "\(Int(one.responseTimeout) * 100)",
            ] + profile.texts
        }
        inDefault = participants.map(\.isInDefault)
    }

    package init(_ permissions: [Permission]) {
        self.init(DirectoryFile.permissionColumns, permissions) { one in
            let kinds: String = one.kinds == .payments ? "payments" : one.kindNames.joined(separator: "+")
            let amounts: [UInt64] = [one.maximumAmount, one.floorLimit, one.dailyCap, one.reservedCap]
            return ["\(one.instructing)", one.debtors.text, kinds] + amounts.map { "\($0)" } + ["\(one.status)"]
        }
    }

    package init(_ merchants: [Merchant]) {
        self.init(DirectoryFile.merchantColumns, merchants) { one in
            // A spreadsheet would round a token that looks like a number.
            [
                "\(one.id)", "\(one.acquirer)", one.account.tokenText, "\(one.category)", one.name, one.city,
                "\(one.status)", one.country, one.latinName, one.latinCity,
            ]
        }
    }

    private init<Row>(_ names: [String], _ records: [Row], fields: (Row) -> [String]) {
        columns = names.map { DirectoryFile.amounts.contains($0) ? DirectoryFile.columns(ofAmount: $0).minorUnits : $0 }
        rows = records.map(fields)
    }

    /// A file that can be imported again.
    package var csv: String {
        var file: CSVWriter = CSVWriter(columns)
        for row in rows { file.append(row) }
        return file.text
    }
}

extension DirectoryList: Encodable {
    private struct Key: CodingKey {
        let stringValue: String
        var intValue: Int? { nil }

        init(stringValue: String) { self.stringValue = stringValue }
        init?(intValue: Int) { nil }
    }

    /// A shop may be called "7", and a member id keeps its leading zeros.
    private static let textColumns: Set<String> = [
        "name", "city", "latinName", "latinCity", "clearingSystem", "memberId", "codePrefix",
    ]

    package func encode(to encoder: any Encoder) throws {
        let keys: [(name: Key, isText: Bool)] = columns.map { (Key(stringValue: $0), Self.textColumns.contains($0)) }
        var list: any UnkeyedEncodingContainer = encoder.unkeyedContainer()
        for (index, row) in rows.enumerated() {
            var object: KeyedEncodingContainer<Key> = list.nestedContainer(keyedBy: Key.self)
            for (key, text) in zip(keys, row) where !text.isEmpty {
                if !key.isText, let number = UInt64(text) {
                    try object.encode(number, forKey: key.name)
                } else {
                    try object.encode(text, forKey: key.name)
                }
            }
            try object.encodeIfPresent(inDefault?[index], forKey: Key(stringValue: "inDefault"))
        }
    }
}
