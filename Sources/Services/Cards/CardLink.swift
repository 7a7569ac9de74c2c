import SuanpanClearingModel
import SuanpanWire

/// Authorises the debits of a card network, and keeps the issuer's books equal to the ledger. It is sans-IO.
///
/// ```
///  request ─▶ limits ─▶ row ─▶ 0200 ─▶ 0210 approves ─▶ approval ─▶ accepted: booked
///                                └───▶ declines, or 8 s ─▶ decline  ─▶ another final outcome ─▶ 0420, until 0430
///  accepted refund ─▶ row ─▶ 0220, until 0230
/// ```
/// A signing binds a card to its sender. It takes the same path, with the account verification 0100 if it pays nothing.
package struct CardLink {
    package enum Input: Sendable {
        /// Notifications from the card network's subscription. The same one may arrive more than once.
        case events([PaymentNotification])
        /// What the ledger says of an id.
        case decision(TransactionID, Decision)
        /// The ledger has lost the acceptance of this payment or refund, or the request of an open payment.
        case lost(TransactionID)
        case connected, disconnected
        case received([UInt8])
    }

    package enum Output: Hashable, Sendable {
        case send(CardMessage)
        /// Submit this authorisation response, and bring the ledger's decision.
        case respond(Instruction)
        case disconnect
        case log(CardEvent, [String: String])
    }

    /// The ledger waits 10 s for a card network.
    package static let issuerTimeout = MonotonicTime.Span.seconds(8)
    /// After so much silence the link sends echoes, and after twice as much it connects anew.
    package static let echoInterval = MonotonicTime.Span.seconds(10)
    /// This many malformed messages within a second end the connection.
    private static let malformedLimit = 10
    /// Longer than a year and its refunds.
    private static let keptDays: UInt16 = 400
    private static let declineReasons: [String: Outcome] = [
        "51": .accountInsufficientFunds, "14": .debtorAccountClosed, "46": .debtorAccountClosed,
        "54": .debtorAccountClosed, "41": .accountBlocked, "43": .accountBlocked, "62": .accountBlocked,
        "61": .accountLimitExceeded, "65": .accountLimitExceeded, "55": .payerNotVerified, "1A": .payerNotVerified,
    ]

    package private(set) var isSignedOn = false

    private let network: ParticipantID
    private let yearLimit: UInt64
    private let book: any CardBook
    /// The 0200 that wait for their 0210, with their deadlines. A restart forgets them, so none is sent twice.
    private var deadlines: [UInt64: MonotonicTime] = [:]
    /// What the issuer has said to open rows. The link declines all others.
    private var verdicts: [UInt64: Outcome] = [:]
    /// The open rows whose payments the ledger has lost.
    private var lostRows: Set<UInt64> = []
    /// `nil` without a connection.
    private var heardAt: MonotonicTime?
    private var nextNetworkMessage = MonotonicTime.zero
    private var malformed = (count: 0, until: MonotonicTime.zero)
    private var networkTrace: UInt64 = 0
    private var outputs: [Output] = []
    private var now = MonotonicTime.zero
    private var wall = WallTime.zero

    /// - Parameter yearLimit: what one card may pay in a calendar year, in minor units.
    package init(network: ParticipantID, yearLimit: UInt64, book: any CardBook) throws {
        // Field 4 has twelve digits.
        self.network = network
        self.yearLimit = min(yearLimit, 999_999_999_999)
        self.book = book
        // The due times in the book come from an earlier process's monotonic clock, so all are reset.
        try book.makeDue()
    }

    /// Takes the inputs, and does what is due. **No output may leave before the book's changes are on disk.** After an
    /// error, only a new link may use the book.
    package mutating func step(_ inputs: [Input], now: MonotonicTime, wall: WallTime) throws -> [Output] {
        self.now = now
        self.wall = wall
        outputs = []
        for input in inputs {
            switch input {
            case .events(let lines): for line in lines { try take(line) }
            case .decision(let id, let decision): if let row = try book.row(id) { try conclude(row, decision) }
            case .lost(let id): if let row = try book.row(id) { try lose(row) }
            case .connected:
                heardAt = now
                nextNetworkMessage = now
                isSignedOn = false
            case .disconnected:
                heardAt = nil
                isSignedOn = false
            case .received(let bytes): try receive(bytes)
            }
        }
        watchConnection()
        for row in try book.rows(dueAt: now, limit: 256) { try advance(row) }
        return outputs
    }

    // MARK: - The ledger

    private mutating func take(_ line: PaymentNotification) throws {
        let record = line.payment
        let outcome = line.decision.outcome
        let isCardPayment = record.id.debtor == network && record.id.instructing != network
        if let agreement = record.endedAgreement {
            guard outcome == .noted, var row = try signing(of: agreement) else { return }
            row.bindsCard = false
            try book.put(row)
        } else if var row = try book.row(record.id) {
            // A lost payment has come again. Its card is charged already, so the link responds at once.
            if outcome == .reserved, row.state == .open, lostRows.contains(row.reference) {
                row.due = now
                try book.put(row)
            }
            if row.record.refund == nil { try conclude(row, line.decision) }
        } else if outcome == .reserved, record.authoriser == network {
            try authorise(record, isCardPayment: isCardPayment)
        } else if outcome == .accepted, record.refund != nil, record.creditor == network {
            try book.put(newRow(record))
        } else if outcome == .accepted, isCardPayment, record.kind?.isPayment == true {
            try giveUp(newRow(record), "the ledger has accepted a payment that the link has not authorised")
        }
    }

    private mutating func authorise(_ record: Instruction, isCardPayment: Bool) throws {
        let isSupported = record.kind?.isPlain == true || record.kind == .sign
        guard isCardPayment, isSupported, record.debtorAccount != 0, isSignedOn else {
            return outputs.append(.respond(record.rejecting(.debitDeclined)))
        }
        if let reason = try agreementRefusal(of: record) { return outputs.append(.respond(record.rejecting(reason))) }
        guard try book.spent(by: record.debtorAccount, on: record.id.day.year) + record.amount <= yearLimit else {
            return outputs.append(.respond(record.rejecting(.accountLimitExceeded)))
        }
        var row = try newRow(record)
        row.bindsCard = record.kind == .sign
        row.due = now + Self.issuerTimeout
        deadlines[row.reference] = row.due
        try book.put(row)
        try book.deleteSome(before: record.id.day.before(Self.keptDays))
        outputs.append(.send(row.message(row.requestKind, payment: row)))
    }

    /// The row that binds a card by this agreement.
    private func signing(of agreement: AgreementID) throws -> CardRow? {
        guard let row = try book.row(reference: agreement.number), row.bindsCard else { return nil }
        return AgreementID(row.reference, of: row.record.id) == agreement ? row : nil
    }

    /// Why the cardholder has not agreed to this debit; `nil` = it needs no agreement, or its agreement allows it.
    private func agreementRefusal(of debit: Instruction) throws -> Outcome? {
        guard let agreement = debit.usedAgreement else {
            return debit.kind == .agreementDebit ? .agreementMissing : nil
        }
        guard let row = try signing(of: agreement), row.state == .booked, let terms = row.record.signing,
            row.record.debtorAccount == debit.debtorAccount
        else { return .agreementMissing }
        if terms.validUntil != .none, debit.id.day > terms.validUntil { return .agreementExpired }
        return terms.maximumAmount != 0 && debit.amount > terms.maximumAmount ? .accountLimitExceeded : nil
    }

    private func newRow(_ record: Instruction) throws -> CardRow {
        let last = try book.newest()
        // With the clock, a file that was lost or restored repeats no reference.
        let reference = max((last?.reference ?? 0) + 1, wall.rawValue)
        return CardRow(reference: reference, trace: (last?.trace ?? 0) % 999_999 + 1, time: wall, record: record)
    }

    /// Only the ledger ends a payment. The link's own decline does not: its approval may have come first.
    private mutating func conclude(_ row: CardRow, _ decision: Decision) throws {
        if decision.status == .expired, row.state == .open {
            return try giveUp(row, "the cluster no longer keeps the day of this payment")
        }
        guard decision.status == .decided, let outcome = decision.outcome, outcome.isKept, outcome != .reserved else {
            return
        }
        var row = row
        switch (row.state, outcome.isAccepted) {
        case (.open, true) where row.billing != nil: row.state = .booked
        case (.open, true), (.reversing, true), (.reversed, true):
            return try giveUp(row, "the ledger has accepted a payment that the link has declined")
        case (.booked, false): return try giveUp(row, "the ledger has rejected a payment that it had accepted")
        case (.open, false):
            row.state = .reversing
            row.bindsCard = false
            row.due = now
        default: return
        }
        deadlines[row.reference] = nil
        verdicts[row.reference] = nil
        lostRows.remove(row.reference)
        try book.put(row)
    }

    /// A payment is open again. If its sender repeats it, the link approves it without a second 0200. If the ledger
    /// rejects or voids it, the link reverses it.
    private mutating func lose(_ row: CardRow) throws {
        var row = row
        guard row.state != .unresolved, row.state != .reversing, row.state != .reversed else { return }
        if row.record.refund != nil { return try giveUp(row, "the ledger has lost this refund") }
        // A reversal would give the refunded part back twice.
        if row.refunded > 0 { return try giveUp(row, "the ledger has lost this payment, which has refunds") }
        // Without a billing, an operator has closed the row, and nobody knows whether the card is charged.
        if row.state == .booked, row.billing == nil { return try giveUp(row, "the ledger has lost this payment") }
        if row.state == .booked { verdicts[row.reference] = .accepted }
        row.state = .open
        row.due = now
        lostRows.insert(row.reference)
        try book.put(row)
        outputs.append(.log(.lost, ["id": "\(row.record.id)"]))
    }

    private mutating func giveUp(_ row: CardRow, _ reason: String) throws {
        var row = row
        row.state = .unresolved
        row.bindsCard = false
        deadlines[row.reference] = nil
        verdicts[row.reference] = nil
        try book.put(row)
        outputs.append(.log(.unresolved, ["id": "\(row.record.id)", "reason": reason]))
    }

    // MARK: - What is due

    /// Each row has a time of its own, so none waits for another.
    private mutating func advance(_ row: CardRow) throws {
        var row = row
        if let deadline = deadlines[row.reference], now < deadline {
            row.due = deadline
            return try book.put(row)
        }
        // The pauses grow with the row's age, from 1 s to 30 s.
        let age = wall.milliseconds - min(row.time.milliseconds, wall.milliseconds)
        row.due = now + .milliseconds(min(max(age / 16, 1_000), 30_000))
        if let refund = row.record.refund {
            return try advance(row, refunding: book.row(refund.original))
        } else if row.state == .open {
            deadlines[row.reference] = nil
            let verdict = verdicts[row.reference] ?? .debitDeclined
            outputs.append(.respond(verdict.isAccepted ? row.approval : row.record.rejecting(verdict)))
        } else if isSignedOn {
            outputs.append(.send(row.message(.reversal, payment: row)))
        }
        try book.put(row)
    }

    /// The refund's shard has not checked it against its original.
    private mutating func advance(_ row: CardRow, refunding original: CardRow?) throws {
        var row = row
        guard var original, original.record.refund == nil else {
            return try giveUp(row, "the link does not know the original of this refund")
        }
        if row.state == .open, original.state != .open, original.state != .unresolved {
            let paid = original.record
            let sum = original.refunded + row.record.amount
            guard original.state == .booked, var billing = original.billing, paid.creditor == row.record.id.debtor,
                row.record.amount > 0, sum <= paid.amount
            else { return try giveUp(row, "this refund does not fit its original") }
            // Only sums are rounded, so the parts add up to what the cardholder has paid.
            func share(_ part: UInt64) -> UInt64 {
                UInt64(UInt128(billing.amount) * UInt128(part) / UInt128(paid.amount))
            }
            billing.amount = share(sum) - share(original.refunded)
            row.state = .refunding
            row.billing = billing
            original.refunded = sum
            try book.put(original)
        }
        if row.state == .refunding, isSignedOn { outputs.append(.send(row.message(.refund, payment: original))) }
        try book.put(row)
    }

    private mutating func watchConnection() {
        guard let heardAt else { return }
        if now - heardAt >= Self.echoInterval * 2 { return disconnect() }
        guard now >= nextNetworkMessage, !isSignedOn || now - heardAt >= Self.echoInterval else { return }
        nextNetworkMessage = now + .seconds(1)
        networkTrace = networkTrace % 999_999 + 1
        var message = CardMessage(.network, [.transmitted: wall.cardText, .networkCode: isSignedOn ? "301" : "001"])
        message.set(.trace, networkTrace)
        outputs.append(.send(message))
    }

    private mutating func disconnect() {
        heardAt = nil
        isSignedOn = false
        outputs.append(.disconnect)
    }

    // MARK: - The issuer

    private mutating func receive(_ bytes: [UInt8]) throws {
        let message: CardMessage
        do { message = try CardMessage(decoding: bytes) } catch { return refuseMalformed(error) }
        if heardAt != nil { heardAt = now }
        switch message.kind {
        case .network:
            // 002 signs off.
            if message[.networkCode] == "002" { isSignedOn = false }
            outputs.append(.send(message.response(code: "00")!))
        case .networkResponse:
            guard message[.responseCode] == "00" else { return refuse("the issuer declines the sign-on or echo") }
            guard message[.networkCode] == "001", heardAt != nil, !isSignedOn else { return }
            isSignedOn = true
            outputs.append(.log(.signedOn, [:]))
            try book.makeDue()
        case .verification, .request, .refund, .reversal:
            refuse("the link takes no \(message.kind.rawValue)")
            outputs.append(.send(message.response(code: "12")!))
        case .verificationResponse, .response, .refundResponse, .reversalResponse:
            let reference = message[.reference].flatMap { UInt64($0, radix: 36) }
            guard let reference, let row = try book.row(reference: reference), message.number(.trace) == row.trace
            else { return refuse("the link has sent no request for this \(message.kind.rawValue)") }
            try message.kind == row.requestKind.response ? decide(row, by: message) : confirm(row, by: message)
        }
    }

    private mutating func decide(_ row: CardRow, by response: CardMessage) throws {
        // If a late response has charged the card, the reversal of this row undoes that.
        guard let deadline = deadlines[row.reference], now < deadline else {
            return refuse("the \(response.kind.rawValue) is late or repeated", row)
        }
        var row = row
        var code = response[.responseCode] ?? ""
        // Card networks also approve an account verification with 85, "no reason to decline".
        if row.requestKind == .verification, code == "00" || code == "85" {
            row.billing = CardRow.Billing(amount: 0, rate: 0, currency: UInt64(row.record.currency))
            code = "00"
        } else if code == "00" {
            if response.number(.amount) == row.record.amount, response.number(.currency) == UInt64(row.record.currency),
                let amount = response.number(.billingAmount), let rate = response.number(.billingRate),
                let currency = response.number(.billingCurrency), currency > 0
            {
                row.billing = CardRow.Billing(amount: amount, rate: rate, currency: currency)
            } else {
                refuse("the approval has another amount or currency, or lacks field 6, 10 or 51", row)
                code = ""
            }
        }
        verdicts[row.reference] = code == "00" ? .accepted : Self.declineReasons[code] ?? .debitDeclined
        deadlines[row.reference] = nil
        try advance(row)
    }

    private mutating func confirm(_ row: CardRow, by response: CardMessage) throws {
        var row = row
        if row.state.isFinished { return }
        let awaited: [CardRow.State: CardMessage.Kind] = [.refunding: .refundResponse, .reversing: .reversalResponse]
        guard response.kind == awaited[row.state] else {
            return refuse("the link has sent no request for this \(response.kind.rawValue)", row)
        }
        guard response[.responseCode] == "00" else {
            return refuse("the \(response.kind.rawValue) has the code \(response[.responseCode] ?? "none")", row)
        }
        row.state = row.state == .refunding ? .booked : .reversed
        try book.put(row)
    }

    private mutating func refuseMalformed(_ error: CardMessage.FormatError) {
        // The rest of a flood must not fill the log.
        guard heardAt != nil else { return }
        refuse("\(error)")
        if now >= malformed.until { malformed = (0, now + .seconds(1)) }
        malformed.count += 1
        if malformed.count >= Self.malformedLimit { disconnect() }
    }

    private mutating func refuse(_ reason: String, _ row: CardRow? = nil) {
        var fields = ["reason": reason]
        fields["id"] = row?.record.id.description
        outputs.append(.log(.refused, fields))
    }
}

extension BusinessDay {
    /// The days of its calendar year.
    fileprivate var year: ClosedRange<BusinessDay> {
        let year = civil.year
        return
            (BusinessDay(year: year, month: 1, day: 1) ?? self)...(BusinessDay(year: year, month: 12, day: 31) ?? self)
    }
}
