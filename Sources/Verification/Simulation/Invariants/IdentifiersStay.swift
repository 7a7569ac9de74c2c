import ClearingModel

/// Remembers every BIC and member id in a profile that the directory has acknowledged.
struct IdentifiersStay: Invariant {
    static let rule = "a BIC or a member id, together with a currency, never moves to another participant"
    private(set) var tally = Tally()
    private var owners: [String: ParticipantID] = [:]

    mutating func acknowledged(_ profile: ParticipantProfile, currency: UInt16) -> String? {
        tally.checks += 1
        for identifier in profile.identifiers {
            let owner = owners.updateValue(profile.participant, forKey: "\(identifier) \(currency)")
            if let owner, owner != profile.participant {
                return "\(identifier) belonged to participant \(owner), and now belongs to \(profile.participant)"
            }
        }
        return nil
    }
}

extension Checker {
    /// The directory has acknowledged a profile.
    func acknowledged(_ profile: ParticipantProfile, currency: UInt16) {
        report(IdentifiersStay.self, identifiersStay.acknowledged(profile, currency: currency))
    }
}
