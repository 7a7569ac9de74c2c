import SuanpanClearingModel
import SuanpanCodes
import SuanpanDigests
import SuanpanGatewayModel
import SuanpanText
import Testing

struct WalletOrderTests {
    private let key = AccountKey(text: String(repeating: "07", count: 32))!
    private let providers = [ParticipantID(4), ParticipantID(5)]
    private let shop = Merchant(
        id: MerchantID(5_005), acquirer: ParticipantID(2), account: 9_005, category: 5_499, name: "Tea", city: "Wuxi")

    private func submission(_ reference: String = "42", to shop: Merchant? = nil, amount: Int = 7_750) throws
        -> Submission
    {
        let body = #"""
            {"code": "x", "amount": "\#(amount)", "price": "1000", "priceCurrency": "EUR", "text": "tea",
             "debtor": {"account": "DE89370400440532013000", "name": "Zoë"}}
            """#
        let unclaimed = try WalletOrder(json: Array(body.utf8)).submission(
            PaymentID("3-3-20261123-\(reference)")!, paying: shop ?? self.shop, in: CurrencyCode(letters: "CNY")!,
            bill: "INV-1", through: (ParticipantID(4), ParticipantID(5)), key: key)
        var record = unclaimed.record
        record.bill = BillName("INV-1")!.id(at: self.shop.acquirer, on: record.id.day)
        record.acceptBy = 1
        return try Submission(record, unclaimed.message, key: key)
    }

    @Test func aRetryIsKnownAfterTheMerchantHasMoved() throws {
        let first = try submission()
        #expect(first.record.order == ExchangeOrder(amount: 7_750, payee: shop.acquirer, provider: ParticipantID(5)))
        var moved = shop
        moved.account = 7
        #expect(try submission().record == first.record && submission(to: moved).isRetry(of: first.record))
        moved.id = MerchantID(5_006)
        #expect(
            try !submission(to: moved).isRetry(of: first.record) && !submission(amount: 7_749).isRetry(of: first.record)
        )
    }

    @Test func aMessageNamesOnlyTheBillOfItsRecord() throws {
        let source = try submission("order-1")
        #expect(Message(bytes: source.bytes, of: source.record, key: key) == source.message)
        var other = source.record
        for bill in [nil, BillName("INV-2")?.id(at: shop.acquirer, on: other.id.day)] {
            other.bill = bill
            #expect(Message(bytes: source.bytes, of: other, key: key) == nil && !source.isRetry(of: other))
        }
    }

    @Test func bothLegsHaveOneMessageWhichMustFitThem() throws {
        let source = try submission()
        let destination = try #require(source.record.destinationLeg(in: 156))
        func message(of record: Instruction) -> Message? {
            Message(bytes: source.bytes, of: record, key: key, providers: providers)
        }
        #expect(message(of: source.record) == source.message)
        let view = JSONWriter.text(PaymentView(destination, nil, message: message(of: destination)))
        for part in [
            #""id":"\#(destination.id)""#, #""sourceLeg":"3-3-20261123-42""#, #""merchant":"5005""#,
            #""bill":"INV-1""#, #""debtor":{"name":"Zoë","participant":5}"#, #""amount":"7750""#,
        ] {
            #expect(view.contains(part), "\(view)")
        }

        // A wallet that speaks the client protocol pays less than its message says, or takes another's message.
        var (less, other) = try (submission(amount: 1).record, submission("43").record)
        (less.digest, other.digest) = (source.record.digest, source.record.digest)
        for record in [less, other] {
            #expect(message(of: record) == nil && message(of: record.destinationLeg(in: 156)!) == nil)
        }
        #expect(message(of: source.record.destinationLeg(in: 392)!) == nil)
    }

    @Test func aStrangersPayoutGetsNoMessageOfASourceLeg() throws {
        let source = try submission()
        var forged = try #require(source.record.destinationLeg(in: 156))
        forged.id = source.record.id.destinationLeg(by: ParticipantID(9))
        #expect(forged.sourceLegID == source.record.id && forged.sourceLegID(ifPaidBy: providers) == nil)
        #expect(Message(bytes: source.bytes, of: forged, key: key, providers: providers) == nil)
    }

    @Test func aCreditNamesOnlyTheMerchantThatItPays() throws {
        let source = try submission()
        let destination = try #require(source.record.destinationLeg(in: 156))
        func isNamed(_ shop: Merchant?) throws -> Bool {
            var message = try #require(Message(bytes: source.bytes, of: destination, key: key, providers: providers))
            #expect(message.destination?.merchantID == self.shop.id)
            message.checkMerchant(shop, paidBy: destination)
            return JSONWriter.text(PaymentView(destination, nil, message: message)).contains("merchant")
        }
        var (otherAccount, otherAcquirer) = (shop, shop)
        (otherAccount.account, otherAcquirer.acquirer) = (7, ParticipantID(1))
        #expect(try [shop, otherAccount, otherAcquirer, nil].map(isNamed) == [true, false, false, false])
    }

    @Test func anExchangeIsAcceptedOnlyWithItsDestinationLeg() throws {
        let source = try submission()
        func status(_ outcome: Outcome, _ destination: PaymentView.Status) -> PaymentView.Status {
            let decision = Decision(
                outcome: outcome, status: .decided, slot: 0, window: .zero, index: .zero, shard: ShardID(1),
                ledgerTime: .zero)
            return ExchangeView(PaymentView(source, decision), destination: destination).status
        }
        for destination in [PaymentView.Status.accepted, .pending, .rejected] {
            #expect(status(.accepted, destination) == destination)
        }
        #expect(status(.reserved, .pending) == .pending && status(.creditorTimeout, .pending) == .rejected)
    }
}
