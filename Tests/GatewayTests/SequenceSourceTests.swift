import SuanpanClearingModel
import SuanpanClient
import Testing

struct SequenceSourceTests {
    private let start = ClearingCalendar().start(of: BusinessDay(compactText: "20270108")!)

    private func time(_ milliseconds: UInt64) -> WallTime { WallTime(start.rawValue + 1_000 * milliseconds) }

    /// Two of 50 processes draw one lane in one run of 850, and three in none.
    @Test func processesWithOneClockMakeDifferentSequences() {
        let sequences = (1...50).flatMap { _ in
            var source = SequenceSource()
            return (1...100).map { _ in source.next(now: time(5), dayStart: start) }
        }
        #expect(Set(sequences).count >= 4_800)
    }

    @Test func theSequencesOfADayRiseAndAreThoseOfPayments() {
        var source = SequenceSource()
        let sequences = (0..<26 * 60).flatMap { minute in
            (1...3).map { _ in source.next(now: time(UInt64(minute) * 60_000), dayStart: start) }
        }
        #expect(zip(sequences, sequences.dropFirst()).allSatisfy(<) && sequences.last! < 1 << 47)
    }

    @Test func aClockThatGoesBackRepeatsNoSequence() {
        var source = SequenceSource()
        let hours: [UInt64] = [5, 5, 1, 5, 1, 5]
        let sequences = hours.map { source.next(now: time($0 * 3_600_000), dayStart: start) }
        #expect(Set(sequences).count == hours.count)
    }
}
