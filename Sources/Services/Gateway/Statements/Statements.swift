import NIOCore
import SuanpanClearingModel
import SuanpanClient
import SuanpanGatewayModel
import SuanpanGatewayStore
import SuanpanHTTP
import SuanpanProducts
import SuanpanWire

/// What moves a participant's funds in a closed window. The sums of its payments equal the closed report, or after a
/// loss those of several windows together.
struct CheckedStatement: Sendable {
    let window: WindowID
    let currency: CurrencyCode
    let sums: BookedLines.Sums
    /// The report's rows of the participants that it sponsors. It sees none of their customers.
    let sponsored: [SettlementRow]

    var participant: ParticipantID { sums.payments.participant }
}

/// Reads a participant's payments, deposits and withdrawals of one window from the inbox, in the order of their times.
/// It holds only one page of each shard.
struct BookedLines: Sendable {
    struct Sums: Equatable {
        var payments: SettlementRow
        /// Deposits are its credits, and withdrawals its debits.
        var cash: SettlementRow
        /// The times of the first and the last line.
        var times: ClosedRange<WallTime>?
    }

    /// The events of one shard that were read last, and how many of them are booked.
    private struct Page {
        let shard: ShardID
        var lines: [PaymentNotification] = []
        var booked: Int = 0

        var nextTime: WallTime { lines[booked].decision.ledgerTime }
    }

    private static let linesOfStep = 200

    private let inbox: Inbox
    private let window: WindowID
    private let expected: Sums?
    /// Of the shards that may have more lines.
    private var pages: [Page]
    /// The sums of the lines read so far.
    private(set) var sums: Sums

    /// - Parameter expected: the sums of an earlier pass. The last call of `next` throws if they have changed since.
    init(of participant: ParticipantID, in window: WindowID, from inbox: Inbox, expecting expected: Sums? = nil) {
        self.inbox = inbox
        self.window = window
        self.expected = expected
        pages = (1...inbox.topology.shardCount).map { Page(shard: ShardID(UInt16($0))) }
        let empty = SettlementRow(participant: participant, currency: 0)
        sums = Sums(payments: empty, cash: empty)
    }

    /// The next lines; `nil` after the last one.
    mutating func next() async throws -> [PaymentNotification]? {
        while !pages.isEmpty {
            while let at = pages.firstIndex(where: { $0.booked == $0.lines.count }) {
                try Task.checkCancellation()
                let shard: ShardID = pages[at].shard
                let lines: [PaymentNotification] = try await inbox.lines(
                    of: sums.payments.participant, in: window, shard: shard, after: pages[at].lines.last)
                if lines.isEmpty { pages.remove(at: at) } else { pages[at] = Page(shard: shard, lines: lines) }
            }
            if case let lines = mergePages(), !lines.isEmpty { return lines }
        }
        guard expected ?? sums == sums else {
            throw Problem(.unavailable, "the gateway's events have just changed: send the same request again")
        }
        return nil
    }

    /// Books lines until a page ends, or a step is full. Returns those that move funds.
    private mutating func mergePages() -> [PaymentNotification] {
        var lines: [PaymentNotification] = []
        lines.reserveCapacity(Self.linesOfStep)
        while lines.count < Self.linesOfStep,
            let at = pages.indices.min(by: { pages[$0].nextTime < pages[$1].nextTime })
        {
            let line: PaymentNotification = pages[at].lines[pages[at].booked]
            if book(line) { lines.append(line) }
            pages[at].booked += 1
            if pages[at].booked == pages[at].lines.count { break }
        }
        return lines
    }

    /// Adds a line to the sums, and returns whether it moves the participant's funds.
    private mutating func book(_ line: PaymentNotification) -> Bool {
        let record = line.payment
        let participant = sums.payments.participant
        guard line.movesFunds(of: participant) else { return false }
        if record.kind?.isCash == true {
            sums.cash.add(record.amount, isCredit: record.kind == .deposit)
        } else {
            sums.payments.add(record.amount, isCredit: record.creditor == participant)
        }
        let time = line.decision.ledgerTime
        sums.times = min(sums.times?.lowerBound ?? time, time)...time
        return true
    }
}

extension PaymentNotification {
    func movesFunds(of participant: ParticipantID) -> Bool {
        decision.outcome == .accepted && payment.amount > 0
            && (payment.id.debtor == participant || payment.creditor == participant)
    }
}

/// The statements of closed windows.
struct Statements: GatewayPart {
    let context: GatewayContext
    let lookups: Lookups
    let feeds: Feeds

    /// `GET /v1/statements/{participant}/{window}`
    func statement(_ call: Call, format: String) async throws -> HTTPResponse {
        let statement = try await statement(of: call.participant(call.parameters[0]), window: call.window())
        // A sponsored participant has no cash of its own.
        let (party, window) = (statement.participant, statement.window)
        if party.sponsor == nil, try await !inbox.hasAllCash(of: party, in: window) {
            throw Problem(
                .expired,
                "window \(window) may lack deposits and withdrawals: it began before the events that this gateway has "
                    + "of participant \(party). Ask a gateway that has served you for longer, or its operator")
        }
        let writer = StatementWriter(statement, format: try await self.format(format, of: statement), in: self)
        var response = HTTPResponse("", type: writer.format.type)
        if format == "csv" {
            let name = "statement-\(statement.participant)-\(statement.window).csv"
            response.headers.add(name: "Content-Disposition", value: "attachment; filename=\"\(name)\"")
        }
        // A short statement is made before its response begins, so that an error still has its status.
        while response.body.readableBytes < 1 << 20 {
            guard let part = try await writer.next() else { return response }
            response.body.writeImmutableBuffer(part)
        }
        guard call.request.head.version == .http1_1 else {
            throw Problem(.malformed, "a long statement comes in chunks: use HTTP/1.1")
        }
        response.nextPart = { try await writer.next() }
        return response
    }

    /// Checks the inbox against the closed report. The caller has checked that its caller may act for the participant.
    func statement(of participant: ParticipantID, window: WindowID) async throws -> CheckedStatement {
        let (rows, isKept) = try await report(of: participant, window: window)
        var report = rows[0]
        if report.currency == 0 {
            report.currency = try await self.client(of: participant).position(of: participant).currency
        }
        guard let currency = CurrencyCode(number: report.currency) else {
            throw Problem(.notFound, "the cluster does not know participant \(participant)")
        }
        // No report has the deposits. So equal sums do not show that the inbox has the whole window.
        if !isKept { try await feeds.awaitInbox(of: participant) }
        var sums = try await sums(of: participant, in: window)
        if isKept, !sums.payments.hasPayments(of: report) {
            try await feeds.awaitInbox(of: participant)
            sums = try await self.sums(of: participant, in: window)
        }
        let client = try client(of: participant)
        let isComplete = try await client.isStatementComplete(sums.payments, report: report, in: window) { other in
            do {
                let report = try await self.report(of: participant, window: other).rows[0]
                return try await report.net - self.sums(of: participant, in: other).payments.net
            } catch let problem as Problem where problem.code == .expired {
                return nil
            }
        }
        guard isComplete else {
            if try await inbox.coverage(of: [participant]).hasGaps {
                throw Problem(.expired, "this gateway no longer has all payments of window \(window)")
            }
            log.write(.statementDiffers, ["participant": "\(participant)", "window": "\(window)"])
            throw Problem(.unavailable, "the gateway's events differ from the closed report: call its operator")
        }
        return CheckedStatement(window: window, currency: currency, sums: sums, sponsored: Array(rows.dropFirst()))
    }

    func lines(of statement: CheckedStatement) -> BookedLines {
        BookedLines(of: statement.participant, in: statement.window, from: inbox, expecting: statement.sums)
    }

    private func client(of participant: ParticipantID) throws -> SuanpanClient {
        if let client = members[participant]?.client { return client }
        throw Problem(.forbidden, "this gateway does not serve participant \(participant)")
    }

    /// The rows of a closed report that concern the participant, and whether they come from the inbox.
    private func report(of participant: ParticipantID, window: WindowID) async throws -> (
        rows: [SettlementRow], isKept: Bool
    ) {
        if let kept = try await inbox.report(of: participant, in: window), !kept.isEmpty { return (kept, true) }
        let client = try client(of: participant)
        let report = try await client.report(of: client.topology.slots.home(of: participant), window: window)
        switch report.result {
        case .found: return (report.rows(of: participant), false)
        case .notClosed: throw Problem(.windowNotClosed, "window \(window) has a statement after its cut-off")
        case .forgotten: throw Problem(.expired, "the report of window \(window) is no longer kept")
        }
    }

    private func sums(of participant: ParticipantID, in window: WindowID) async throws -> BookedLines.Sums {
        var lines = BookedLines(of: participant, in: window, from: inbox)
        while try await lines.next() != nil {}
        return lines.sums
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
    /// The participant's own row, and then those of the participants that it sponsors. A participant without payments
    /// has no row in the report, and so no currency.
    func rows(of participant: ParticipantID) -> [SettlementRow] {
        let own = rows.first { $0.participant == participant } ?? SettlementRow(participant: participant, currency: 0)
        return [own] + rows.filter { $0.participant.sponsor == participant }
    }
}
