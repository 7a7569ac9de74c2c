/// A participant's name, and its identifiers in other systems. Only the directory has profiles: the shards decide
/// payments without them.
///
/// A BIC or a member id, together with a currency, belongs to one participant for ever, even after its profile has
/// dropped it. So a message that names a BIC pays the same participant whenever it is retried. Names are not unique.
public struct ParticipantProfile: Hashable, Sendable {
    public var participant: ParticipantID
    /// 1 to 140 Unicode scalars in any script, as ISO 20022's `Max140Text`.
    public var name: String
    /// The business identifier code of ISO 9362, with 8 or 11 characters; empty = none.
    public var bic: String
    /// The system that issued `memberID`, as in ISO 20022's `ExternalClearingSystemIdentification1Code`: `CNAPS`,
    /// `USABA`. Empty if `memberID` is empty.
    public var clearingSystem: String
    /// Up to 35 capital letters and digits. It is text, so leading zeros stay. Empty = none.
    public var memberID: String
    /// The first two digits of the codes that the payers of its wallets show, 10 to 99; empty = it has no wallets.
    /// A prefix belongs to one participant for ever, whatever the currency.
    public var codePrefix: String
    /// The HTTPS address at which this bank's customers repair an account after a rejection; empty = none.
    public var repairURL: String

    public init(
        participant: ParticipantID, name: String, bic: String = "", clearingSystem: String = "", memberID: String = "",
        codePrefix: String = "", repairURL: String = ""
    ) {
        self.participant = participant
        self.name = name
        self.bic = bic
        self.clearingSystem = clearingSystem
        self.memberID = memberID
        self.codePrefix = codePrefix
        self.repairURL = repairURL
    }

    /// What is wrong with the fields; `nil` if the profile is valid.
    public var error: ProfileError? {
        // A line separator or a bidirectional override could make one name look like another.
        let isMisleading = name.unicodeScalars.contains {
            (0x2028...0x202E).contains($0.value) || (0x2066...0x2069).contains($0.value)
        }
        guard Merchant.isReadable(name, atMost: .max), name.unicodeScalars.count <= Limits.profileName, !isMisleading
        else { return .name }
        if !bic.isEmpty {
            let hasCountry = bic.utf8.dropFirst(4).prefix(2).allSatisfy { $0 >= UInt8(ascii: "A") }
            guard Self.isCode(bic, 8...8) || Self.isCode(bic, 11...11), hasCountry else { return .bic }
        }
        guard codePrefix.isEmpty || Self.codePrefixes.contains(codePrefix) else { return .codePrefix }
        if !repairURL.isEmpty {
            // With an @ or a backslash, a browser would open another host than people read.
            let isPlain = repairURL.utf8.allSatisfy { (0x21...0x7E).contains($0) && !#""<>@\"#.utf8.contains($0) }
            guard isPlain, repairURL.hasPrefix("https://"), (9...Limits.repairURL).contains(repairURL.utf8.count)
            else { return .repairURL }
        }
        if clearingSystem.isEmpty && memberID.isEmpty { return nil }
        guard Self.isCode(clearingSystem, 1...5) else { return .clearingSystem }
        return Self.isCode(memberID, 1...35) ? nil : .memberID
    }

    /// BIC and member id in the form in which they are compared: `ICBKCNBJXXX`, `CNAPS:102100099996`. A BIC of 8
    /// characters is the same as the one with the branch code `XXX`.
    public var identifiers: [String] {
        (bic.isEmpty ? [] : [bic.utf8.count == 8 ? bic + "XXX" : bic])
            + (memberID.isEmpty ? [] : ["\(clearingSystem):\(memberID)"])
    }

    package static let codePrefixes = (10...99).map { "\($0)" }

    /// What never moves to another participant: the identifiers, and the code prefix.
    package var lastingIdentifiers: [String] { identifiers + (codePrefix.isEmpty ? [] : [codePrefix]) }

    private static func isCode(_ text: String, _ length: ClosedRange<Int>) -> Bool {
        let letters = UInt8(ascii: "A")...UInt8(ascii: "Z")
        let digits = UInt8(ascii: "0")...UInt8(ascii: "9")
        return length.contains(text.utf8.count) && text.utf8.allSatisfy { letters.contains($0) || digits.contains($0) }
    }
}

/// The field of a `ParticipantProfile` that is invalid.
public enum ProfileError: Error, Sendable, CaseIterable {
    case name, bic, clearingSystem, memberID, codePrefix, repairURL

    /// What the field must be, as a text for people.
    public var message: String {
        switch self {
        case .name: "a name has 1 to \(Limits.profileName) characters in UTF-8, and no control characters"
        case .bic: "a BIC has 8 or 11 capital letters and digits, with a country code as the 5th and 6th: ICBKCNBJ"
        case .clearingSystem: "a member id needs its clearing system, of up to 5 capital letters and digits: CNAPS"
        case .memberID: "a clearing system needs a member id, of up to 35 capital letters and digits: 102100099996"
        case .codePrefix: "a code prefix has two digits, from 10 to 99"
        case .repairURL:
            "a repair address begins with https://, and has up to \(Limits.repairURL) ASCII characters, without "
                + "spaces, double quotes, <, >, @ and backslashes"
        }
    }
}
