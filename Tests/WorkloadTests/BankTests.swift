import SuanpanClearingModel
import SuanpanSimulatedBanks
import SuanpanTestKit
import SuanpanWorkload
import Testing

@Suite("Simulated banks")
struct BankTests {
    private func request(_ sequence: UInt64, time: UInt16 = 30) -> Instruction {
        var request = payment(17, 2, 5_200, sequence: sequence, instructing: 1)
        request.authorisedBy = .debtor
        request.timeoutOrReason = time
        (request.debtorAccount, request.agreement) = (9, EarlierAgreement.number(account: 9))
        return request
    }

    @Test("without settings, a bank approves at once")
    func plain() {
        let plain = BankBehaviour().responses(to: request(1), at: 0)
        #expect(plain.first?.delayMilliseconds == 0)
        #expect(plain.first?.reason == nil && plain.second == nil)
    }

    @Test("responses have the shares and delays of the settings, and the same request gets the same responses")
    func shares() {
        var behaviour = BankBehaviour()
        (behaviour.medianMilliseconds, behaviour.tailMilliseconds) = (50, 200)
        behaviour.declines = [.init(.accountInsufficientFunds, share: 0.03), .init(.accountBlocked, share: 0.01)]
        (behaviour.contradicting, behaviour.repeated) = (0.02, 0.05)
        let count = 100_000
        let all = (0..<count).map { behaviour.responses(to: request(UInt64($0)), at: 1) }
        #expect(all[7] == behaviour.responses(to: request(7), at: 9))

        func expect(_ share: Double, _ matches: (BankResponses) -> Bool) {
            let found = Double(all.filter(matches).count) / Double(count)
            #expect(abs(found - share) < 0.005, "\(found) instead of \(share)")
        }
        expect(0.03) { $0.first?.reason == .accountInsufficientFunds }
        expect(0.01) { $0.first?.reason == .accountBlocked }
        expect(0.96) { $0.first != nil && $0.first?.reason == nil }
        expect(0.02) { $0.second != nil && ($0.second?.reason == nil) != ($0.first?.reason == nil) }
        expect(0.05) { $0.second != nil && $0.second?.reason == $0.first?.reason }

        let delays = all.compactMap { $0.first?.delayMilliseconds }.sorted()
        #expect((48...52).contains(delays[count / 2]), "half of the answers")
        #expect((190...210).contains(delays[count * 99 / 100]), "99% of the answers")
    }

    @Test("usual banks respond within 20 to 200 ms, and decline 4%")
    func usual() {
        let all = (0..<50_000).compactMap { BankBehaviour.usual.responses(to: request($0), at: 1).first }
        let rejected = Double(all.count { $0.reason != nil }) / 50_000
        let inTime = Double(all.count { (20...200).contains($0.delayMilliseconds) }) / 50_000
        #expect(abs(rejected - 0.04) < 0.004 && inTime > 0.96, "\(rejected) \(inTime)")
    }

    @Test("a late response comes after the time of the payment, and after the bank's own response timeout")
    func late() {
        var behaviour = BankBehaviour()
        behaviour.late = 1
        #expect(behaviour.responses(to: request(1), at: 0).first?.delayMilliseconds == 3_500)
        #expect(behaviour.responses(to: request(1, time: 2), at: 0).first?.delayMilliseconds == 1_500)
    }

    @Test("a bank does not respond during its outage")
    func outage() {
        var behaviour = BankBehaviour()
        behaviour.outage = 10..<20
        let isSilent = [9.9, 10, 19.9, 20].map { behaviour.responses(to: request(1), at: $0).first == nil }
        #expect(isSilent == [false, true, true, false])
    }

    @Test("a line for every second fits the screen")
    func text() {
        var (earlier, now) = (BankResult(), BankResult())
        (earlier.requests, earlier.approved, earlier.declined) = (100, 90, 10)
        (now.requests, now.approved, now.declined) = (80_100, 79_090, 1_010)
        let shown = BankResult.heading + "\n" + now.text(second: 12, since: earlier)
        let expected = """
            time     requests  responses  approved  declined     late     open
            12 s:       80000      80000     79000      1000        0    80100
            """
        #expect(shown == expected)
    }

    @Test("the result shows the bookings if the banks are notified of them")
    func bookings() {
        var result = BankResult()
        #expect(!result.table.contains("paid or received"))
        result.notified = 7
        #expect(result.table.hasSuffix("\npaid or received   7\n"))
    }
}
