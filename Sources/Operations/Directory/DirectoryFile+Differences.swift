import SuanpanText
import SuanpanWire

/// What an import does to the records that the directory has.
extension DirectoryFile {
    /// More new rows than this are only counted. Every changed row is shown.
    private static let shownAdditions = 10
    private static let noValue = "(none)"

    /// For each item of the file, the change from what the directory has.
    package func edits(of present: [DirectoryChange]) -> [ConditionalChange] {
        let places: [String: Int] = Dictionary(zip(present.lazy.map(Self.key), 0...)) { $1 }
        return changes.indices.map { position in
            let read: DirectoryChange? = places[Self.key(changes[position])].map { present[$0] }
            return ConditionalChange(from: read, to: item(at: position, replacing: read))
        }
    }

    /// An item of the file. If its row has no status, timeout, cap or field of the profile, it keeps the present value.
    /// Otherwise a file that only changes net debit caps would end every suspension, lift every other cap, and remove
    /// every BIC. A missing floor limit means 0, which is the safe value.
    package func item(at position: Int, replacing present: DirectoryChange?) -> DirectoryChange {
        let named = named[position]
        switch (changes[position], present) {
        case (.participant(var new), .participant(let old)?):
            if !named.contains("status") { new.status = old.status }
            if !named.contains("responseTimeoutMs") { new.responseTimeout = old.responseTimeout }
            return .participant(new)
        case (.permission(var new), .permission(let old)?):
            if !named.contains("status") { new.status = old.status }
            if !named.contains("dailyCap") { new.dailyCap = old.dailyCap }
            if !named.contains("reservedCap") { new.reservedCap = old.reservedCap }
            return .permission(new)
        case (.merchant(var new), .merchant(let old)?):
            if !named.contains("status") { new.status = old.status }
            if !named.contains("country") { new.country = old.country }
            // The Latin form of another name would be wrong.
            if !named.contains("latinName"), new.name == old.name { new.latinName = old.latinName }
            if !named.contains("latinCity"), new.city == old.city { new.latinCity = old.latinCity }
            return .merchant(new)
        case (.profile(var new), .profile(let old)?):
            if !named.contains("name") { new.name = old.name }
            if !named.contains("bic") { new.bic = old.bic }
            if !named.contains("codePrefix") { new.codePrefix = old.codePrefix }
            if !named.contains("repairUrl") { new.repairURL = old.repairURL }
            if !named.contains("memberId") {
                new.clearingSystem = old.clearingSystem
                new.memberID = old.memberID
            }
            return .profile(new)
        default: return changes[position]
        }
    }

    /// Lines for people: what each row changes, who stays in default, and last the numbers of rows.
    ///
    /// - Parameter edits: one for each item of the file, or for its first items.
    package func differences(_ edits: [ConditionalChange]) -> [String] {
        var text = [String]()
        var added = 0
        var changed = 0
        var rows = 0
        for (position, edit) in edits.enumerated() {
            // A profile is a part of its participant's row.
            if case .profile = edit.new { continue }
            rows += 1
            let key = Self.key(edit.new)
            let next = position + 1
            let profile = next < edits.count && lines[next] == lines[position] ? edits[next] : nil
            guard let old = edit.read else {
                added += 1
                guard added <= Self.shownAdditions else { continue }
                let values = (profile.map { Self.fields($0.new) } ?? []).filter { $0.text != Self.noValue }
                let details = values.map { ", \($0.column) \($0.text)" }.joined()
                text.append("\(key): new\(details)")
                continue
            }
            var pairs = edit.changesNothing ? [] : Array(zip(Self.fields(old), Self.fields(edit.new)))
            if let profile {
                let before = profile.read.map(Self.fields) ?? Self.profileColumns.map { ($0, Self.noValue) }
                pairs += zip(before, Self.fields(profile.new))
            }
            let fields = pairs.filter { !$0.text.utf8.elementsEqual($1.text.utf8) }
            text += fields.map { "\(key): \($0.column) \($0.text) → \($1.text)" }
            if !fields.isEmpty { changed += 1 }
            if case .participant(let one) = old, one.isInDefault { text.append("\(key): stays in default") }
        }
        let counts = "\(added.grouped) new, \(changed.grouped) changed, \((rows - added - changed).grouped) unchanged"
        return text + ["\(rows.counted("row")): \(counts)"]
    }

    /// The fields of a record, for people. A permission has no currency, so its columns name their unit.
    private static func fields(_ record: DirectoryChange) -> [(column: String, text: String)] {
        switch record {
        case .participant(let one):
            [
                ("kind", "\(one.kind)"), ("status", "\(one.status)"),
                ("netDebitCap", "\(Money(one.netDebitCap, currency: one.currency))"),
                ("responseTimeoutMs", "\(Int(one.responseTimeout) * 100)"),
            ]
        case .profile(let one): zip(profileColumns, one.texts).map { ($0, $1.isEmpty ? noValue : $1) }
        case .permission(let one): fields(of: DirectoryList([one]))
        case .merchant(let one), .ownMerchant(let one): fields(of: DirectoryList([one]))
        case .calendar, .defaulted, .standIn, .block: []
        }
    }

    private static func fields(of list: DirectoryList) -> [(column: String, text: String)] {
        zip(list.columns, list.rows.joined()).map { ($0, $1) }
    }
}

extension [ConditionalChange] {
    /// The positions of the edits that change something. A new item needs no comparison.
    package var changing: [Int] { indices.filter { self[$0].read == nil || !self[$0].changesNothing } }
}
