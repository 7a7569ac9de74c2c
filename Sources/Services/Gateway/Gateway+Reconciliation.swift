import NIOCore
import SuanpanClearingModel
import SuanpanClient
import SuanpanGatewayModel
import SuanpanHTTP
import SuanpanSettlement
import SuanpanText

extension Gateway {
    /// `POST /v1/statements/{participant}/{window}/reconciliation`
    func reconcile(_ call: Call) async throws -> HTTPResponse {
        let (participant, window) = (try call.participant(call.parameters[0]), try call.window())
        let isPartial = try call.choice("partial", of: ["false", "true"]) == "true"
        return try await withStatement(of: participant, window: window) { statement in
            await Self.render {
                do {
                    return HTTPResponse(json: try Differences(call.request.body, statement, isPartial: isPartial))
                } catch let errors as OwnPayments.Errors {
                    let detail = "the list has \(errors.count.counted("mistake"))"
                    return HTTPResponse(Problem(.invalid, detail, in: errors.list))
                } catch {
                    return HTTPResponse(Problem(error))
                }
            }
        }
    }
}

private struct Differences: Encodable {
    struct Finding: Encodable {
        let kind, id: String
        let line: UInt32?
        let ownAmount, bookedAmount: String?
    }

    /// Of the statement, and of the list without its rejected rows and those of other windows.
    let payments, listed: Int
    let differences: Int
    /// The first thousand.
    let findings: [Finding]
    /// The list's columns that were not compared.
    let otherColumns: [String]

    init(_ list: ByteBuffer, _ statement: CheckedStatement, isPartial: Bool) throws {
        guard let currency = CurrencyCode(number: statement.sums.currency) else {
            throw Problem(.notFound, "the participant's currency is not in ISO 4217")
        }
        let own = try list.withUnsafeReadableBytes {
            try OwnPayments(csv: $0, of: statement.participant, currency: currency, window: statement.window) {
                PaymentID($0)?.transaction
            }
        }
        var collector = StatementCollector(participant: statement.participant, window: statement.window)
        collector.receive(statement.views.compactMap { view in view.decision.map { FeedLine($0, view.record) } })
        let all = try Reconciliation(own, collector.take(), isPartial: isPartial)
        let ids = Dictionary(statement.views.map { ($0.record.id, $0.id) }) { first, _ in first }
        (payments, listed, differences) = (ids.count, own.payments.count - own.leftOut, all.count { _ in true })
        otherColumns = own.otherColumns
        findings = all.prefix(1_000).map {
            Finding(
                kind: $0.kind.rawValue, id: ids[$0.id]?.description ?? $0.idText, line: $0.line,
                ownAmount: $0.ownAmount.map { "\($0)" }, bookedAmount: $0.bookedAmount.map { "\($0)" })
        }
    }
}
