import SuanpanClearingModel
import SuanpanTestKit
import Testing

/// An FX provider has a participant for each currency. It authorises both legs.
@Suite("Two currencies in one cluster")
struct ExchangeTests {
    @Test("the payee's money is reserved before the payer pays, and both get what they want")
    func exchange() throws {
        let driver = ShardDriver()
        let euros = [3, 4].map { Participant(id: ParticipantID($0), kind: .bank, currency: 978, netDebitCap: 10_000) }
        driver.load([bank(1, netDebitCap: 70_000), bank(2, netDebitCap: 0)] + euros)
        driver.open(testDay)
        let sourceLeg = Instruction.sourceLeg(
            payment(1, 2, 0, sequence: 1).id, paying: 62_000, currency: 156, to: ParticipantID(2),
            for: ExchangeOrder(amount: 8_000, payee: ParticipantID(4), provider: ParticipantID(3)),
            timeout: .tenths(600))
        let destinationLeg = try #require(sourceLeg.destinationLeg(in: 978))
        let outcomes = [sourceLeg, destinationLeg, sourceLeg.accepting, destinationLeg.accepting].map {
            driver.decide($0).outcome
        }
        #expect(outcomes == [.reserved, .reserved, .accepted, .accepted])
        #expect((UInt32(1)...4).map { driver.money($0)[0] } == [8_000, 62_000, 2_000, 18_000])
        // No payment mixes the two.
        #expect(driver.decide(payment(1, 4, 1, sequence: 2)).outcome == .currencyNotAccepted)
    }
}
