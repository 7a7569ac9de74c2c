import SuanpanClearingModel
import SuanpanDigests
import SuanpanText

/// Blocks as CSV: `participant`, `accountToken` or `accountNumber`, and `scope` (by default `both`). Other columns are
/// ignored, so that a file may have a reason, or the figures of a trace.
package enum BlockFile {
    /// - Parameter key: is called only if the file has account numbers.
    package static func read(_ utf8: [UInt8], file: String, key: () throws -> AccountKey) throws -> [BlockOrder] {
        var errors: [FileError] = []
        let table = CSVTable(
            utf8: utf8, known: ["participant", "accountToken", "accountNumber", "scope"], comments: .unlessRow,
            errors: &errors)
        guard errors.isEmpty || !table.header.isEmpty else {
            throw DirectoryFile.ImportError(file: file, errors: errors)
        }
        let hasNumbers = table.columns["accountNumber"] != nil
        // A number can look like a token, and a mix-up would block nobody. So no column is called `account`.
        guard table.columns["participant"] != nil, hasNumbers != (table.columns["accountToken"] != nil) else {
            let reason = "the first line must name the column participant, and either accountToken or accountNumber"
            throw DirectoryFile.ImportError(file: file, errors: errors + [FileError(line: 1, reason: reason)])
        }
        errors += table.columns.repeated.filter(["participant", "accountToken", "accountNumber", "scope"].contains)
            .map { FileError(line: table.header[0].line, reason: "column '\($0)' appears twice") }
        // Without its scope, a lifted block would be set.
        if table.columns["scope"] == nil, let typed = Spelling("scope").closest(of: table.columns.names, name: { $0 }) {
            errors.append(FileError(line: 1, reason: "there is no column '\(typed)': did you mean 'scope'?"))
        }
        let key = hasNumbers ? try key() : nil
        var orders: [BlockOrder] = []
        var lines: [String: Int] = [:]
        for row in table.rows where errors.count < CSVTable.mostErrors {
            var reader = RowReader(header: table.columns, fields: row)
            let block = reader.block(key: key)
            errors += reader.errors
            guard let block else { continue }
            if let earlier = lines.updateValue(row[0].line, forKey: DirectoryFile.key(.block(block))) {
                errors.append(row[0].error("the same account is already in line \(earlier)"))
            }
            orders.append(BlockOrder(block, number: table.columns["accountNumber"].map { row[$0].text }))
        }
        guard errors.isEmpty else { throw DirectoryFile.ImportError(file: file, errors: errors) }
        return orders
    }

    /// Tokens are hexadecimal, because a spreadsheet would round a number.
    package static func csv(_ blocks: [AccountBlock]) -> String {
        var file = CSVWriter(["participant", "accountToken", "scope"])
        for one in blocks {
            file.append(["\(one.participant)", one.account.tokenText, "\(one.scope)"])
        }
        return file.text
    }

    /// Reads a token as it is written, or as the number in a column of SQL. `nil` = it is something else, or 0.
    package static func token(_ text: String) -> UInt64? {
        // No token is written with a leading zero, but many account numbers are.
        let token =
            if text.hasPrefix("0") {
                UInt64(tokenText: text)
            } else {
                UInt64(text) ?? Int64(text).map { UInt64(bitPattern: $0) }
            }
        return token == 0 ? nil : token
    }
}
