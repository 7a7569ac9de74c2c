import ClearingModel
import Wire

/// Participants, permissions or merchants as CSV. `participants import` reads this form, and `participants list --csv`
/// writes it.
///
/// The first line names the columns, in any order. A file contains only one of the three:
///
/// ```
/// id,kind,status,currency,limit,answerMs
/// instructing,debtors,kinds,maximumAmount,floorLimit,dailyCap,reservedCap,status
/// merchant,acquirer,account,category,name,city,status
/// ```
/// Money is in minor units. The columns `status`, `answerMs`, `floorLimit` and both caps are optional. `debtors` is a
/// participant, or `every` and a kind, such as `every bank`. `kinds` is `payments`, or names joined by `+`. Without
/// `floorLimit`, every payment must ask the debtor's bank.
public struct DirectoryFile: Sendable {
    public var changes: [DirectoryChange]
    /// For each change, its line in the file.
    public var lines: [Int]
    /// For each change, the columns in which its row has a value.
    var named: [Set<String>] = []

    static let participantColumns = ["id", "kind", "status", "currency", "limit", "answerMs"]
    static let permissionColumns = [
        "instructing", "debtors", "kinds", "maximumAmount", "floorLimit", "dailyCap", "reservedCap", "status",
    ]
    static let merchantColumns = ["merchant", "acquirer", "account", "category", "name", "city", "status"]

    /// What a file contains. The names of its columns say it.
    private enum Content {
        case participants, permissions, merchants

        init(columns: [String]) {
            if columns.contains("instructing") {
                self = .permissions
            } else {
                self = columns.contains("merchant") ? .merchants : .participants
            }
        }

        var columns: (known: [String], required: [String]) {
            switch self {
            case .participants: (DirectoryFile.participantColumns, ["id", "kind", "currency", "limit"])
            case .permissions:
                (DirectoryFile.permissionColumns, ["instructing", "debtors", "kinds", "maximumAmount"])
            case .merchants:
                (DirectoryFile.merchantColumns, ["merchant", "acquirer", "account", "category", "name", "city"])
            }
        }

        func change(_ reader: inout RowReader) -> DirectoryChange? {
            switch self {
            case .participants: reader.participant().map { .participant($0) }
            case .permissions: reader.permission().map { .permission($0) }
            case .merchants: reader.merchant().map { .merchant($0) }
            }
        }
    }

    /// All errors in a file. If there is one, nothing from the file is imported.
    public struct ImportError: Error, Sendable, CustomStringConvertible {
        public var file: String
        public var errors: [CSVTable.FieldError]

        public init(file: String, errors: [CSVTable.FieldError]) {
            self.file = file
            self.errors = errors
        }

        public var description: String {
            let shown = errors.prefix(20).map { "\(file): \($0)" }
            let rest = errors.count > shown.count ? ["… and \(errors.count - shown.count) more"] : []
            return (shown + rest + ["nothing was imported: mend these lines and import the file again"])
                .joined(separator: "\n")
        }
    }

    public init(path: String) throws {
        let text = try TopologyFile.readText(
            path, what: "participants file", elseSave: "save the table as CSV (in Excel as 'CSV UTF-8')")
        try self.init(text: text, file: path)
    }

    /// Reads a text. Error messages use `file` as its name.
    public init(text: String, file: String) throws(ImportError) {
        changes = []
        lines = []
        var errors: [CSVTable.FieldError] = []
        let table = CSVTable(text, errors: &errors)
        let names = table.header.map(\.text)
        let content = Content(columns: names)
        guard Self.hasEveryColumn(table.header, content, &errors),
            errors.isEmpty || !table.rows.isEmpty
        else { throw ImportError(file: file, errors: errors) }
        var seen: [String: Int] = [:]
        for row in table.rows {
            var reader = RowReader(names: names, fields: row)
            let change = content.change(&reader)
            errors += reader.errors
            if let key = reader.key {
                if let earlier = seen[key] {
                    errors.append(row[0].report("\(key) stands in line \(earlier) already", name: names[0]))
                } else {
                    seen[key] = row[0].line
                }
            }
            if let change {
                named.append(reader.named)
                changes.append(change)
                lines.append(row[0].line)
            }
        }
        if table.rows.isEmpty && errors.isEmpty {
            errors.append(CSVTable.FieldError(line: table.header[0].line, column: 1, reason: "no line follows the header"))
        }
        guard errors.isEmpty else {
            throw ImportError(file: file, errors: errors.sorted { ($0.line, $0.column) < ($1.line, $1.column) })
        }
    }

    /// Checks the names of the columns. Returns whether every column is there that a file must have.
    private static func hasEveryColumn(
        _ header: [CSVTable.Field], _ content: Content, _ errors: inout [CSVTable.FieldError]
    ) -> Bool {
        let (known, required) = content.columns
        for (index, field) in header.enumerated() {
            if !known.contains(field.text) {
                let columns = known.joined(separator: ",")
                errors.append(field.report("unknown column '\(field.text)'; columns are \(columns)"))
            } else if header[..<index].contains(where: { $0.text == field.text }) {
                errors.append(field.report("column '\(field.text)' appears twice"))
            }
        }
        let missing = required.filter { name in !header.contains { $0.text == name } }
        errors += missing.map { name in
            CSVTable.FieldError(
                line: header.first?.line ?? 1, column: 1,
                reason: "column '\(name)' is missing; the first line names the columns")
        }
        return missing.isEmpty
    }

    /// Names the participant, permission or merchant that a change affects. Used in messages, and to find duplicates.
    static func key(_ change: DirectoryChange) -> String {
        switch change {
        case .participant(let participant): "participant \(participant.id)"
        case .permission(let permission): RowReader.key(permission.instructing, permission.debtors)
        case .merchant(let merchant): "merchant \(merchant.id)"
        case .defaulted(let id, _): "default of \(id)"
        case .calendar: "calendar"
        }
    }

    /// Whether the file contains merchants.
    public var hasMerchants: Bool {
        if case .merchant? = changes.first { true } else { false }
    }

    /// Checks the changes against everything in the directory, so that errors are found before anything is sent.
    ///
    /// - Parameter merchants: needed only if the file contains merchants.
    public func errors(
        existing: [Participant], permissions: [Permission], merchants: Set<MerchantID> = [],
        in topology: ClusterTopology
    ) -> [CSVTable.FieldError] {
        var known = Dictionary(existing.map { ($0.id, $0) }) { $1 }
        // A permission for the same participants as another one replaces it.
        var allPermissions = Set(permissions.map { Self.key(.permission($0)) })
        var allMerchants = merchants
        var errors: [CSVTable.FieldError] = []
        for (change, line) in zip(changes, lines) {
            func report(_ field: String, _ report: DirectoryError) {
                errors.append(CSVTable.FieldError(line: line, column: 1, field: field, reason: report.message))
            }
            switch change {
            case .participant(let new):
                if let sponsor = new.id.sponsor, known[sponsor]?.currency != new.currency {
                    report("id", .unknownSponsor)
                }
                if let old = known[new.id], old.kind != new.kind || old.currency != new.currency {
                    report("id", .immutableField)
                }
                // The directory applies the changes in the order of the file. So a sponsor must come before the
                // participants that it sponsors.
                known[new.id] = new
            case .permission(let permission):
                if known[permission.instructing] == nil { report("instructing", .unknownInstructing) }
                if case .one(let debtor) = permission.debtors, known[debtor] == nil { report("debtors", .unknownDebtor) }
                allPermissions.insert(Self.key(change))
            case .merchant(let merchant):
                if known[merchant.acquirer] == nil { report("acquirer", .unknownAcquirer) }
                allMerchants.insert(merchant.id)
            case .calendar, .defaulted: break
            }
        }
        do throws(TooManyParticipants) { try topology.check(participants: known.count) } catch {
            errors.append(CSVTable.FieldError(line: 1, column: 1, reason: error.description))
        }
        if allPermissions.count > Limits.maximumPermissions {
            errors.append(CSVTable.FieldError(line: 1, column: 1, reason: DirectoryError.tooManyPermissions.message))
        }
        if allMerchants.count > Limits.maximumMerchants {
            errors.append(CSVTable.FieldError(line: 1, column: 1, reason: DirectoryError.tooManyMerchants.message))
        }
        return errors
    }
}
