import NIOCore
import SuanpanClearingModel
import SuanpanClient
import SuanpanGatewayModel
import SuanpanISO20022
import SuanpanText
import SuanpanWire

/// Makes the text of a statement part by part, so that it may have any size.
actor StatementWriter {
    struct Format: Sendable {
        /// The media type.
        let type: String
        /// Before the entries, between two of them, and after them.
        let head, separator, tail: String
        let writeEntry: @Sendable (Event, inout ByteBuffer) -> Void
    }

    let format: Format
    private let lookups: Lookups
    private let participant: ParticipantID
    /// `nil` after the last part.
    private var lines: BookedLines?
    private var isFirst = true
    /// The length of the last part, which the next one will probably have too.
    private var lastBytes: Int = 0

    init(_ statement: CheckedStatement, format: Format, in statements: Statements) {
        self.format = format
        lookups = statements.lookups
        participant = statement.participant
        lines = statements.lines(of: statement)
    }

    /// Returns `nil` after the last part.
    func next() async throws -> ByteBuffer? {
        guard var rest = lines.take() else { return nil }
        var part = ByteBuffer(string: isFirst ? format.head : "")
        guard let some = try await rest.next() else {
            part.writeString(format.tail)
            return part.readableBytes == 0 ? nil : part
        }
        part.reserveCapacity(minimumWritableBytes: lastBytes)
        defer { lastBytes = part.readableBytes }
        for view in try await lookups.described(lookups.views(of: some, areOld: true), for: participant) {
            guard let event = Event(view, for: participant) else { continue }
            if !isFirst { part.writeString(format.separator) }
            format.writeEntry(event, &part)
            isFirst = false
        }
        lines = rest
        return part
    }
}

extension Statements {
    func format(_ name: String, of statement: CheckedStatement) async throws -> StatementWriter.Format {
        switch name {
        case "csv": statement.csv
        case "camt.053": statement.camt053(try await agentCache.agents(of: self), reader.topology, now: context.clock())
        default: statement.json
        }
    }
}

extension CheckedStatement {
    /// The debits and the credits of each sponsored participant are one entry each.
    private var sponsoredEntries: [(participant: ParticipantID, isCredit: Bool, total: StatementFrame.Total)] {
        sponsored.flatMap {
            [($0.participant, false, ($0.debitCount, $0.debits)), ($0.participant, true, ($0.creditCount, $0.credits))]
        }.filter { $0.total.sum > 0 }
    }

    fileprivate var json: StatementWriter.Format {
        struct Sponsored: Encodable {
            let participant: ParticipantID
            let debits, credits: String
            let debitCount, creditCount: UInt64
        }
        struct Head: Encodable {
            let participant: ParticipantID
            let window: WindowID
            let currency, debits, credits, deposits, withdrawals, net: String
            let debitCount, creditCount: UInt64
            let sponsored: [Sponsored]
        }
        let own = sums.payments
        let net = ([own, sums.cash] + sponsored).reduce(0) { $0 + $1.net }
        let head = Head(
            participant: participant, window: window, currency: currency.letters, debits: "\(own.debits)",
            credits: "\(own.credits)", deposits: "\(sums.cash.credits)", withdrawals: "\(sums.cash.debits)",
            net: "\(net)", debitCount: own.debitCount, creditCount: own.creditCount,
            sponsored: sponsored.map {
                Sponsored(
                    participant: $0.participant, debits: "\($0.debits)", credits: "\($0.credits)",
                    debitCount: $0.debitCount, creditCount: $0.creditCount)
            })
        return .init(
            type: "application/json", head: JSON.text(head).dropLast() + #","entries":["#, separator: ",", tail: "]}\n"
        ) { event, part in JSONWriter.write(event) { _ = part.writeBytes(UnsafeRawBufferPointer($0)) } }
    }

    /// `suanpan window reconcile` reads these columns.
    fileprivate var csv: StatementWriter.Format {
        let columns = [
            "id", "type", "amountMinorUnits", "currency", "counterparty", "reference", "time", "window", "account",
            "name",
            "counterpartyAccount", "counterpartyName", "text", "original", "accountToken", "agent", "ultimateName",
            "counterpartyAccountToken", "counterpartyAgent", "counterpartyUltimateName", "merchant", "bill",
            "agreement",
            "purpose", "endToEndId", "transactionId", "creditorReference", "remittance", "returnReason", "unverified",
        ]
        let tail = sponsoredEntries.map { other, isCredit, total in
            let type = isCredit ? "sponsoredCredits" : "sponsoredDebits"
            let fields = ["", type, "\(total.sum)", currency.letters, "\(other)", "", "", "\(window)"]
            return CSVWriter(fields + repeatElement("", count: columns.count - fields.count)).text
        }
        return .init(
            type: "text/csv; charset=utf-8", head: CSVWriter(columns, forSpreadsheet: true).text, separator: "",
            tail: tail.joined()
        ) { $1.writeString(CSVWriter(fields(of: $0)).text) }
    }

    private func fields(of event: Event) -> [String] {
        let view = event.payment
        let record = view.record
        let details = view.details
        let time = view.decision?.ledgerTime ?? .zero
        let isDebtor = record.id.debtor == participant
        let (own, other) = isDebtor ? (details.debtor, details.creditor) : (details.creditor, details.debtor)
        let counterparty = isDebtor ? record.creditor : record.id.debtor
        var fields = [
            "\(view.id)", event.type.rawValue, "\(record.amount)", currency.letters,
            counterparty == .none ? "" : "\(counterparty)", Batch.protected(view.id.reference),
            "\(time.date)T\(time.timeOfDay)Z", "\(window)",
        ]
        fields += [own.account, own.name, other.account, other.name, details.text].map(Batch.protected)
        fields.append(view.original?.description ?? "")
        for party in [own, other] {
            fields += [
                party.accountToken ?? "", Batch.protected(party.agent?.text), Batch.protected(party.ultimateName),
            ]
        }
        let texts: [String?] = [
            details.merchant, details.bill, details.agreement, details.purpose, details.identification?.endToEnd,
            details.identification?.transaction, details.remittance.compactMap(\.creditorReference).first,
            details.remittance.isEmpty ? nil : JSON.text(details.remittance), details.returnReason?.code,
            record.isUnverifiedRefund ? "true" : nil,
        ]
        return fields + texts.map(Batch.protected)
    }

    fileprivate func camt053(_ agents: AgentDirectory, _ topology: ClusterTopology, now: WallTime)
        -> StatementWriter.Format
    {
        let calendar = topology.calendar
        let times = sums.times ?? now...now
        let days = calendar.day(at: times.lowerBound)...calendar.day(at: times.upperBound)
        func total(isCredit: Bool) -> StatementFrame.Total {
            var parts = [sums.payments, sums.cash].map {
                isCredit ? ($0.creditCount, $0.credits) : ($0.debitCount, $0.debits)
            }
            parts += sponsoredEntries.filter { $0.isCredit == isCredit }.map { (1, $0.total.sum) }
            return (parts.map(\.0).reduce(0, +), parts.map(\.1).reduce(0, +))
        }
        let frame = StatementFrame(
            of: participant, currency, window: window, cluster: topology.cluster, time: now, days: days,
            credits: total(isCredit: true), debits: total(isCredit: false))
        let last = sponsoredEntries.map { other, isCredit, total in
            Booking(
                "\(other)-\(window)-\(isCredit ? "C" : "D")", units: total.sum, currency, isCredit: isCredit,
                on: days.upperBound, note: "\(isCredit ? "credits" : "debits") of sponsored participant \(other)",
                count: total.count
            ).text
        }
        @Sendable func booking(of event: Event) -> Booking {
            if let payment = event.payment.reported { return payment.booking(of: participant, agents, calendar) }
            let record = event.payment.record
            return Booking(
                record.id.clearingReference, units: UInt128(record.amount), currency, isCredit: event.type == .deposit,
                on: calendar.day(at: event.payment.decision?.ledgerTime ?? now), note: event.type.rawValue)
        }
        return .init(type: "application/xml", head: frame.head, separator: "", tail: last.joined() + frame.tail) {
            $1.writeString(booking(of: $0).text)
        }
    }
}
