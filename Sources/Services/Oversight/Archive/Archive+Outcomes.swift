import SuanpanArchiveRows
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanWire

/// The archive in place of the feed, for the days that the cluster no longer keeps.
extension Archive {
    /// Passes outcomes to `receive` as the feed has sent them, in no particular order.
    ///
    /// - Parameter condition: SQL about the view `outcomes`.
    package func outcomes(where condition: String, receive: ([PaymentNotification]) -> Void) async throws {
        let encodings = ["DATE": "$ - DATE '1970-01-01'", "TIMESTAMP": "epoch_us($)", "BLOB": "hex($)"]
        let columns = Columns.outcomes.all.map { (encodings[$0.type] ?? "$").replacing("$", with: $0.name) }
        let sql = "SELECT \(columns.joined(separator: ", ")) FROM outcomes WHERE \(condition)"
        var text: [UInt8] = []
        try await run(sql, arguments: ["-csv", "-noheader", "-nullvalue", ""]) { more in
            text += more
            guard let end = text.lastIndex(of: UInt8(ascii: "\n")) else { return }
            guard let lines = OutcomeRows.lines(text[..<end]) else {
                throw Failure(.archive, "the archive has an outcome that this version does not know")
            }
            receive(lines)
            text.removeSubrange(...end)
        }
    }

    package func outcome(of id: TransactionID) async throws -> PaymentNotification? {
        let condition = """
            day = DATE '1970-01-01' + \(id.day.rawValue) AND debtor = \(id.debtor)
            AND instructing = \(id.instructing) AND sequence = \(id.sequence)
            """
        var found: PaymentNotification?
        try await outcomes(where: condition) { found = $0.first ?? found }
        return found
    }
}
