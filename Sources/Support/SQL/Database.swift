import Foundation

/// A store is down, full or busy. The text never has a password or the data of a row.
package struct StoreError: Error, Sendable, CustomStringConvertible {
    package let description: String
    /// Whether the file is damaged, so that another try cannot help.
    package var isDamage = false
    /// Whether the store needs a newer program. It is intact, and nothing was written.
    package fileprivate(set) var needsNewerProgram = false

    package init(_ description: String, isDamage: Bool = false) {
        self.description = description
        self.isDamage = isDamage
    }
}

/// Each SQL store records the version that a program must know to use it. Gateways of two releases share one store. So
/// a release only adds to it, and leaves that number alone while the release before can ignore the additions: new
/// tables and indexes, and in the message store also new columns.
package enum StoreVersion {
    /// What a new store gets, except the folder of messages.
    package static let needed: UInt64 = 1
    package static let known: UInt64 = 2

    static func require(_ version: UInt64, of store: String) throws {
        guard version > known else { return }
        var error = StoreError(
            "\(store) has store version \(version), and this program knows only \(known): use a newer program. "
                + "Nothing was changed")
        error.needsNewerProgram = true
        throw error
    }

    /// Throws only if one of these stores needs a newer program. One that is missing, damaged or down passes.
    ///
    /// - Parameter locations: SQLite files, folders with such files, or URLs of PostgreSQL.
    package static func check(_ locations: [String]) throws {
        for location in locations {
            do {
                if location.contains("://") {
                    _ = try PostgreSQL(url: location, setUp: [])
                } else if let names = try? FileManager.default.contentsOfDirectory(atPath: location) {
                    try check(names.filter { $0.hasSuffix(".sqlite") }.map { "\(location)/\($0)" })
                } else if try SQLite.exists(location) {
                    _ = try SQLite(path: location, setUp: [])
                }
            } catch let error as StoreError where !error.needsNewerProgram {
                continue
            }
        }
    }
}

/// A parameter or a column of a statement.
@usableFromInline package enum Value: Sendable {
    case integer(Int64)
    case bytes([UInt8])

    /// - Precondition: the number is below 2⁶³.
    @inlinable package init(_ number: some BinaryInteger) { self = .integer(Int64(number)) }

    package var integer: UInt64 { if case .integer(let number) = self { UInt64(clamping: number) } else { 0 } }
    package var bytes: [UInt8] { if case .bytes(let bytes) = self { bytes } else { [] } }
}

/// A connection to SQLite or PostgreSQL. Its calls block, so only a `Worker` uses it.
package protocol Database: AnyObject {
    /// False if the connection has ended, or its file was deleted. Then its owner opens another one.
    var isUsable: Bool { get }

    /// Runs one statement, and returns its rows. The parameters are `$1`, `$2`, …, and first appear in this order.
    @discardableResult
    func run(_ statement: String, _ parameters: [Value]) throws -> [[Value]]

    /// Only for `transaction`.
    func begin() throws
}

extension Database {
    package func begin() throws { try run("BEGIN") }

    @discardableResult
    package func run(_ statement: String, _ parameters: Value...) throws -> [[Value]] { try run(statement, parameters) }

    /// Deletes some of the rows that meet the condition, and returns whether more may be left.
    ///
    /// - Parameter condition: an index on the column `day` must cover it.
    package func deleteSome(from table: String, where condition: String, _ parameter: Value) throws -> Bool {
        // With old statistics, PostgreSQL would scan the table without the order, and the day without `IS TRUE`.
        let some = "FROM \(table) WHERE \(condition) ORDER BY day LIMIT 2000"
        let rows =
            self is PostgreSQL
            ? "ctid = ANY (ARRAY(SELECT ctid \(some))) AND (\(condition)) IS TRUE" : "rowid IN (SELECT rowid \(some))"
        return try !run("DELETE FROM \(table) WHERE \(rows) RETURNING day", parameter).isEmpty
    }

    package func transaction<Result>(_ body: () throws -> Result) throws -> Result {
        try transaction(beginning: begin, body)
    }

    func transaction<Result>(beginning: () throws -> Void, _ body: () throws -> Result) throws -> Result {
        do {
            try beginning()
            let result = try body()
            try run("COMMIT")
            return result
        } catch {
            _ = try? run("ROLLBACK")
            throw error
        }
    }
}
