import Foundation
import SuanpanClearingModel
import SuanpanWorkload
import Testing

struct OutageTests {
    private enum Event: Equatable {
        case offered, served, failed, withdrawn, pause
        case atBank(until: UInt64)
    }

    /// The outages of shard 1, in milliseconds, as `begin-end`. One that lasts ends with `…`.
    private func outages(_ events: [(UInt64, Event)], at end: UInt64, loadEnds: UInt64 = 60_000) -> [String] {
        var meter = OutageMeter(shards: 3)
        meter.measured = 0..<loadEnds * 1_000_000
        for (milliseconds, event) in events {
            let now = milliseconds * 1_000_000
            switch event {
            case .offered: meter.offered(to: 1, at: now)
            case .served, .failed: meter.ended(in: 1, isServed: event == .served, at: now)
            case .withdrawn: meter.withdraw(from: 1, at: now)
            case .pause: meter.pause()
            case .atBank(let time): meter.awaitBank(in: 1, until: time * 1_000_000, at: now)
            }
        }
        return meter.take(at: end * 1_000_000).map {
            "\(Int(($0.begin * 1_000).rounded()))-\(Int(($0.end * 1_000).rounded()))\($0.isOver ? "" : "…")"
        }
    }

    @Test func aBanksOwnTimeIsNoOutage() {
        let slow: [(UInt64, Event)] = [(10, .offered), (15, .atBank(until: 700))]
        #expect(outages(slow, at: 500) == ["10-15"])
        #expect(outages(slow + [(720, .served)], at: 1_000) == ["700-720"])
        #expect(outages(slow + [(600, .served)], at: 1_000) == ["10-15"])
        // The shard owes the outcome from the response on, and other payments meanwhile.
        #expect(outages(slow, at: 3_000) == ["10-15", "700-3000…"])
        #expect(outages(slow + [(100, .offered), (900, .served), (901, .served)], at: 1_000) == ["100-900"])
    }

    @Test func aPauseIsAnOutageOnlyWhileAPaymentWaits() {
        let after: [(UInt64, Event)] = [(60, .pause), (900, .offered), (902, .served)]
        #expect(outages([(10, .offered), (50, .failed)] + after, at: 1_000) == ["10-50"])
        #expect(outages([(10, .offered)] + after + [(903, .served)], at: 1_000) == ["10-902"])
    }

    @Test func paymentsThatWait() {
        let events: [(UInt64, Event)] = [(10, .offered), (11, .offered), (12, .served), (6_000, .served)]
        #expect(outages(events, at: 9_000) == ["12-6000"])
        #expect(outages(events.dropLast(), at: 900) == ["10-12", "12-900…"])
        #expect(outages(events, at: 9_000, loadEnds: 12) == ["10-12"], "nothing was offered any more")
    }

    @Test func paymentsThatAreRefusedAtOnce() {
        let refusals = (1...40).flatMap { (tenth: UInt64) in [(tenth * 100, Event.offered), (tenth * 100 + 1, .failed)]
        }
        #expect(outages(refusals + [(4_100, .offered), (4_102, .served)], at: 9_000) == ["100-4102"])
        #expect(outages(refusals + [(8_000, .offered), (8_002, .served)], at: 9_000) == ["100-4001"])
    }

    @Test func aShardThatIsOfferedNothingHasNone() {
        #expect(outages([], at: 9_000) == [])
        #expect(outages([(1, .offered), (3, .served), (8_000, .offered), (8_001, .served)], at: 9_000) == ["1-3"])
        #expect(outages([(1, .offered), (3, .withdrawn)], at: 9_000) == ["1-3"])
    }

    @Test func onlyTheNetworksFailuresAreUnserved() {
        func cause(_ outcome: Outcome, isBankTouched: Bool = false) -> Availability.Cause? {
            let decision = Decision(
                outcome: outcome, status: .decided, slot: 0, window: WindowID(1), index: LogIndex(1), shard: ShardID(1),
                ledgerTime: .zero)
            return Availability.Cause(.decided(decision), isBankTouched: isBankTouched)
        }
        let blaming: [Outcome] = [.debtorTimeout, .creditorTimeout, .debtorOffline, .creditorOffline]
        #expect(Outcome.allCases.filter { cause($0) != nil } == blaming)
        #expect(blaming.allSatisfy { cause($0, isBankTouched: true) == nil })
        #expect(Availability.Cause(.refused(.overloaded), isBankTouched: true) == .refused)
        #expect(Availability.Cause(.unknown, isBankTouched: true) == .unknown)
    }

    @Test func storedResultsKeepTheirKeyForBankTimeouts() throws {
        let stored = Data(#"{"served": 8, "unserved": {"bankBlamed": 2}}"#.utf8)
        #expect(try JSONDecoder().decode(Availability.self, from: stored).text == "80% (2 bank time-outs)")
    }

    @Test func availabilityIsNeverRoundedUp() {
        #expect(Availability(served: 999_999_999, unserved: [.refused: 1]).text == "99.999% (1 refused)")
        #expect(Availability(served: 29, unserved: [.notSent: 71]).percent == "29%")
        #expect(Availability(served: 7).text == "100%" && Availability().text == "-")
    }
}

struct DecisionMeterTests {
    @Test func keepsEveryChangeOfTheNodeAndTheLongestOtherGap() {
        var meter = DecisionMeter(shards: 2)
        func decided(by node: NodeID, due: UInt64, at time: UInt64) {
            meter.decided(in: 1, by: node, due: due * 1_000_000, at: time * 1_000_000)
        }
        decided(by: 1, due: 999, at: 1_000)
        _ = meter.take(origin: 0)
        // The reply at 1,050 ms was on its way, and the one before it was for a later payment.
        for (due, time): (UInt64, UInt64) in [(1_001, 1_002), (1_004, 1_040), (1_003, 1_050)] {
            decided(by: 1, due: due, at: time)
        }
        decided(by: 2, due: 1_005, at: 1_051)
        #expect(
            meter.take(origin: 1_000_000_000) == [
                DecisionGap(shard: 1, before: 1, after: 2, workedAt: 0.004, begin: 0.05, end: 0.051),
                DecisionGap(shard: 1, before: 1, after: 1, workedAt: 0.001, begin: 0.002, end: 0.04),
            ])
        #expect(meter.take(origin: 0) == [])
    }
}
