import SuanpanClearingModel
import SuanpanDigests
import SuanpanText
import SuanpanWire

/// Participants, permissions or merchants as CSV. `participants import` reads this form, and `participants list --csv`
/// writes it.
///
/// The first line names the columns, in any order. A file contains only one of the three:
///
/// ```
/// id,kind,status,currency,netDebitCap…,responseTimeoutMs,name,bic,clearingSystem,memberId,codePrefix,repairUrl
/// instructing,debtors,kinds,maximumAmount…,floorLimit…,dailyCap…,reservedCap…,status
/// merchant,acquirer,account,category,name,city,status,country,latinName,latinCity
/// ```
/// The name of an amount's column ends with its unit: `MinorUnits` or `Decimal`. Permissions with decimal amounts need
/// a column `currency`. `debtors` is a participant, or `every` and a kind, such as `every bank`. `kinds` is `payments`,
/// or names joined by `+`. Without a floor limit, every payment needs the authorisation of the debtor's bank.
package struct DirectoryFile: Sendable {
    /// A participant's profile follows it, if its row has one.
    package var changes: [DirectoryChange] = []
    /// For each change, its line in the file.
    package var lines: [Int] = []
    /// For each change, the columns in which its row has a value, without their units.
    var named: [Set<String>] = []
    /// For each change, the currency that its row names.
    private var currencies: [CurrencyCode?] = []

    static let amounts: Set = ["netDebitCap", "maximumAmount", "floorLimit", "dailyCap", "reservedCap"]
    static let profileColumns = ["name", "bic", "clearingSystem", "memberId", "codePrefix", "repairUrl"]
    static let participantColumns =
        ["id", "kind", "status", "currency", "netDebitCap", "responseTimeoutMs"] + profileColumns
    /// A table of banks for a load may be their import file too. The directory has no use for these columns of it.
    private static let loadColumns: [String] = ["share", "p50Ms", "p99Ms", "city"]
    static let permissionColumns = [
        "instructing", "debtors", "kinds", "maximumAmount", "floorLimit", "dailyCap", "reservedCap", "status",
    ]
    static let merchantColumns = [
        "merchant", "acquirer", "accountToken", "category", "name", "city", "status", "country", "latinName",
        "latinCity",
    ]

    static func columns(ofAmount name: String) -> (minorUnits: String, decimal: String) {
        (name + "MinorUnits", name + "Decimal")
    }

    static func withoutUnit(_ column: String) -> String {
        amounts.first { [columns(ofAmount: $0).minorUnits, columns(ofAmount: $0).decimal].contains(column) } ?? column
    }

    /// What a file contains, according to the names of its columns.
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
            case .participants: (DirectoryFile.participantColumns, ["id", "kind", "currency", "netDebitCap"])
            case .permissions:
                (DirectoryFile.permissionColumns + ["currency"], ["instructing", "debtors", "kinds", "maximumAmount"])
            case .merchants:
                (DirectoryFile.merchantColumns + ["account"], ["merchant", "acquirer", "category", "name", "city"])
            }
        }

        package func changes(_ reader: inout RowReader, key: AccountKey?) -> [DirectoryChange] {
            switch self {
            case .participants:
                let participant = reader.participant()
                let profile = reader.profile(of: participant?.id ?? ParticipantID(1))
                return participant.map { [.participant($0)] + (profile.map { [.profile($0)] } ?? []) } ?? []
            case .permissions: return reader.permission().map { [.permission($0)] } ?? []
            case .merchants: return reader.merchant(key: key).map { [.merchant($0)] } ?? []
            }
        }
    }

    /// All errors in a file. If there is one, nothing from the file is imported.
    package struct ImportError: Error, Sendable, CustomStringConvertible {
        package var file: String
        package var errors: [FileError]

        package init(file: String, errors: [FileError]) {
            self.file = file
            self.errors = errors
        }

        package var description: String {
            let shown = errors.prefix(20).map { "\(file): \($0)" }
            let rest = errors.count > shown.count ? ["… and \(errors.count - shown.count) more"] : []
            return (shown + rest + ["nothing was imported: correct these lines and import the file again"])
                .joined(separator: "\n")
        }
    }

    /// - Parameter key: is called only if the file has account numbers.
    package init(utf8: [UInt8], file: String, key: () throws -> AccountKey) throws {
        var errors: [FileError] = []
        let table = Self.table(utf8, &errors)
        try self.init(table, errors: errors, file: file, key: table.columns["account"] == nil ? nil : key())
    }

    package init(text: String, file: String, key: AccountKey? = nil) throws(ImportError) {
        var errors: [FileError] = []
        let table = Self.table(Array(text.utf8), &errors)
        try self.init(table, errors: errors, file: file, key: key)
    }

    private static func table(_ bytes: [UInt8], _ errors: inout [FileError]) -> CSVTable {
        let all = participantColumns + loadColumns + permissionColumns + merchantColumns + ["account"]
        let known = all.flatMap { [$0, columns(ofAmount: $0).minorUnits, columns(ofAmount: $0).decimal] }
        return CSVTable(utf8: bytes, known: known, comments: .unlessRow, errors: &errors)
    }

    /// Error messages use `file` as the name.
    private init(_ table: CSVTable, errors: [FileError], file: String, key: AccountKey?) throws(ImportError) {
        var errors = errors
        let names = table.columns.names
        guard errors.isEmpty || !names.isEmpty else { throw ImportError(file: file, errors: errors) }
        let content = Content(columns: names)
        guard Self.hasEveryColumn(table.header, content, &errors),
            errors.isEmpty || !table.rows.isEmpty
        else { throw ImportError(file: file, errors: errors) }
        var seen: [String: Int] = [:]
        let plainNames: [String] = names.map(Self.withoutUnit)
        // Most rows fill the same columns, and share one set.
        var sets: [[Bool]: Set<String>] = [:]
        for row in table.rows where errors.count < CSVTable.mostErrors {
            var reader = RowReader(header: table.columns, fields: row)
            let read = content.changes(&reader, key: key)
            errors += reader.errors
            if let key = reader.key {
                if let earlier = seen[key] {
                    errors.append(row[0].error("\(key) is already in line \(earlier)", name: names[0]))
                } else {
                    seen[key] = row[0].line
                }
            }
            let isFilled: [Bool] = reader.isFilled
            let filled: Set<String> = sets[isFilled] ?? Set(zip(plainNames, isFilled).filter(\.1).map(\.0))
            sets[isFilled] = filled
            for change in read {
                named.append(filled)
                currencies.append(reader.currency)
                changes.append(change)
                lines.append(row[0].line)
            }
        }
        if table.rows.isEmpty && errors.isEmpty {
            errors.append(FileError(line: table.header[0].line, column: 1, reason: "no line follows the header"))
        }
        guard errors.isEmpty else {
            throw ImportError(
                file: file, errors: errors.sorted { ($0.line, $0.column ?? 0) < ($1.line, $1.column ?? 0) })
        }
    }

    /// Checks the names of the columns. Returns whether the rows can be read with them.
    private static func hasEveryColumn(
        _ header: [CSVTable.Field], _ content: Content, _ errors: inout [FileError]
    ) -> Bool {
        let (known, required) = content.columns
        func choices(_ name: String) -> String {
            guard amounts.contains(name) else { return name }
            return "\(columns(ofAmount: name).minorUnits) or \(columns(ofAmount: name).decimal)"
        }
        let names = header.map { withoutUnit($0.text) }
        var hasUnits = true
        for (index, (field, name)) in zip(header, names).enumerated() {
            if !known.contains(name), content != .participants || !loadColumns.contains(name) {
                let columns = known.map(choices).joined(separator: ", ")
                errors.append(field.error("unknown column '\(field.text.excerpt)': the columns are \(columns)"))
            } else if amounts.contains(field.text) {
                let (minorUnits, decimal) = columns(ofAmount: name)
                errors.append(
                    field.error("column '\(name)' has no unit: name it \(minorUnits) for 5200, or \(decimal) for 52.00")
                )
                hasUnits = false
            } else if names[..<index].contains(name) {
                errors.append(field.error("column '\(name)' appears twice"))
            }
        }
        let hasDecimals = header.contains { amounts.contains(withoutUnit($0.text)) && $0.text.hasSuffix("Decimal") }
        let needed = required + (hasDecimals && !required.contains("currency") ? ["currency"] : [])
        let missing = needed.filter { !names.contains($0) }
        errors += missing.map { name in
            FileError(
                line: header.first?.line ?? 1, column: 1,
                reason: "column \(choices(name)) is missing: the first line names the columns")
        }
        return missing.isEmpty && hasUnits
    }

    /// Names the participant, permission or merchant that a change affects. Used in messages, and to find duplicates.
    package static func key(_ change: DirectoryChange) -> String {
        switch change {
        case .participant(let participant): "participant \(participant.id)"
        case .permission(let permission): RowReader.key(permission.instructing, permission.debtors)
        case .merchant(let merchant), .ownMerchant(let merchant): "merchant \(merchant.id)"
        case .profile(let profile): "profile of \(profile.participant)"
        case .defaulted(let id, _): "default of \(id)"
        case .standIn(let id, _): "stand-in of \(id)"
        case .block(let block): "block of token \(block.account.tokenText) at \(block.participant)"
        case .calendar: "calendar"
        }
    }

    /// Whether the file contains merchants.
    package var hasMerchants: Bool {
        if case .merchant? = changes.first { true } else { false }
    }

    /// Checks the changes against everything in the directory, so that errors are found before anything is sent.
    ///
    /// - Parameter merchants: needed only if the file contains merchants.
    package func errors(
        existing: [Participant], permissions: [Permission], merchants: Set<MerchantID> = [],
        profiles: [ParticipantProfile] = [], in topology: ClusterTopology
    ) -> [FileError] {
        var known = Dictionary(existing.map { ($0.id, $0) }) { $1 }
        var debtorCurrencies: DebtorCurrencies = DebtorCurrencies(existing)
        // A permission for the same participants as another one replaces it.
        let present: [String: Permission] = Dictionary(permissions.map { (Self.key(.permission($0)), $0) }) { $1 }
        var allPermissions = Set(present.keys)
        var allMerchants = merchants
        var errors: [FileError] = []
        // The participant that has each BIC and member id, in each currency.
        var owners: [String: ParticipantID] = [:]
        func identifiers(_ profile: ParticipantProfile) -> [(column: String, text: String)] {
            let currency = Money.letters(known[profile.participant]?.currency ?? 0)
            return profile.lastingIdentifiers.map {
                if $0 == profile.codePrefix { return ("codePrefix", $0) }
                return ($0.contains(":") ? "memberId" : "bic", "\($0) in \(currency)")
            }
        }
        for profile in profiles {
            for identifier in identifiers(profile) { owners[identifier.text] = profile.participant }
        }
        let names: ParticipantNames = ParticipantNames(profiles)
        for (position, (line, currency)) in zip(lines, currencies).enumerated() {
            // No rule here depends on a value that a participant or a merchant keeps.
            let kept: DirectoryChange? =
                switch changes[position] {
                case .permission: present[Self.key(changes[position])].map { .permission($0) }
                case .profile(let profile): names[profile.participant].map { .profile($0) }
                default: nil
                }
            let change: DirectoryChange = item(at: position, replacing: kept)
            func report(_ field: String, because reason: String) {
                errors.append(FileError(line: line, column: 1, field: field, reason: reason))
            }
            func report(_ field: String, _ error: DirectoryError) { report(field, because: error.message) }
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
                debtorCurrencies.add(new)
            case .permission(let permission):
                if known[permission.instructing] == nil { report("instructing", .unknownInstructing) }
                if case .one(let debtor) = permission.debtors, known[debtor] == nil {
                    report("debtors", .unknownDebtor)
                }
                if case .one(let debtor) = permission.debtors, known[debtor]?.hasStandIn == true,
                    permission.status == .active, permission.floorLimit > 0, permission.dailyCap == 0
                {
                    report(
                        "dailyCap", because: "participant \(debtor) has stand-in, so a floor limit needs a daily cap")
                }
                // The ledger has only minor units. They must not mean another sum in the debtor's currency.
                if let currency,
                    let other = debtorCurrencies[permission.debtors].subtracting([currency.number]).min()
                {
                    report(
                        "currency",
                        because: "a debtor has \(Money.letters(other)), not \(currency.letters): give the debtors' "
                            + "currency, or minor units without a currency")
                }
                allPermissions.insert(Self.key(change))
            case .profile(let profile):
                if profile.name.isEmpty {
                    report("name", because: "a participant with a BIC or another field of a profile needs a name")
                }
                for (column, text) in identifiers(profile) {
                    let owner = owners[text, default: profile.participant]
                    owners[text] = owner
                    if owner != profile.participant {
                        report(column, because: "\(text) belongs to participant \(owner)")
                    }
                }
            case .merchant(let merchant), .ownMerchant(let merchant):
                if known[merchant.acquirer] == nil { report("acquirer", .unknownAcquirer) }
                allMerchants.insert(merchant.id)
            case .calendar, .defaulted, .standIn, .block: break
            }
        }
        do throws(TooManyParticipants) { try topology.check(participants: known.count) } catch {
            errors.append(FileError(line: 1, column: 1, reason: error.description))
        }
        if allPermissions.count > Limits.maximumPermissions {
            errors.append(FileError(line: 1, column: 1, reason: DirectoryError.tooManyPermissions.message))
        }
        if allMerchants.count > Limits.maximumMerchants {
            errors.append(FileError(line: 1, column: 1, reason: DirectoryError.tooManyMerchants.message))
        }
        return errors
    }
}
