import SuanpanClearingModel

/// Remembers every BIC, member id and code prefix in a profile that the directory has acknowledged.
struct IdentifiersStay: Invariant {
    static let rule = "a code prefix, or a BIC or member id with its currency, never moves to another participant"
    private(set) var tally = Tally()
    /// With the directory's last committed entry at the first acknowledgement.
    private var owners: [String: (participant: ParticipantID, since: LogIndex)] = [:]

    /// The directory has lost its entries after this one.
    mutating func forget(after index: LogIndex) { owners = owners.filter { $1.since <= index } }

    mutating func acknowledged(_ profile: ParticipantProfile, currency: UInt16, at index: LogIndex) -> String? {
        tally.checks += 1
        for identifier in profile.lastingIdentifiers {
            let key = identifier == profile.codePrefix ? identifier : "\(identifier) \(currency)"
            if owners[key] == nil { owners[key] = (profile.participant, index) }
            if let owner = owners[key]?.participant, owner != profile.participant {
                return "\(identifier) belonged to participant \(owner), and now belongs to \(profile.participant)"
            }
        }
        return nil
    }
}

extension Checker {
    /// The directory has acknowledged a profile.
    func acknowledged(_ profile: ParticipantProfile, currency: UInt16) {
        guard !isOutdated(.directory) else { return }
        let committed = references[ShardID.directory.position].committed
        report(IdentifiersStay.self, identifiersStay.acknowledged(profile, currency: currency, at: committed))
    }
}
