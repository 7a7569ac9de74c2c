import CSuanpanSQLite

extension SQLite {
    /// A prepared statement, and how many of its parameters are bound. Unlike `Database.run`, it makes no array for
    /// parameters or rows, so it serves what runs for each payment.
    package struct Statement {
        /// A row of a result, until the next one.
        package struct Row {
            fileprivate let handle: OpaquePointer?

            package func integer(_ column: Int32) -> Int64 { sqlite3_column_int64(handle, column) }

            package func bytes(_ column: Int32) -> UnsafeRawBufferPointer {
                let start = sqlite3_column_blob(handle, column)
                return UnsafeRawBufferPointer(start: start, count: Int(sqlite3_column_bytes(handle, column)))
            }

            var values: [Value] {
                (0..<sqlite3_column_count(handle)).map {
                    sqlite3_column_type(handle, $0) == SQLITE_INTEGER ? .integer(integer($0)) : .bytes(Array(bytes($0)))
                }
            }
        }

        unowned(unsafe) let database: SQLite
        let handle: OpaquePointer?
        var bound: Int32 = 0

        /// Sets the next parameter.
        package func bind(_ number: Int) throws -> Statement { try bind(Int64(number)) }

        package func bind(_ integer: Int64) throws -> Statement {
            try next(after: sqlite3_bind_int64(handle, bound + 1, integer))
        }

        package func bind(_ bytes: UnsafeRawBufferPointer) throws -> Statement {
            // Without an address, the parameter would be NULL.
            guard let start = bytes.baseAddress else {
                return try next(after: sqlite3_bind_zeroblob(handle, bound + 1, 0))
            }
            let copy = unsafeBitCast(-1, to: sqlite3_destructor_type.self)
            return try next(after: sqlite3_bind_blob(handle, bound + 1, start, Int32(bytes.count), copy))
        }

        package func bind(_ bytes: [UInt8]) throws -> Statement { try bytes.withUnsafeBytes(bind) }

        private func next(after result: Int32) throws -> Statement {
            if result != SQLITE_OK { try database.check(result) }
            return Statement(database: database, handle: handle, bound: bound + 1)
        }

        /// Passes on the rows until `body` returns false.
        package func run(_ body: (Row) throws -> Bool = { _ in true }) throws {
            defer { sqlite3_reset(handle) }
            while try database.check(sqlite3_step(handle)) == SQLITE_ROW, try body(Row(handle: handle)) {}
        }
    }
}
