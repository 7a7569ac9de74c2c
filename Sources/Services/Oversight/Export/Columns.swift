/// The columns of a Parquet file, which DuckDB makes from CSV without a header. An empty field is NULL.
struct Columns {
    let all: [(name: String, type: String)]

    /// - Parameter list: as in `CREATE TABLE`, with one space between name and type.
    init(_ list: String) {
        all = list.split(separator: /,\s/).map { $0.split(separator: " ") }.map { (String($0[0]), String($0[1])) }
    }

    /// A query for the rows of a CSV file. It has dates, times and bytes as days, microseconds and hexadecimal digits.
    func reading(_ path: String) -> String {
        let conversions = [
            "DATE": ("INTEGER", "DATE '1970-01-01' + $"), "TIMESTAMP": ("BIGINT", "make_timestamp($)"),
            "BLOB": ("VARCHAR", "unhex($)"),
        ]
        let types = all.map { "\($0.name): '\(conversions[$0.type]?.0 ?? $0.type)'" }
        let values = all.map { "\((conversions[$0.type]?.1 ?? "$").replacing("$", with: $0.name)) AS \($0.name)" }
        return """
            SELECT \(values.joined(separator: ", ")) FROM read_csv(\(DuckDB.literal(path)), auto_detect = false,
                header = false, hive_partitioning = false, quote = '"', escape = '"', buffer_size = 4000000,
                columns = {\(types.joined(separator: ", "))})
            """
    }

    static let outcomes = Columns(
        """
        settlement_window BIGINT, shard INTEGER, log_index BIGINT, slot INTEGER, time TIMESTAMP, outcome VARCHAR,
        kind VARCHAR, act VARCHAR, authorised_by VARCHAR, currency VARCHAR, debtor BIGINT, instructing BIGINT,
        day DATE, sequence BIGINT, creditor BIGINT, amount BIGINT, debtor_account BIGINT, creditor_account BIGINT,
        merchant BIGINT, reference BIGINT, agreement BIGINT, purpose INTEGER, accept_by BIGINT, timeout INTEGER,
        digest BLOB, related_id VARCHAR, original_amount BIGINT, maximum_amount BIGINT, valid_until DATE,
        hold INTEGER, order_amount BIGINT, order_payee BIGINT, order_provider BIGINT, bill_id VARCHAR
        """)

    private static let sum = "DECIMAL(38,0)"

    static let tables = [
        "reports": Columns(
            """
            participant BIGINT, currency VARCHAR, debits \(sum), credits \(sum), debit_count BIGINT,
            credit_count BIGINT, due \(sum)
            """),
        "positions": Columns(
            """
            participant BIGINT, currency VARCHAR, time TIMESTAMP, prefunded \(sum), settled \(sum), unsettled \(sum),
            reserved \(sum), net_debit_cap \(sum), available \(sum)
            """),
        "participants": Columns(
            """
            id BIGINT, name VARCHAR, kind VARCHAR, currency VARCHAR, sponsor BIGINT, status VARCHAR,
            in_default BOOLEAN, bic VARCHAR
            """),
        "merchants": Columns(
            """
            id BIGINT, name VARCHAR, acquirer BIGINT, account BIGINT, category INTEGER, status VARCHAR, city VARCHAR,
            country VARCHAR
            """),
    ]
}
