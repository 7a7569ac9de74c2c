import SuanpanClearingModel
import SuanpanGatewayStore
import SuanpanTestKit
import SuanpanWire
import Testing

/// Payers at bank 17 sign agreements with institution 1.
@Suite(.serialized)
struct StoredAgreementTests {
    private func line(_ record: Instruction, _ outcome: Outcome) -> PaymentNotification {
        let decision = Decision(
            outcome: outcome, status: .decided, slot: 0, window: .zero, index: .zero, shard: ShardID(1),
            ledgerTime: noon
        )
        return PaymentNotification(decision, record)
    }

    private func signing(_ number: UInt64, at bank: UInt32 = 17, _ outcome: Outcome = .accepted) -> PaymentNotification
    {
        var record = payment(bank, 1, 0, sequence: 1, instructing: 1)
        record.makeSigning(maximumAmount: 0, validUntil: .none)
        return line(record.accepting(agreement: number), outcome)
    }

    private func end(_ number: UInt64, from sender: UInt32, to recipient: UInt32) -> PaymentNotification {
        let about = signing(number).payment.id
        let notice = Notice(.agreementEnd, to: ParticipantID(recipient), about: about, agreement: number)
        return line(.notice(notice, id: payment(sender, 1, 0, sequence: 2).id), .noted)
    }

    @Test(arguments: Place.kinds)
    func anEndCountsInAnyOrderAndForEver(kind: Place.Kind) async throws {
        let place = try await Place(kind)
        let (store, other) = try (place.open(), place.open())
        let ids = (1...4).map { AgreementID($0, of: signing($0).payment.id) }
        try await store.keepAgreements(in: [end(1, from: 17, to: 1), signing(2), signing(3), signing(4, .voided)])
        try await other.keepAgreements(in: [1, 2, 2, 4].map { end($0, from: 1, to: 17) })
        try await other.keepAgreements(in: [signing(1), signing(2), end(3, from: 2, to: 17), end(3, from: 1, to: 2)])
        try await store.delete(before: BusinessDay(testDay.rawValue + 1_000))
        #expect(try await store.ended(among: ids) == Set(ids.prefix(2)))
        let kept = try await store.agreements(of: ParticipantID(17), after: nil, limit: 9)
        #expect(kept.map { $0.end?.payment.id.instructing.rawValue } == [17, 1, nil])
        withExtendedLifetime(place) {}
    }

    @Test(arguments: Place.kinds)
    func eachSideListsItsOwnInPages(kind: Place.Kind) async throws {
        let place = try await Place(kind)
        let store = try place.open()
        try await store.keepAgreements(in: (1...300).map { signing($0) } + [signing(.max, at: 18), signing(5, at: 1)])
        func page(of party: UInt32, after: String = "") async throws -> [String] {
            try await store.agreements(of: ParticipantID(party), after: AgreementID(after), limit: 2).map { "\($0.id)" }
        }
        #expect(try await page(of: 1) == ["17-1-1", "17-1-2"])
        #expect(try await page(of: 1, after: "17-1-299") == ["17-1-300", "18-1-\(UInt64.max)"])
        #expect(try await page(of: 17, after: "17-1-299") == ["17-1-300"])
        #expect(try await page(of: 2) == [])
        withExtendedLifetime(place) {}
    }
}
