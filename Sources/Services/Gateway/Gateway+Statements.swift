import Dispatch
import NIOCore
import SuanpanClearingModel
import SuanpanClient
import SuanpanGatewayModel
import SuanpanGatewayStore
import SuanpanHTTP
import SuanpanSettlement
import SuanpanText
import SuanpanWire

/// A participant's payments in a closed window. Their sums equal the closed report, or after a loss those
/// of several windows together.
struct CheckedStatement: Sendable {
    /// A statement is built in memory, with about 2 KB for each payment.
    static let mostPayments = 100_000

    let window: WindowID
    /// Of the payments, always with a currency.
    let sums: SettlementRow
    /// In the order of their times.
    let views: [PaymentView]

    var participant: ParticipantID { sums.participant }
}

extension Gateway {
    private static let renderer = DispatchQueue(label: "statements")

    /// `GET /v1/statements/{participant}/{window}`
    func statement(_ call: Call) async throws -> HTTPResponse {
        let participant = try call.participant(call.parameters[0])
        let (window, format) = (try call.window(), try call.choice("format", of: ["json", "csv", "camt.053"]))
        return try await withStatement(of: participant, window: window) { statement in
            if format == "camt.053" { return try await self.camt053(statement) }
            return await Self.render { format == "csv" ? statement.csv : statement.json }
        }
    }

    /// Uses a thread of its own, because a long statement takes seconds.
    static func render(_ body: @escaping @Sendable () -> HTTPResponse) async -> HTTPResponse {
        await withCheckedContinuation { caller in renderer.async { caller.resume(returning: body()) } }
    }

    /// Builds and checks a statement. The caller has checked that its caller may act for the participant.
    func withStatement<Reply>(
        of participant: ParticipantID, window: WindowID, _ body: (CheckedStatement) async throws -> Reply
    ) async throws -> Reply {
        var sums = try await closedSums(of: participant, window: window)
        let count = Int(clamping: sums.debitCount + sums.creditCount)
        guard count <= CheckedStatement.mostPayments else {
            throw Problem(
                .invalid, parameter: "window",
                "it has \(count) payments, and a statement here at most \(CheckedStatement.mostPayments): "
                    + "read your events, or use 'suanpan window statement'")
        }
        defer { paymentsInStatements.subtract(count, ordering: .relaxed) }
        guard paymentsInStatements.add(count, ordering: .relaxed).newValue <= CheckedStatement.mostPayments * 3 / 2
        else {
            throw Problem(.unavailable, "the gateway is busy with other statements: send the same request again")
        }
        var views: [PaymentView] = []
        let booked = try await lines(thatGive: sums, in: window)
        var lines = booked.lines[...]
        (sums.debits, sums.debitCount) = (booked.sums.debits, booked.sums.debitCount)
        (sums.credits, sums.creditCount) = (booked.sums.credits, booked.sums.creditCount)
        while !lines.isEmpty {
            views += try await self.views(of: Array(lines.prefix(500)))
            lines = lines.dropFirst(500)
            try Task.checkCancellation()
        }
        return try await body(CheckedStatement(window: window, sums: sums, views: views))
    }

    private func closedSums(of participant: ParticipantID, window: WindowID) async throws -> SettlementRow {
        guard let client = members[participant]?.client else {
            throw Problem(.forbidden, "this gateway does not serve participant \(participant)")
        }
        var sums: SettlementRow
        if let kept = try await inbox.report(of: participant, in: window) {
            sums = kept
        } else {
            let report = try await client.report(of: client.topology.slots.home(of: participant), window: window)
            switch report.result {
            case .found: sums = report.row(of: participant)
            case .notClosed: throw Problem(.windowNotClosed, "window \(window) has a statement after its cut-off")
            case .forgotten: throw Problem(.expired, "the report of window \(window) is no longer kept")
            }
        }
        if sums.currency == 0 { sums.currency = try await client.position(of: participant).currency }
        if sums.currency == 0 { throw Problem(.notFound, "the cluster does not know participant \(participant)") }
        return sums
    }

    /// The participant's debits and credits in a window, as far as the inbox has them.
    private func booked(_ participant: ParticipantID, in window: WindowID) async throws -> (
        lines: [FeedLine], collector: StatementCollector
    ) {
        var (collector, lines) = (StatementCollector(participant: participant, window: window), [FeedLine]())
        var page: [FeedLine] = []
        repeat {
            page = try await inbox.lines(of: participant, in: window, after: page.last)
            let booked = page.filter {
                let type = Event(PaymentView($0.payment, $0.decision, message: nil), for: participant)?.type
                return type == .debit || type == .credit
            }
            collector.receive(booked)
            lines += booked
        } while !page.isEmpty
        // The sort is stable, so the payments of one log entry keep their order.
        return (lines.sorted { $0.decision.ledgerTime < $1.decision.ledgerTime }, collector)
    }

    /// After a loss, one report may have a lost credit, and another one its correction. Returns whether the windows
    /// around this one make up for what its report has more than its payments.
    private func isCorrected(_ excess: Int128, of participant: ParticipantID, in window: WindowID) async throws -> Bool
    {
        let statuses = try await members[participant]?.client.windowStatuses() ?? []
        let (own, last) = (Int(window.rawValue), Int(statuses.compactMap(\.reply?.epochWindow).max()?.rawValue ?? 0))
        guard own <= last else { return false }
        // The running sums of the windows before it, and of those after it.
        var sides: [[Int128]] = [[excess], [0]]
        func addsUp() -> Bool { sides[0].contains { sides[1].contains(-$0) } }
        for distance in 1..<Limits.windowsAfterLoss {
            for (side, other) in [own - distance, own + distance].enumerated() where (1...last).contains(other) {
                if addsUp() { return true }
                let other = WindowID(UInt32(other))
                do {
                    let report = try await closedSums(of: participant, window: other)
                    let paid = try await booked(participant, in: other).collector.sums
                    sides[side].append(sides[side].last! + report.net - paid.net)
                } catch let problem as Problem where problem.code == .expired {}
            }
        }
        return addsUp()
    }

    /// Waits some seconds for the inbox.
    private func lines(thatGive sums: SettlementRow, in window: WindowID) async throws -> (
        lines: [FeedLine], sums: SettlementRow
    ) {
        let (participant, start) = (sums.participant, ContinuousClock.now)
        while .now < start + .seconds(5) {
            let feed = feeds.withLock { $0.first { $0.participants.contains(participant) } }
            // The feed may come from a follower, which is less than 400 ms behind the leader that has reported.
            let hasAll = feed?.currentAt ?? start > start + .milliseconds(500)
            let (lines, collector) = try await booked(participant, in: window)
            if collector.isComplete(sums) { return (lines, sums) }
            if hasAll, try await isCorrected(sums.net - collector.sums.net, of: participant, in: window) {
                return (lines, collector.sums)
            }
            if hasAll, try await inbox.coverage(of: [participant]).hasGaps {
                throw Problem(.expired, "this gateway no longer has all payments of window \(window)")
            }
            if hasAll {
                log.write(.statementDiffers, ["participant": "\(participant)", "window": "\(window)"])
                throw Problem(.unavailable, "the gateway's events differ from the closed report: call its operator")
            }
            try await Task.sleep(for: .milliseconds(200))
        }
        throw Problem(.unavailable, "the gateway still lacks payments of this window: send the same request again")
    }
}

extension Call {
    /// The window in the path of a statement.
    func window() throws -> WindowID {
        if let number = UInt32(parameters[1]), number > 0 { return WindowID(number) }
        throw Problem(parameter: "window", "give the number of a window, from 1")
    }
}

extension ReportReply {
    /// A participant without payments has no row, and so no currency.
    func row(of participant: ParticipantID) -> SettlementRow {
        rows.first { $0.participant == participant } ?? SettlementRow(participant: participant, currency: 0)
    }
}

extension CheckedStatement {
    fileprivate var json: HTTPResponse {
        struct Body: Encodable {
            let participant: ParticipantID
            let window: WindowID
            let currency, debits, credits: String
            let debitCount, creditCount: UInt64
            let entries: [Event]
        }
        return HTTPResponse(
            json: Body(
                participant: participant, window: window, currency: Money.letters(sums.currency),
                debits: "\(sums.debits)", credits: "\(sums.credits)", debitCount: sums.debitCount,
                creditCount: sums.creditCount, entries: views.compactMap { Event($0, for: participant) }))
    }

    /// `suanpan window reconcile` reads these columns.
    fileprivate var csv: HTTPResponse {
        var writer = CSVWriter(
            [
                "id", "type", "amountMinorUnits", "currency", "counterparty", "reference", "time", "window", "account",
                "name", "counterpartyAccount", "counterpartyName", "text", "original",
            ], forSpreadsheet: true)
        for view in views {
            let (record, message, time) = (view.record, view.message, view.decision?.ledgerTime ?? .zero)
            let isDebit = record.id.debtor == participant
            let (own, other) = isDebit ? (message?.debtor, message?.creditor) : (message?.creditor, message?.debtor)
            let original = message?.original ?? record.refund.map { PaymentID($0.original) }
            let texts = [own?.account, own?.name, other?.account, other?.name, message?.text, original?.description]
            writer.append(
                [
                    "\(view.id)", isDebit ? "debit" : "credit", "\(record.amount)", Money.letters(record.currency),
                    "\(isDebit ? record.creditor : record.id.debtor)", view.id.reference,
                    "\(time.date)T\(time.timeOfDay)Z", "\(window)",
                ] + texts.map { $0 ?? "" })
        }
        var response = HTTPResponse("", type: "text/csv; charset=utf-8")
        response.body = ByteBuffer(bytes: writer.bytes)
        response.headers.add(
            name: "Content-Disposition", value: "attachment; filename=\"statement-\(participant)-\(window).csv\"")
        return response
    }
}
