import SuanpanClearingModel
import SuanpanCodes
import SuanpanDigests
import SuanpanGatewayModel
import SuanpanGatewayStore
import SuanpanISO20022
import SuanpanTestKit
import SuanpanWire
import Testing

/// What a gateway derives from one request, and stores. A retry after an upgrade must give the same.
struct FixtureMessages {
    private let key: AccountKey
    private let submission: Submission
    private let name = Array("a sender's reference".utf8)

    init() throws {
        let key = try #require(AccountKey(text: String(repeating: "0123456789abcdef", count: 4)))
        let id = try #require(PaymentID("101-106-20261123-order-1234"))
        let currency = try #require(CurrencyCode(number: 156))
        let message = Message(
            id: id, amount: 500, currency: currency, debtor: Party(account: "6222 0001", name: "王小明"),
            creditor: Party(participant: ParticipantID(102), account: "de89-3704", name: "Zoë"), text: "\"tea\" 1/2")
        let record = Instruction(
            id: id.transaction, kind: .payout, amount: 500, currency: 156, creditor: ParticipantID(102))
        self.key = key
        submission = try Submission(record, message, key: key)
    }

    private var messageKey: MessageKey { MessageKey(id: submission.record.id, digest: submission.digest) }

    private var signing: PaymentNotification {
        var record = payment(101, 106, 0, sequence: 1, instructing: 106)
        record.makeSigning(maximumAmount: 500, validUntil: .none)
        let decision = Decision(
            outcome: .accepted, status: .decided, slot: 2, window: WindowID(1), index: LogIndex(3), shard: ShardID(1),
            ledgerTime: noon)
        return PaymentNotification(decision, record.accepting(agreement: 7))
    }

    /// The files stay as they are while the store is open.
    func write(to fixture: Fixture) async throws {
        let scratch = Fixture()
        let store = try MessageStore(location: scratch.path("store"))
        try await store.put([(key: messageKey, bytes: submission.bytes)])
        _ = try await store.bind([Binding([name], to: [1], day: testDay)], for: ParticipantID(106))
        try await store.keepAgreements(in: [signing])
        try fixture.save(files: scratch.files(in: "store"), in: "store")
        withExtendedLifetime((store, scratch)) {}
    }

    func expectStored(in fixture: Fixture) async throws {
        let store = try MessageStore(location: fixture.path("store"))
        let rows = try await store.get([messageKey])
        let bytes = try #require(rows[0])
        #expect(Message(bytes: bytes, of: submission.record, key: key)?.debtor?.name == "王小明")
        let rivals = try await store.bind([Binding([name], to: [2], day: testDay)], for: ParticipantID(106))
        #expect(rivals == [[[1]]])
        let agreement = try await store.agreement(AgreementID(7, of: signing.payment.id))
        #expect(agreement?.signing == signing)
        withExtendedLifetime(fixture) {}
    }

    func derived() throws -> [String] {
        let record = submission.record
        let bytes: [UInt8] = withUnsafeBytes(of: record) { Array($0) }
        let bill = try #require(BillName("INV-1"))
        let token = BillToken(bill: bill.id(at: record.creditor, on: testDay), secret: 9)
        let slots = SlotMap(shardCount: 16)
        let homes: [UInt16] = (UInt32(1)...20).map { slots.home(of: ParticipantID($0)).rawValue }
        return [
            "payment id: \(record.id), check \(record.reference)",
            "message: \(String(decoding: submission.bytes, as: UTF8.self))",
            "record: \(Digest(of: bytes))",
            "account tokens: \(record.debtorAccount) \(record.creditorAccount)",
            "card token: \(key.token(of: "tok_a_1", at: record.creditor))",
            "alias: \(PaymentID.alias("TX-1"))",
            "ISO 20022 reference: \(Identification.derived(from: "订单 1"))",
            "bill: \(token.text), check \(bill.check)",
            "claims: \(token.claimID(0)) \(token.claimID(1))",
            "note: \(Instruction.note(record.id, resumedBy: signing.payment.id).id)",
            "destination leg: \(record.id.destinationLeg(by: ParticipantID(107)))",
            "agreement: \(AgreementID(7, of: record.id))",
            "home shards: \(homes)",
        ]
    }
}
