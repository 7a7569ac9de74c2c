import ClearingModel
import Testing
import Workload

/// How long a shard accepted nothing.
struct AcceptancesTests {
    private static let start = MonotonicTime(5_000_000_000)
    private let shard = ShardID(1)

    private func moment(_ milliseconds: UInt64) -> MonotonicTime { Self.start + .milliseconds(milliseconds) }

    /// Shard 1 accepts three payments every other millisecond. Its leader dies after 100 ms, and the next one accepts
    /// payments from 140 ms on. A last answer of the dead one arrives at 101 ms.
    private var heard: Acceptances {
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
        let silence = heard.silence(of: shard, from: moment(95), toDecisionAfter: WallTime(milliseconds: 103))
        #expect(silence == 39)
        #expect(heard.first(of: shard, decidedAfter: WallTime(milliseconds: 103)) == moment(141))
        #expect(heard.first(of: shard, decidedAfter: WallTime(milliseconds: 400)) == nil)
        #expect(heard.silence(of: shard, from: moment(95), toDecisionAfter: WallTime(milliseconds: 400)) == nil)
        #expect(heard.silence(of: ShardID(3), from: moment(95), toDecisionAfter: .zero) == nil)
    }

    @Test func aDeadLeaderWhoseClockWasAhead() {
        let times: [UInt32] = [90, 99, 101] + Array(140...250)
        let rows = times.map { time in
            Acceptances.Row(
                shard: shard, millisecond: time, count: 1, ledgerTime: WallTime(milliseconds: UInt64(time) + 300))
        }
        let heard = Acceptances(start: Self.start, rows: rows)
        #expect(heard.silence(of: shard, from: moment(100), toDecisionAfter: WallTime(milliseconds: 103)) == 39)
    }

    @Test func aLeaderThatStays() {
        // Nothing happened before 90 ms. The silence that begins before 120 ms ends later, and counts whole.
        #expect(heard.silence(of: shard, from: moment(20), to: moment(90)) == 2)
        #expect(heard.silence(of: shard, from: moment(20), to: moment(120)) == 39)
        #expect(heard.silence(of: shard, from: moment(200), to: moment(300)) == 2)
        #expect(heard.silence(of: shard, from: moment(200), to: moment(500)) == nil)
        #expect(heard.usualGap(of: shard, from: moment(0), to: moment(90)) == 2)
        #expect(heard.usualGap(of: ShardID(3), from: moment(0), to: moment(90)) == 0)
    }

    @Test func counts() {
        #expect(heard.count(of: shard, from: moment(0), to: moment(10)) == 15)
        #expect(heard.hundredths(of: shard, from: moment(90), to: moment(150)) == [15, 6, 0, 0, 0, 15])
        #expect(heard.hundredths(of: ShardID(3), from: moment(0), to: moment(30)) == [0, 0, 0])
    }
}
