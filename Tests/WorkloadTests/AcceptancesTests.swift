import SuanpanClearingModel
import SuanpanWorkload
import Testing

/// How long a shard accepted nothing.
struct AcceptancesTests {
    private static let start = MonotonicTime(5_000_000_000)
    private let shard = ShardID(1)

    private func moment(_ milliseconds: UInt64) -> MonotonicTime { Self.start + .milliseconds(milliseconds) }

    /// Shard 1 accepts three payments every other millisecond. Its leader dies after 100 ms, and the next one accepts
    /// payments from 140 ms on. A last reply of the dead one arrives at 101 ms.
    private var recorded: Acceptances {
        let before = Array(stride(from: UInt32(0), through: 100, by: 2))
        let after = Array(stride(from: UInt32(140), through: 400, by: 2))
        let times: [UInt32] = before + [101] + after
        let rows = times.map { time in
            Acceptances.Row(
                shard: shard, millisecond: time, count: 3,
                ledgerTime: WallTime(milliseconds: time == 101 ? 99 : UInt64(time)))
        }
        return Acceptances(start: Self.start, rows: rows)
    }

    @Test func aDeadLeader() {
        // What arrives after its death was decided before.
        let gap = recorded.gap(of: shard, from: moment(95), toDecisionAfter: WallTime(milliseconds: 103))
        #expect(gap == 39)
        #expect(recorded.first(of: shard, decidedAfter: WallTime(milliseconds: 103)) == moment(141))
        #expect(recorded.first(of: shard, decidedAfter: WallTime(milliseconds: 400)) == nil)
        #expect(recorded.gap(of: shard, from: moment(95), toDecisionAfter: WallTime(milliseconds: 400)) == nil)
        #expect(recorded.gap(of: ShardID(3), from: moment(95), toDecisionAfter: .zero) == nil)
    }

    @Test func aDeadLeaderWhoseClockWasAhead() {
        let times: [UInt32] = [90, 99, 101] + Array(140...250)
        let rows = times.map { time in
            Acceptances.Row(
                shard: shard, millisecond: time, count: 1, ledgerTime: WallTime(milliseconds: UInt64(time) + 300))
        }
        let recorded = Acceptances(start: Self.start, rows: rows)
        #expect(recorded.gap(of: shard, from: moment(100), toDecisionAfter: WallTime(milliseconds: 103)) == 39)
    }

    @Test func aLeaderThatStays() {
        // Nothing happened before 90 ms. The gap that begins before 120 ms ends later, and counts whole.
        #expect(recorded.gap(of: shard, from: moment(20), to: moment(90)) == 2)
        #expect(recorded.gap(of: shard, from: moment(20), to: moment(120)) == 39)
        #expect(recorded.gap(of: shard, from: moment(200), to: moment(300)) == 2)
        #expect(recorded.gap(of: shard, from: moment(200), to: moment(500)) == nil)
        #expect(recorded.usualGap(of: shard, from: moment(0), to: moment(90)) == 2)
        #expect(recorded.usualGap(of: ShardID(3), from: moment(0), to: moment(90)) == 0)
    }

    @Test func counts() {
        #expect(recorded.count(of: shard, from: moment(0), to: moment(10)) == 15)
        #expect(recorded.hundredths(of: shard, from: moment(90), to: moment(150)) == [15, 6, 0, 0, 0, 15])
        #expect(recorded.hundredths(of: ShardID(3), from: moment(0), to: moment(30)) == [0, 0, 0])
    }
}
