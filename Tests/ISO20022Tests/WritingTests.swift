import SuanpanClearingModel
import SuanpanISO20022
import Testing

struct WritingTests {
    private static let agents = AgentDirectory([
        ParticipantProfile(participant: ParticipantID(7), name: "Payer", bic: "PAYRCNBJXXX"),
        ParticipantProfile(participant: ParticipantID(8), name: "Payee", bic: "PAYECNBJ"),
    ])
    private let id = TransactionID("7-7-20261123-1")!

    private func written(account: String, amount: UInt64 = 5_200, reference: String = uetr, xml: String?) throws
        -> String
    {
        let record = Instruction(id: id, kind: .payout, amount: amount, currency: 156, creditor: ParticipantID(8))
        var details = PaymentDetails(
            debtor: Customer(name: nil, account: "DE89370400440532013000"),
            creditor: Customer(name: nil, account: account),
            text: nil)
        if let xml { details.add(xml: xml, of: record, reference: reference) }
        let payment = ReportedPayment(record, nil, reference: reference, details: details)
        return try #require(payment).transfer(Self.agents).document
    }

    /// A participant that uses the client protocol can store any XML with its payment.
    @Test func storedXMLCannotContradictTheLedger() throws {
        let xml = try transfers(pacs008())[0].canonical()
        let smaller = try transfers(written(account: "62220001", amount: 1, xml: xml))[0]
        #expect(smaller.amount.units == 1 && smaller.creditor.name == "Secret Name")
        for text in [
            try written(account: "777", xml: xml), try written(account: "777", xml: "<a"),
            try written(account: "62220001", reference: "other", xml: xml),
        ] {
            let transfer = try transfers(text)[0]
            #expect(transfer.creditor.name == nil && transfer.identification.transaction == id.clearingReference)
        }
    }

    @Test func aRejectionAlwaysHasAReference() throws {
        let nameless = try InboundMessage(Array(pacs008().replacing("M-1", with: "").utf8))
        let rejection = MessageError(.invalidContent, "").rejection(of: nameless.id, time: .zero)
        #expect(rejection.document.contains("<Ref>NOTPROVIDED</Ref>"))
    }

    @Test func accounts() throws {
        let long = String(repeating: "7", count: 35)
        for (account, element) in [
            ("gb82 west 1234 5698 7654 32", "<IBAN>GB82WEST12345698765432</IBAN>"),
            ("GB83WEST12345698765432", "<Id>GB83WEST12345698765432</Id>"), (long, "<Id>\(long)</Id>\n        </Prxy>"),
        ] {
            #expect(try written(account: account, xml: nil).contains(element))
        }
    }

    @Test func onlyAFinalOutcomeIsRejected() {
        func code(_ outcome: Outcome) -> TransactionStatus.Code {
            let decision = Decision(
                outcome: outcome, status: .decided, slot: 0, window: .zero, index: .zero, shard: .directory,
                ledgerTime: .zero)
            return TransactionStatus(.queryOrVoid(id), decision).code
        }
        #expect(code(.accepted) == .accepted && code(.creditorTimeout) == .rejected && code(.voided) == .rejected)
        #expect(code(.reserved) == .pending && code(.dayNotOpen) == .pending)
        #expect(TransactionStatus(.queryOrVoid(id), nil).code == .pending)
    }

    @Test func agentsAreFoundByBICMemberIDOrNumber() throws {
        func profile(_ id: UInt32, _ bic: String, _ member: String = "") -> ParticipantProfile {
            .init(
                participant: .init(id), name: "A", bic: bic, clearingSystem: member.isEmpty ? "" : "CNAPS",
                memberID: member)
        }
        var directory = AgentDirectory([
            profile(1, "AAAACNBJ", "01"), profile(2, "BBBBCNBJ"), profile(3, "BBBBCNBJXXX"),
        ])
        func found(_ fields: String) throws -> [UInt32] {
            let transfer = try transfers(pacs008().replacing("<BICFI>PAYECNBJ</BICFI>", with: fields))[0]
            return directory.participants(transfer.receiver, in: transfer.amount.currency).map(\.rawValue).sorted()
        }
        func member(_ system: String, _ id: String) -> String {
            "<ClrSysMmbId>\(system)<MmbId>\(id)</MmbId></ClrSysMmbId>"
        }
        #expect(try found("<BICFI>AAAACNBJXXX</BICFI>") == [1] && found("<BICFI>AAAACNBJ001</BICFI>") == [])
        #expect(try found(member("<ClrSysId><Cd>CNAPS</Cd></ClrSysId>", "01")) == [1] && found(member("", "01")) == [1])
        #expect(try found(member("<ClrSysId><Cd>USABA</Cd></ClrSysId>", "01")) == [] && found(member("", "1")) == [])
        #expect(try found(member("<ClrSysId><Prtry>SUANPAN</Prtry></ClrSysId>", "3")) == [3])
        let cnaps = member("<ClrSysId><Cd>CNAPS</Cd></ClrSysId>", "01")
        #expect(
            try found("<BICFI>BBBBCNBJ</BICFI>" + cnaps) == [] && found("<BICFI>AAAACNBJ001</BICFI>" + cnaps) == [1])
        #expect(
            try found("<BICFI>ELSEDEFF</BICFI>" + cnaps) == []
                && found("<BICFI>ELSEDEFF</BICFI>" + member("", "01")) == [])
        #expect(try found("<BICFI>BBBBCNBJ</BICFI>") == [2, 3])
        directory.currencies[ParticipantID(2)] = 840
        #expect(try found("<BICFI>BBBBCNBJ</BICFI>") == [3])
    }
}
