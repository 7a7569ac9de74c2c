import ClearingModel
import Text
import Wire

/// What an import does to the records that the directory has.
extension DirectoryFile {
    /// More new rows than this are only counted. Every changed row is shown.
    private static let shownAdditions = 10

    /// Gives rows without a status or a cap the one that their record has now. Otherwise a file that only changes
    /// limits would end every suspension, and lift every cap.
    public mutating func keepRestrictions(of present: [DirectoryChange]) {
        let known = Self.byKey(present)
        for (position, named) in named.enumerated() {
            switch (changes[position], known[Self.key(changes[position])]) {
            case (.participant(var new), .participant(let old)?):
                if !named.contains("status") { new.status = old.status }
                changes[position] = .participant(new)
            case (.permission(var new), .permission(let old)?):
                if !named.contains("status") { new.status = old.status }
                if !named.contains("dailyCap") { new.dailyCap = old.dailyCap }
                if !named.contains("reservedCap") { new.reservedCap = old.reservedCap }
                changes[position] = .permission(new)
            case (.merchant(var new), .merchant(let old)?):
                if !named.contains("status") { new.status = old.status }
                changes[position] = .merchant(new)
            default: break
            }
        }
    }

    /// Lines for people: what each row changes, who stays in default, and last the numbers of rows.
    public func differences(from present: [DirectoryChange]) -> [String] {
        let known = Self.byKey(present)
        var (lines, added, changed) = ([String](), 0, 0)
        for change in changes {
            let key = Self.key(change)
            guard let old = known[key] else {
                added += 1
                if added <= Self.shownAdditions { lines.append("\(key): new") }
                continue
            }
            let fields = old == change ? [] : zip(Self.fields(old), Self.fields(change)).filter { $0 != $1 }
            lines += fields.map { "\(key): \($0.column) \($0.text) → \($1.text)" }
            if !fields.isEmpty { changed += 1 }
            if case .participant(let one) = old, one.isInDefault { lines.append("\(key): stays in default") }
        }
        let counts =
            "\(added.grouped) new, \(changed.grouped) changed, \((changes.count - added - changed).grouped) unchanged"
        return lines + ["\(changes.count.counted("row")): \(counts)"]
    }

    private static func byKey(_ records: [DirectoryChange]) -> [String: DirectoryChange] {
        Dictionary(records.map { (key($0), $0) }) { $1 }
    }

    /// A record as a file has it.
    private static func fields(_ record: DirectoryChange) -> [(column: String, text: String)] {
        let text =
            switch record {
            case .participant(let one): csv([one])
            case .permission(let one): csv([one])
            case .merchant(let one): csv([one])
            case .calendar, .defaulted: ""
            }
        var errors: [CSVTable.FieldError] = []
        let table = CSVTable(text, errors: &errors)
        return zip(table.header, table.rows.joined()).map { ($0.text, $1.text) }
    }
}
