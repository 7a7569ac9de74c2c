import SuanpanClearingModel

/// A financial institution, as a message names it.
package struct Agent: Hashable, Sendable {
    /// The proprietary clearing system whose member ids are the participants' numbers.
    package static let ownSystem = "SUANPAN"

    fileprivate var bic: String?
    /// A code of ISO, `ownSystem`, or `nil`.
    private var system: String?
    fileprivate var memberID: String?
    private var name: String?
    /// Identifiers that are only passed on in messages: the directory has none of them.
    private var lei, otherID, branch: String?

    /// An institution that is no participant.
    package init(name: String) { self.name = name }

    /// As people type it: `104`, `ICBKCNBJ` or `CNAPS:102100099996`.
    package init(identifier: String) {
        let parts = identifier.uppercased().split(separator: ":", maxSplits: 1).map(String.init)
        if let number = UInt32(identifier), number > 0, String(number) == identifier {
            system = Self.ownSystem
            memberID = identifier
        } else if parts.count == 2 {
            system = parts[0]
            memberID = parts[1]
        } else {
            bic = parts.first
        }
    }

    /// A participant by its BIC and member id. Without either, its number is its member id.
    package init(_ participant: ParticipantID, _ profile: ParticipantProfile?) {
        name = profile?.name
        if let profile, !profile.bic.isEmpty { bic = profile.bic }
        if let profile, !profile.memberID.isEmpty {
            system = profile.clearingSystem
            memberID = profile.memberID
        }
        if bic == nil, memberID == nil {
            system = Self.ownSystem
            memberID = "\(participant)"
        }
    }

    init(_ field: Field) throws {
        let institution = try field.required("FinInstnId")
        bic = try institution.optional("BICFI")?.text(limit: 11)
        name = institution.optionalText("Nm", limit: 140)
        lei = institution.optionalText("LEI")
        otherID = institution.optionalText("Othr", "Id")
        branch = field.optionalText("BrnchId", "Id") ?? field.optionalText("BrnchId", "Nm")
        if let member = try institution.optional("ClrSysMmbId") {
            system = try (member.optional("ClrSysId", "Cd") ?? member.optional("ClrSysId", "Prtry"))?.text()
            memberID = try member.required("MmbId").text()
        }
    }

    /// The identifiers as a tolerant bank might read them, whatever is wrong with the element.
    init(tolerating field: Field) {
        func text(_ path: String...) -> String? {
            let found = path.reduce(field.element["FinInstnId"]) { $0?[$1] }?.text.filter { !$0.isWhitespace }
            return found?.isEmpty == false ? found?.uppercased() : nil
        }
        bic = text("BICFI")
        system = text("ClrSysMmbId", "ClrSysId", "Cd") ?? text("ClrSysMmbId", "ClrSysId", "Prtry")
        memberID = text("ClrSysMmbId", "MmbId")
    }

    /// Its ids and its name, as far as it has them: `ICBKCNBJ CNAPS:102100099996`.
    package var text: String {
        let member = memberID.map { (system.map { "\($0):" } ?? "") + $0 }
        return [bic, member, lei, otherID, name, branch.map { "branch \($0)" }].compactMap { $0 }.joined(separator: " ")
    }

    /// Whatever a sender has written, the element follows the schema.
    func element(_ path: String) -> XMLElement {
        let scheme = XMLElement.text(system?.utf8.count ?? 0 > 5 ? "ClrSysId/Prtry" : "ClrSysId/Cd", system)
        let member = memberID.map { XMLElement("ClrSysMmbId", [scheme, XMLElement("MmbId", $0)]) }
        // In the forms, A is a capital, 9 a digit, and X either.
        func has(_ text: String?, form: String) -> Bool {
            guard let bytes = text?.utf8, bytes.count == form.utf8.count else { return false }
            return zip(bytes, form.utf8).allSatisfy {
                (65...90).contains($0) ? $1 != UInt8(ascii: "9") : (48...57).contains($0) && $1 != UInt8(ascii: "A")
            }
        }
        let isBIC = has(bic, form: "XXXXAAXX") || has(bic, form: "XXXXAAXXXXX")
        let fields: [XMLElement?] = [
            .text("BICFI", isBIC ? bic : nil), member, .text("LEI", has(lei, form: "XXXXXXXXXXXXXXXXXX99") ? lei : nil),
            .text("Nm", name, limit: 140), .text("Othr/Id", otherID ?? (isBIC ? nil : bic)),
        ]
        return XMLElement(path, [XMLElement("FinInstnId", fields), .text("BrnchId/Id", branch)])
    }

    /// The participant that it names by its number.
    fileprivate var number: ParticipantID? {
        system == Self.ownSystem ? memberID.flatMap { UInt32($0) }.map { ParticipantID($0) } : nil
    }

    /// As `ParticipantProfile.identifiers`. A member id without its system begins with the colon. Beside a BIC,
    /// it may be of any system, so it does not count.
    fileprivate var identifiers: [String] {
        let member = bic != nil && system == nil ? nil : memberID.map { "\(system ?? ""):\($0)" }
        return [bic.map { $0.utf8.count == 8 ? $0 + "XXX" : $0 }, member].compactMap { $0 }
    }
}

/// The profiles of the directory, to translate between participants and agents.
package struct AgentDirectory: Sendable {
    private let profiles: [ParticipantID: ParticipantProfile]
    private var owners: [String: Set<ParticipantID>] = [:]
    /// The currencies of participants, as far as they are known. An organisation has one BIC for all its participants.
    package var currencies: [ParticipantID: UInt16] = [:]
    /// The participants that are known to sponsor another one.
    package var sponsors: Set<ParticipantID>

    package init(_ profiles: [ParticipantProfile]) {
        self.profiles = Dictionary(profiles.map { ($0.participant, $0) }) { first, _ in first }
        sponsors = Set(profiles.compactMap(\.participant.sponsor))
        for profile in profiles {
            for identifier in profile.identifiers + (profile.memberID.isEmpty ? [] : [":\(profile.memberID)"]) {
                owners[identifier, default: []].insert(profile.participant)
            }
        }
    }

    package subscript(participant: ParticipantID) -> Agent { Agent(participant, profiles[participant]) }

    /// The participants that share an identifier with another one.
    package var namesakes: Set<ParticipantID> { Set(owners.values.filter { $0.count > 1 }.joined()) }

    /// The participants that fit all known identifiers of the agent. It is empty if they contradict each other.
    ///
    /// - Parameter currency: chooses among several. The ledger checks the currency of the one that is left.
    package func participants(_ agent: Agent, in currency: CurrencyCode? = nil) -> Set<ParticipantID> {
        let named = agent.identifiers.compactMap { owners[$0] } + (agent.number.map { [[$0]] } ?? [])
        let fitting = named.dropFirst().reduce(named.first ?? []) { $0.intersection($1) }.filter { participant in
            // An unknown BIC may be a branch's, but not another institution's.
            guard let stated = agent.bic, let own = profiles[participant]?.bic, !own.isEmpty else { return true }
            return stated.prefix(8) == own.prefix(8)
        }
        guard fitting.count > 1, let currency else { return fitting }
        let known = fitting.filter { currencies[$0] == currency.number }
        return known.isEmpty ? fitting.filter { currencies[$0] == nil } : known
    }

    /// The one participant of this sponsor that the agent names. The BIC of an unknown branch counts for its head
    /// office. `nil` if the agent may be the sponsor itself.
    package func participant(_ agent: Agent, sponsoredBy sponsor: ParticipantID) -> ParticipantID? {
        let fitting = participants(orHeadOffices: agent)
        let sponsored = fitting.filter { $0.sponsor == sponsor }
        return sponsored.count == 1 && !fitting.contains(sponsor) ? sponsored.first : nil
    }

    /// Whether the agent may be a participant of this sponsor, under a name, an LEI or a BIC that the directory lacks.
    package func mayBeSponsored(_ agent: Agent, by sponsor: ParticipantID) -> Bool {
        sponsors.contains(sponsor) && !participants(orHeadOffices: agent).contains(sponsor)
    }

    private func participants(orHeadOffices agent: Agent) -> Set<ParticipantID> {
        let fitting = participants(agent)
        guard let bic = agent.bic, fitting.isEmpty, owners[bic] == nil else { return fitting }
        var headOffice = agent
        headOffice.bic = String(bic.prefix(8))
        return participants(headOffice)
    }

    /// Whether one of the agent's identifiers names another participant, and not this one too. The BIC of an unknown
    /// branch counts for its head office, and the number of a sponsored participant counts in any clearing system.
    package func isOtherParticipant(_ agent: Agent, than participant: ParticipantID) -> Bool {
        if let number = agent.memberID.flatMap({ UInt32($0) }), ParticipantID(number).sponsor == participant {
            return true
        }
        let fitting = participants(agent)
        guard fitting.isEmpty else { return !fitting.contains(participant) }
        let identifiers = agent.identifiers + (agent.bic.map { [$0.prefix(8) + "XXX"] } ?? [])
        return agent.number ?? participant != participant
            || identifiers.contains { owners[$0]?.contains(participant) == false }
    }
}
