import SuanpanAudit
import SuanpanClearingModel
import SuanpanLedger
import SuanpanTestKit
import SuanpanWire
import Testing

/// Exchanges of two currencies. Provider 901 has euros, 902 is its participant for yuan, and shop 903 wants euros.
struct ExchangeTests {
    private let cluster = AuditedCluster(seed: 33, rounds: 5)

    init() {
        let people = [
            Participant(id: ParticipantID(901), kind: .fxProvider, currency: 978, netDebitCap: 1_000_000),
            Participant(
                id: ParticipantID(902), kind: .fxProvider, currency: Population.currency, netDebitCap: 1_000_000),
            Participant(id: ParticipantID(903), kind: .bank, currency: 978, netDebitCap: 1_000_000),
        ]
        cluster.commitDirectory(people.map { .participant($0) })
        for shard in 1...cluster.shardCount { cluster.sendDirectory(shard) }
    }

    private func id(_ debtor: ParticipantID) -> TransactionID {
        cluster.nextSequence += 1
        return TransactionID(debtor: debtor, instructing: debtor, day: cluster.day, sequence: cluster.nextSequence)
    }

    private func decide(_ record: Instruction) -> Outcome? { cluster.decide(record).outcome }

    /// What the audit says of debts. Whatever it says, the cluster is sound.
    private func debts() -> [String] {
        cluster.expect(.valid).notes.filter { $0.contains(" owes ") }
            .compactMap { $0.split(separator: ",").first.map(String.init) }
    }

    @Test func theAuditNamesWhoOwes() throws {
        let payer = cluster.population.banks[0].participant
        let sourceLeg = Instruction.sourceLeg(
            id(payer), paying: 7_750, currency: Population.currency, to: ParticipantID(902),
            for: ExchangeOrder(amount: 1_000, payee: ParticipantID(903), provider: ParticipantID(901)),
            timeout: .tenths(Limits.longestTimeout))
        let destinationLeg = try #require(sourceLeg.destinationLeg(in: 978))
        #expect(decide(sourceLeg) == .reserved && debts() == [])
        #expect(decide(sourceLeg.accepting) == .accepted)
        #expect(debts() == ["participant 902 owes CNY 77.50 to participant \(payer)"])
        #expect([destinationLeg, destinationLeg.accepting].map(decide) == [.reserved, .accepted] && debts() == [])

        // The shop gives back a quarter, and then the provider gives back everything.
        #expect(decide(.refund(250, of: destinationLeg, id: id(destinationLeg.creditor))) == .accepted)
        #expect(debts() == ["participant 902 owes CNY 19.37 to participant \(payer)"])
        #expect(decide(.refund(7_750, of: sourceLeg, id: id(sourceLeg.creditor))) == .accepted)
        #expect(debts() == ["participant \(payer) owes CNY 58.13 to participant 902"])
    }
}
