import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanText

/// Profiles of participants. It finds the participant that somebody has named, and shows names beside ids.
package struct ParticipantNames: Sendable {
    private let profiles: [ParticipantID: ParticipantProfile]

    package init(_ profiles: [ParticipantProfile] = []) {
        self.profiles = Dictionary(profiles.map { ($0.participant, $0) }) { $1 }
    }

    package subscript(id: ParticipantID) -> ParticipantProfile? { profiles[id] }

    /// The name for a column next to the ids: `-` if the name is unknown.
    package func name(_ id: ParticipantID) -> String { profiles[id]?.name ?? "-" }

    /// The participant for a sentence: `17 (Corner Bank)`, or `17` if the name is unknown.
    package func label(_ id: ParticipantID) -> String { "\(id)" + (profiles[id].map { " (\($0.name))" } ?? "") }

    /// The id, if the text is a plain number. Such a text is never a name, so it needs no directory.
    package static func id(in text: String, flag: String) throws(Failure) -> ParticipantID? {
        guard text.allSatisfy({ $0.isASCII && $0.isNumber }) else { return nil }
        // A member id without its clearing system must not pass for the id of another participant.
        guard let number = UInt32(text), "\(number)" == text else {
            throw Failure.usage(
                "\(flag) '\(text)' is not a participant's id: write a member id with its clearing system, as in "
                    + "CNAPS:102100099996")
        }
        guard number > 0 else { throw Failure.usage("\(flag) 0: participants are numbered from 1") }
        return ParticipantID(number)
    }

    /// The one participant that has this name, BIC or `SYSTEM:member id`, in any case. It never guesses, because the
    /// result decides who is paid.
    package func participant(_ text: String, flag: String) throws(Failure) -> ParticipantID {
        let lower = text.lowercased()
        let upper = text.uppercased()
        // A BIC of 8 characters has the branch code XXX. A member id has a colon.
        let identifier = upper.count == 8 && !upper.contains(":") ? upper + "XXX" : upper
        let all = profiles.values.sorted { $0.participant < $1.participant }
        // A name must not catch a BIC or member id that its owner has dropped.
        let mayBeName = !Self.isIdentifier(text)
        let matches = all.filter { one in
            one.identifiers.contains(identifier)
                || mayBeName && one.name.lowercased() == lower && !Self.isIdentifier(one.name)
        }
        guard matches.count < 2 else {
            throw Failure.usage("\(flag) '\(text)' is ambiguous: give the id of \(candidates(matches))")
        }
        if let match = matches.first { return match.participant }
        var similar = all.filter { $0.name.lowercased().contains(lower) }
        if similar.isEmpty, let closest = Spelling(lower).closest(of: all, name: { $0.name.lowercased() }) {
            similar = [closest]
        }
        let advice =
            similar.isEmpty
            ? "'suanpan participants list --profiles' shows all" : "did you mean \(candidates(similar))?"
        throw Failure.usage("\(flag) '\(text)': no participant has this name, BIC or member id: \(advice)")
    }

    /// Whether the text has the form of a BIC or of `SYSTEM:member id`, in capitals.
    private static func isIdentifier(_ text: String) -> Bool {
        let parts = text.split(separator: ":", omittingEmptySubsequences: false).map(String.init)
        var probe = ParticipantProfile(participant: .none, name: "-")
        if parts.count == 2 { (probe.clearingSystem, probe.memberID) = (parts[0], parts[1]) } else { probe.bic = text }
        return probe.error == nil
    }

    private func candidates(_ profiles: [ParticipantProfile]) -> String {
        let shown = profiles.prefix(5).map { label($0.participant) }
        let rest = profiles.count - shown.count
        return (shown + (rest > 0 ? ["\(rest.grouped) more"] : [])).joined(separator: " or ")
    }
}

extension ParticipantProfile {
    /// `CNAPS:102100099996`; empty if there is no member id.
    package var qualifiedMemberID: String { memberID.isEmpty ? "" : "\(clearingSystem):\(memberID)" }

    /// Why a profile that somebody has typed is wrong. Beyond the directory's rules, it finds member ids that a
    /// spreadsheet has damaged.
    package var inputError: String? {
        if let reason = Self.inputError(inName: name) { return reason }
        if !name.isEmpty, name.allSatisfy({ $0.isASCII && $0.isNumber }) {
            return "'\(name)' would be read as an id: add a word"
        }
        let digits = memberID.utf8.map { Int($0) - 48 }
        let isNumber = digits.allSatisfy { (0...9).contains($0) }
        let advice = "a spreadsheet keeps it only in a column of text"
        if clearingSystem == "CNAPS", !memberID.isEmpty, !isNumber || digits.count != 12 {
            return "'\(memberID)' is not a CNAPS code of 12 digits: \(advice)"
        }
        if clearingSystem == "USABA", !memberID.isEmpty {
            guard isNumber, digits.count == 9 else {
                return "'\(memberID)' is not an ABA routing number of 9 digits, with any leading zero: \(advice)"
            }
            let sum = zip(digits, [3, 7, 1, 3, 7, 1, 3, 7, 1]).reduce(0) { $0 + $1.0 * $1.1 }
            if sum % 10 != 0 { return "ABA routing number '\(memberID)' has a wrong check digit: check each digit" }
        }
        return error?.message
    }

    /// Why a name could pass for another name, or is damaged; `nil` if it cannot.
    static func inputError(inName name: String) -> String? {
        guard let first = name.first, let last = name.last else { return nil }
        // Persian and Indic scripts need the joiners U+200C and U+200D.
        let invisible: [UInt32] = [0xAD, 0x200B, 0x200E, 0x200F, 0x2060, 0xFEFF]
        if first.isWhitespace || last.isWhitespace
            || name.unicodeScalars.contains(where: { invisible.contains($0.value) })
        {
            return "'\(name)' has an invisible character, or a space at an end: remove it"
        }
        if name.unicodeScalars.contains("\u{FFFD}") { return "'\(name)' has lost a character: type it again" }
        return nil
    }
}
