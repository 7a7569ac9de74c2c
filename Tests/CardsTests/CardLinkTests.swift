import Foundation
import NIOCore
import SuanpanCards
import SuanpanClearingModel
import SuanpanSQL
import SuanpanWire
import Testing

/// Single rules of the link, with its real file.
final class CardLinkTests {
    private let folder = FileManager.default.temporaryDirectory.appending(path: "cards-\(UUID())").path
    private var file: CardFile
    private var link: CardLink
    private var issuer = SimulatedIssuer()
    /// In milliseconds.
    private var now: UInt64 = 0

    init() throws {
        try SQLite.makeFolder(folder)
        file = try CardFile(path: "\(folder)/link.sqlite")
        link = try CardLink(network: network, yearLimit: 10_000, book: file)
        try signOn()
    }

    deinit { try? FileManager.default.removeItem(atPath: folder) }

    @discardableResult
    private func step(_ inputs: CardLink.Input..., after time: UInt64 = 0) throws -> [CardLink.Output] {
        now += time
        return try file.transaction { try link.step(inputs, at: now) }
    }

    @discardableResult
    private func see(_ record: Instruction, _ outcome: Outcome) throws -> [CardLink.Output] {
        try step(.events([PaymentNotification(Decision(outcome), record)]))
    }

    @discardableResult
    private func answer(_ message: CardMessage, _ change: (inout CardMessage) -> Void = { _ in }) throws -> [CardLink
        .Output]
    {
        var response = issuer.respond(to: message)!
        change(&response)
        return try step(.received(response.encoded()))
    }

    @discardableResult
    private func signOn() throws -> [CardLink.Output] {
        let outputs = try step(.connected)
        return try outputs + answer(outputs.sent(.network))
    }

    private func restart(with name: String = "link") throws -> [CardLink.Output] {
        file = try CardFile(path: "\(folder)/\(name).sqlite")
        link = try CardLink(network: network, yearLimit: 10_000, book: file)
        return try signOn()
    }

    @discardableResult
    private func pay(_ payment: Instruction) throws -> CardMessage {
        let request = try see(payment, .reserved).sent(.request)
        #expect(try answer(request) == [.respond(payment.accepting)])
        #expect(try step(.decision(payment.id, Decision(.accepted))) == [])
        return request
    }

    private func state(_ record: Instruction) throws -> CardRow.State? { try file.row(record.id)?.state }

    @Test(arguments: [
        ("51", Outcome.accountInsufficientFunds), ("43", .accountBlocked), ("61", .accountLimitExceeded),
        ("54", .debtorAccountClosed), ("1A", .payerNotVerified), ("10", .debitDeclined),
    ])
    func responseCodesAreBankReasons(code: String, reason: Outcome) throws {
        let request = try see(cardPayment(1), .reserved).sent(.request)
        #expect(try answer(request) { $0[.responseCode] = code } == [.respond(cardPayment(1).rejecting(reason))])
    }

    private func signing(_ sequence: UInt64, paying amount: UInt64 = 0, until: BusinessDay = .none) -> Instruction {
        var signing = cardPayment(sequence, amount: amount)
        signing.makeSigning(maximumAmount: 500, validUntil: until)
        return signing
    }

    /// Lets the issuer approve a signing, and returns the number of its agreement.
    private func approve(_ signing: Instruction) throws -> UInt64 {
        let request = try see(signing, .reserved).sent(signing.amount == 0 ? .verification : .request)
        let number = try #require(request[.agreement].flatMap { UInt64($0.dropFirst()) })
        #expect(try answer(request) == [.respond(signing.accepting(agreement: number))])
        return number
    }

    private func declines(_ payment: Instruction, under number: UInt64, as reason: Outcome) throws -> Bool {
        var debit = payment
        debit.agreement = number
        return try see(debit, .reserved) == [.respond(debit.rejecting(reason))]
    }

    @Test(arguments: [0, 900] as [UInt64])
    func aBoundCardPaysWithinItsTermsUntilTheEnd(first: UInt64) throws {
        let later = BusinessDay(today.rawValue + 500)
        let signing = signing(1, paying: first, until: later)
        let number = try approve(signing)
        #expect(try declines(cardPayment(2, amount: 1), under: number, as: .agreementMissing))
        try see(signing.accepting(agreement: number), .accepted)
        _ = try restart()

        var foreign = cardPayment(3, amount: 1)
        foreign.id = TransactionID(debtor: network, instructing: ParticipantID(2), day: today, sequence: 3)
        #expect(try declines(foreign, under: number, as: .agreementMissing))
        #expect(try declines(cardPayment(4, amount: 1, card: 7), under: number, as: .agreementMissing))
        #expect(try declines(cardPayment(5, amount: 501), under: number, as: .accountLimitExceeded))
        #expect(try declines(cardPayment(6, amount: 1, day: later.next), under: number, as: .agreementExpired))

        func end(_ about: TransactionID, by sender: ParticipantID) throws {
            let id = TransactionID(debtor: sender, instructing: sender, day: today, sequence: 1)
            try see(.notice(Notice(.agreementEnd, to: network, about: about, agreement: number), id: id), .noted)
        }
        // Neither a stranger nor the deletion of old rows ends the agreement.
        try end(signing.id, by: ParticipantID(2))
        try end(foreign.id, by: ParticipantID(2))
        try file.deleteSome(before: later)
        var debit = cardPayment(7, amount: 500, day: later)
        debit.agreement = number
        #expect(try pay(debit)[.agreement] == "D\(number)")
        try end(signing.id, by: acquirer)
        #expect(try declines(cardPayment(8, amount: 1), under: number, as: .agreementMissing))
    }

    @Test func aFailedSigningIsReversedAndBindsNothing() throws {
        let number = try approve(signing(1))
        let reversal = try see(signing(1), .debtorTimeout).sent(.reversal)
        #expect(reversal[.original]?.hasPrefix("0100") == true)
        try answer(reversal) { $0.kind = .response }
        #expect(try state(signing(1)) == .reversing)
        #expect(try declines(cardPayment(2, amount: 1), under: number, as: .agreementMissing))
    }

    @Test func aLostPaymentThatComesAgainChargesTheCardOnce() throws {
        let payment = cardPayment(1)
        try pay(payment)
        #expect(try step(.lost(payment.id)) == [.log(.lost, ["id": "\(payment.id)"]), .respond(payment.accepting)])
        #expect(try step(.decision(payment.id, Decision(.accepted, .notFound))) == [] && state(payment) == .open)
        #expect(try see(payment, .reserved) == [.respond(payment.accepting)])
        #expect(try see(payment.accepting, .accepted) == [] && state(payment) == .booked)
    }

    @Test func aLostPaymentThatFailsIsReversed() throws {
        let payment = cardPayment(1)
        try pay(payment)
        try step(.lost(payment.id))
        try answer(see(payment.expiring, .debtorTimeout).sent(.reversal))
        #expect(try state(payment) == .reversed)
    }

    @Test func lostRefundsAndLostPaymentsWithRefundsNeedAnOperator() throws {
        let (payment, back) = (cardPayment(1), refund(2, 100, of: cardPayment(1)))
        try pay(payment)
        try answer(see(back, .accepted).sent(.refund))
        #expect(try file.rows(since: .zero).count == 2)
        #expect(try step(.lost(payment.id), .lost(back.id)).reasons.count == 2)
        #expect(try see(back, .accepted) == [] && see(payment.expiring, .debtorTimeout) == [])
        #expect(try state(payment) == .unresolved && state(back) == .unresolved)
    }

    @Test func aLateApprovalIsRefusedAndReversed() throws {
        let payment = cardPayment(1)
        let request = try see(payment, .reserved).sent(.request)
        #expect(try step(after: 7_999) == [])
        now += 1
        let late = try answer(request)
        #expect(
            late.reasons == ["the 0210 is late or repeated"] && late.last == .respond(payment.rejecting(.debitDeclined))
        )
        for open in [Decision(.reserved), Decision(.notReserved), Decision(.unsupported, .notFound)] {
            #expect(try step(.decision(payment.id, open)) == [])
        }
        let reversal = try step(.decision(payment.id, Decision(.debitDeclined))).sent(.reversal)
        #expect(reversal[.original] == "0200" + "000001" + "1230000000" + "00000000001" + "00000000000")
        #expect(try answer(reversal) { $0[.responseCode] = "96" }.reasons == ["the 0430 has the code 96"])
        #expect(try step(after: 1_000).sent(.reversal) == reversal)
        try answer(reversal)
        #expect(try state(payment) == .reversed && issuer.bookings.values.allSatisfy { $0 == 0 })
    }

    @Test func wrongMessagesApproveNothing() throws {
        let request = try see(cardPayment(1), .reserved).sent(.request)
        #expect(try step(.received([1, 2, 3, 4])).reasons == ["the type is malformed"])
        for (field, value) in [(CardMessage.Field.reference, "ZZZZZZZZZZZZ"), (.trace, "000002")] {
            #expect(try answer(request) { $0[field] = value }.reasons == ["the link has sent no request for this 0210"])
        }
        #expect(try answer(request) { $0.kind = .reversalResponse }.reasons.count == 1)
        #expect(try step(.received(request.encoded())).sent(.response)[.responseCode] == "12")
        let changes: [(CardMessage.Field, String?)] = [
            (.amount, "000000000001"), (.currency, "978"), (.billingRate, nil),
        ]
        for (sequence, (field, value)) in zip(2..., changes) {
            let payment = cardPayment(UInt64(sequence), amount: 2)
            let outputs = try answer(see(payment, .reserved).sent(.request)) { $0[field] = value }
            #expect(outputs.reasons.count == 1 && outputs.last == .respond(payment.rejecting(.debitDeclined)))
        }
    }

    @Test func aRestartDeclinesAndTheLedgerDecides() throws {
        let payment = cardPayment(1)
        try answer(see(payment, .reserved).sent(.request))
        #expect(try restart().contains(.respond(payment.rejecting(.debitDeclined))))
        #expect(try see(payment, .reserved) == [])
        // The refund overtakes the news that the first approval was in time.
        #expect(try see(refund(1, 5_200, of: payment), .accepted) == [])
        try step(.decision(payment.id, Decision(.accepted)))
        #expect(try step(after: 1_000).sent(.refund).number(.billingAmount) == 682)
    }

    @Test func refundsAddUpAtTheOriginalRate() throws {
        let payment = cardPayment(1, amount: 1_001)
        try answer(see(payment, .reserved).sent(.request)) { $0[.billingRate] = "71319999" }
        try see(payment, .accepted)
        now += 29 * 86_400_000
        _ = try restart()
        var billed: [UInt64?] = []
        for (sequence, amount) in zip(1..., [500, 1, 500] as [UInt64]) {
            let back = refund(UInt64(sequence), amount, of: payment)
            let advice = try see(back, .accepted).sent(.refund)
            #expect(advice[.billingRate] == "71319999" && advice.number(.token) == .max)
            billed.append(advice.number(.billingAmount))
            #expect(try answer(advice) + see(back, .accepted) == [] && state(back) == .booked)
        }
        #expect(billed == [65, 1, 66])
    }

    @Test func whatTheLinkCannotKnowWaitsForAnOperator() throws {
        let (paid, forgotten, stray) = (cardPayment(1, amount: 100), cardPayment(2), cardPayment(3, amount: 1))
        try pay(paid)
        try answer(see(forgotten, .reserved).sent(.request))
        #expect(try step(.decision(forgotten.id, Decision(.unsupported, .expired))).reasons.count == 1)
        let wrong = [
            refund(1, 101, of: paid), refund(2, 1, of: paid, by: ParticipantID(2)), refund(3, 1, of: cardPayment(9)),
        ]
        for record in wrong + [stray] { #expect(try see(record, .accepted).reasons.count == 1) }
        #expect(try step(after: 5_000) == [] && file.backlog()[.unresolved]?.count == 5)

        #expect(throws: StoreError.self) { try file.resolve(paid.id, reverses: true) }
        #expect(throws: StoreError.self) { try file.resolve(wrong[0].id, reverses: true) }
        for record in wrong + [stray] { try file.resolve(record.id, reverses: false) }
        try file.resolve(forgotten.id, reverses: true)
        try answer(step().sent(.reversal))
        #expect(try file.unfinished(limit: 9).isEmpty)
    }

    @Test func anOlderFileCreditsARefundOnce() throws {
        let payment = cardPayment(1)
        try pay(payment)
        try CardFile(path: "\(folder)/older.sqlite").put(#require(try file.row(payment.id)))
        let back = refund(1, 200, of: payment)
        let first = try see(back, .accepted).sent(.refund)
        try answer(first)
        now += 1_000
        _ = try restart(with: "older")
        let second = try see(back, .accepted).sent(.refund)
        try answer(second)
        #expect(first[.reference] != second[.reference] && issuer.bookings.values.reduce(0, +) == 5_000)
        #expect(try state(back) == .booked)
    }

    @Test func aLostFileLeavesNoChargeOfAReservedPayment() throws {
        let payment = cardPayment(1)
        try answer(see(payment, .reserved).sent(.request))
        now += 1_000
        _ = try restart(with: "new")
        #expect(try answer(see(payment, .reserved).sent(.request)) == [.respond(payment.rejecting(.debitDeclined))])
        #expect(Array(issuer.bookings.values) == [5_200])
        try answer(see(payment, .debitDeclined).sent(.reversal))
        #expect(try state(payment) == .reversed && Array(issuer.bookings.values) == [0])
    }

    @Test func aBookedPaymentThatIsRejectedWaitsForAnOperator() throws {
        let payment = cardPayment(1)
        try pay(payment)
        #expect(try see(payment, .debtorTimeout).reasons.count == 1 && state(payment) == .unresolved)
        try file.resolve(payment.id, reverses: true)
        try answer(step().sent(.reversal))
        #expect(Array(issuer.bookings.values) == [0])
    }

    @Test func aGapStaysUntilItIsClosed() throws {
        #expect(try !file.hasGap())
        for _ in 1...2 { try file.openGap() }
        _ = try restart()
        #expect(try file.hasGap())
        try file.closeGap()
        #expect(try !file.hasGap())
    }

    @Test func aFloodOfMalformedMessagesEndsTheConnection() throws {
        for _ in 1...20 { #expect(try !step(.received([1]), after: 200).contains(.disconnect)) }
        let outputs = try link.step(Array(repeating: .received([1]), count: 100), at: now + 1_000)
        #expect(outputs.reasons.count == 10 && outputs.last == .disconnect && !link.isSignedOn)
    }

    @Test func aLongFrameIsRefusedByItsLength() throws {
        var (longest, longer) = (ByteBuffer(bytes: [8, 0]), ByteBuffer(bytes: [8, 1]))
        #expect(try longest.readCardFrame() == nil)
        longest.writeRepeatingByte(0, count: 2_048)
        #expect(try longest.readCardFrame()?.count == 2_048)
        #expect(throws: CardMessage.FormatError.self) { try longer.readCardFrame() }
    }

    @Test func aCardsYearIsLimited() throws {
        func isOver(_ payment: Instruction) throws -> Bool {
            try see(payment, .reserved) == [.respond(payment.rejecting(.accountLimitExceeded))]
        }
        try pay(cardPayment(1, amount: 6_000, day: BusinessDay(year: 2026, month: 1, day: 1)!))
        #expect(try !isOver(cardPayment(2, amount: 4_000)) && isOver(cardPayment(3, amount: 1)))
        #expect(try !isOver(cardPayment(4, card: 7)) && !isOver(cardPayment(5, day: today.next.next)))
        try see(cardPayment(2, amount: 4_000), .debtorTimeout)
        #expect(try !isOver(cardPayment(6, amount: 4_000)))

        try pay(cardPayment(7, day: BusinessDay(year: 2028, month: 6, day: 1)!))
        #expect(try file.newest()?.trace == 6 && file.unfinished(limit: 9).count == 4, "open rows stay for ever")
        #expect(try file.row(cardPayment(1, day: BusinessDay(year: 2026, month: 1, day: 1)!).id) == nil)
    }

    @Test func echoesFindADeadConnection() throws {
        #expect(try step(after: 9_999) == [])
        let echo = try step(after: 1).sent(.network)
        #expect(echo[.networkCode] == "301")
        #expect(try step(.received(echo.encoded())).sent(.networkResponse)[.responseCode] == "00")
        #expect(try step(after: 19_999).sent(.network)[.networkCode] == "301" && step(after: 1) == [.disconnect])
        #expect(try see(cardPayment(1), .reserved) == [.respond(cardPayment(1).rejecting(.debitDeclined))])
        #expect(try state(cardPayment(1)) == nil, "an outage must not pile up reversals")
    }

    @Test func traceNumbersWrapAndBadRowsBlockNobody() throws {
        try pay(cardPayment(1, amount: 1))
        for sequence in 2...301 as ClosedRange<UInt64> {
            let payment = cardPayment(sequence, amount: 1)
            try step(
                .events([
                    PaymentNotification(Decision(.reserved), payment),
                    PaymentNotification(Decision(.debtorTimeout), payment),
                ]))
        }
        let database = try SQLite(path: "\(folder)/link.sqlite", setUp: [])
        try database.run("UPDATE rows SET record = x'00' WHERE trace = 2")
        try database.run("UPDATE rows SET trace = 999999 WHERE trace = 301")
        // The issuer confirms none of them. All but the damaged one have their turn again.
        let repeated = try step(after: 1_000) + step()
        #expect(Set(repeated).count == 299 && repeated.count == 299)
        #expect(try state(cardPayment(2)) == .unresolved && pay(cardPayment(302))[.trace] == "000001")
    }
}

extension [CardLink.Output] {
    /// The only message of this kind.
    fileprivate func sent(_ kind: CardMessage.Kind) throws -> CardMessage {
        let messages = compactMap { if case .send(let message) = $0, message.kind == kind { message } else { nil } }
        try #require(messages.count == 1, "\(self)")
        return messages[0]
    }

    fileprivate var reasons: [String] {
        compactMap { if case .log(_, let fields) = $0 { fields["reason"] } else { nil } }
    }
}
