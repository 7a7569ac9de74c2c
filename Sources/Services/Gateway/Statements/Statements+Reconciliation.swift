import SuanpanClearingModel
import SuanpanClient
import SuanpanGatewayModel
import SuanpanGatewayStore
import SuanpanHTTP
import SuanpanSettlement
import SuanpanText

extension Statements {
    /// `POST /v1/statements/{participant}/{window}/reconciliation`
    func reconcile(_ call: Call) async throws -> HTTPResponse {
        let participant = try call.participant(call.parameters[0])
        let window = try call.window()
        let isPartial = try call.choice("partial", of: ["false", "true"]) == "true"
        let statement = try await statement(of: participant, window: window)
        do {
            let own = try OwnPayments(csv: call.csv(), of: participant, currency: statement.currency, window: window) {
                PaymentID($0)?.transaction
            }
            return HTTPResponse(json: try await compare(own, with: statement, isPartial: isPartial))
        } catch let errors as OwnPayments.Errors {
            throw Problem(.invalid, "the list has \(errors.count.counted("mistake"))", in: errors.list)
        }
    }

    /// The statement may have any size. So of the payments that the list lacks, only the first are kept.
    private func compare(_ own: OwnPayments, with statement: CheckedStatement, isPartial: Bool) async throws
        -> Differences
    {
        let listed = Set(own.payments.map(\.id))
        var collector = StatementCollector(participant: statement.participant, window: statement.window)
        var unlisted: [TransactionID: PaymentID] = [:]
        // A partial list needs only its own payments.
        for part in isPartial ? Set(listed.map(\.sequence)).sorted().parts(of: 100) : [] {
            try Task.checkCancellation()
            let own = try await inbox.lines(of: statement.participant, sequences: Array(part))
            collector.receive(own.filter { listed.contains($0.payment.id) && $0.movesFunds(of: statement.participant) })
        }
        var lines = lines(of: statement)
        while !isPartial, let some = try await lines.next()?.filter({ $0.payment.kind?.isPayment == true }) {
            let others = Array(
                some.filter { !listed.contains($0.payment.id) }.prefix(Differences.shown - unlisted.count))
            for view in try await lookups.views(of: others) { unlisted[view.record.id] = view.id }
            collector.receive(some.filter { listed.contains($0.payment.id) } + others)
        }
        let count = Int(statement.sums.payments.debitCount + statement.sums.payments.creditCount)
        return try Differences(own, collector.take(), of: count, ids: unlisted, isPartial: isPartial)
    }
}

private struct Differences: Encodable {
    struct Finding: Encodable {
        let kind, id: String
        let line: UInt32?
        let ownAmount, bookedAmount: String?
    }

    /// The number of payments in the statement, and in the participant's own list. `listed` leaves out rejected rows
    /// and rows of other windows.
    let payments, listed: Int
    let differences: Int
    static let shown = 1_000
    let findings: [Finding]
    /// The list's columns that were not compared.
    let otherColumns: [String]

    /// - Parameters:
    ///   - kept: a part of a statement with `count` payments. The list has none of the others.
    ///   - ids: with their text references.
    @inline(never)
    init(_ own: OwnPayments, _ kept: Statement, of count: Int, ids: [TransactionID: PaymentID], isPartial: Bool) throws
    {
        let all = try Reconciliation(own, kept, isPartial: isPartial)
        payments = count
        listed = own.payments.count - own.leftOut
        differences = all.count { _ in true } + (isPartial ? 0 : count - kept.payments.count)
        otherColumns = own.otherColumns
        findings = all.prefix(Self.shown).map {
            Finding(
                kind: $0.kind.rawValue, id: ids[$0.id]?.description ?? $0.idText, line: $0.line,
                ownAmount: $0.ownAmount.map { "\($0)" }, bookedAmount: $0.bookedAmount.map { "\($0)" })
        }
    }
}
