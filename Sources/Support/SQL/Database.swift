/// A store is down, full or busy. The text never has a password or the data of a row.
package struct StoreError: Error, Sendable, CustomStringConvertible {
    package let description: String
    /// Whether the file is damaged, so that another try cannot help.
    package var isDamage = false

    package init(_ description: String, isDamage: Bool = false) {
        self.description = description
        self.isDamage = isDamage
    }
}

/// A parameter or a column of a statement.
package enum Value: Sendable {
    case integer(Int64)
    case bytes([UInt8])

    /// - Precondition: the number is below 2⁶³.
    package init(_ number: some BinaryInteger) { self = .integer(Int64(number)) }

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
}

extension Database {
    @discardableResult
    package func run(_ statement: String, _ parameters: Value...) throws -> [[Value]] { try run(statement, parameters) }

    package func transaction(_ body: () throws -> Void) throws {
        try run("BEGIN")
        do {
            try body()
            try run("COMMIT")
        } catch {
            _ = try? run("ROLLBACK")
            throw error
        }
    }
}
