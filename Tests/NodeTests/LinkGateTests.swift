import SuanpanClearingModel
import SuanpanNode
import SuanpanWire
import Testing

struct LinkGateTests {
    private func frame(_ request: UInt64, bytes: Int = 3) -> [UInt8] {
        var writer = WireWriter()
        writer.frame(.raft, request: request) { body in for _ in 0..<bytes { body.u8(UInt8(request)) } }
        return writer.bytes
    }

    private func head(_ frame: [UInt8], _ count: Int) -> [UInt8] { Array(frame.prefix(count)) }
    private func rest(_ frame: [UInt8], after count: Int) -> [UInt8] { Array(frame.dropFirst(count)) }

    private func at(_ milliseconds: Double) -> MonotonicTime { MonotonicTime(UInt64(milliseconds * 1e6)) }

    /// What the engine gets at once of bytes that arrive.
    private func receive(_ gate: LinkGate, _ bytes: [UInt8], at time: Double = 0) -> [UInt8] {
        bytes.withUnsafeBytes { Array(gate.receive($0, now: at(time))) }
    }

    /// What leaves at once of output.
    private func send(_ gate: LinkGate, _ parts: [OutputQueue.Part], at time: Double = 0) -> [UInt8] {
        bytes(of: gate.send(parts, now: at(time)))
    }

    private func release(_ gate: LinkGate, at time: Double) -> (received: [UInt8], sent: [UInt8]) {
        let parts = gate.release(now: at(time))
        return (bytes(of: parts.received), bytes(of: parts.sent))
    }

    private func bytes(of parts: [OutputQueue.Part]) -> [UInt8] {
        parts.flatMap { part -> [UInt8] in
            switch part {
            case .bytes(let bytes): bytes
            case .slab(let slab): Array(slab.bytes)
            }
        }
    }

    private func set(
        _ gate: LinkGate, incoming: NodeFaults.Way = .clear, outgoing: NodeFaults.Way = .clear, at time: Double = 0
    ) {
        gate.set(incoming: incoming, outgoing: outgoing, now: at(time))
    }

    private func report(_ gate: LinkGate) -> NodeFaultReport {
        var report = NodeFaultReport()
        gate.add(to: &report)
        return report
    }

    @Test func withoutFaultsNothingIsCopied() {
        let gate = LinkGate(to: NodeID(2))
        let stream = frame(1) + frame(2, bytes: 50_000) + frame(3, bytes: 0)
        for piece in [stream[..<2], stream[2..<30], stream[30...]] {
            let isSame = Array(piece).withUnsafeBytes { bytes in
                let passed = gate.receive(bytes, now: at(0))
                return passed.baseAddress == bytes.baseAddress && passed.count == bytes.count
            }
            #expect(isSame)
        }
        #expect(send(gate, [.bytes(frame(4))]) == frame(4))
        #expect(gate.nextDue == nil && report(gate) == NodeFaultReport())
    }

    /// A stream arrives byte by byte. The partition begins at each offset, and ends at each later one.
    @Test func aPartitionHoldsTheStreamAndLosesNothing() {
        let stream = frame(1) + frame(2, bytes: 0)
        for begin in 0...stream.count {
            for end in begin...stream.count {
                let gate = LinkGate(to: NodeID(2))
                var passed: [UInt8] = []
                for place in 0...stream.count {
                    if place == begin { set(gate, incoming: .cut) }
                    if place == end {
                        #expect(passed == head(stream, begin))
                        #expect(gate.nextDue == nil && release(gate, at: 1e6).received.isEmpty)
                        set(gate, at: 1)
                        passed += release(gate, at: 1).received
                    }
                    if place < stream.count { passed += receive(gate, [stream[place]], at: 1) }
                }
                #expect(passed == stream, "cut from \(begin) to \(end)")
                #expect(report(gate).delayedBytes == UInt64(end - begin))
            }
        }
    }

    @Test func aOneWayPartition() {
        let gate = LinkGate(to: nil)
        set(gate, outgoing: .cut)
        #expect(send(gate, [.bytes(frame(1)), .slab(Slab(frame(2)))]).isEmpty)
        #expect(gate.unsentBytes(now: at(0)) == frame(1).count + frame(2).count)
        #expect(receive(gate, frame(3)) == frame(3), "the other direction is open")
        set(gate, at: 3)
        #expect(gate.nextDue == at(3))
        #expect(release(gate, at: 3).sent == frame(1) + frame(2))
    }

    @Test func aDelayKeepsTheOrderAlsoWhenItEnds() {
        let gate = LinkGate(to: NodeID(2))
        set(gate, incoming: .late(10))
        #expect(receive(gate, head(frame(1), 9)).isEmpty)
        #expect(receive(gate, rest(frame(1), after: 9), at: 4).isEmpty)
        #expect(gate.nextDue == at(10))
        #expect(release(gate, at: 9.999).received.isEmpty)
        #expect(release(gate, at: 10).received == head(frame(1), 9))
        // The rest would have to wait until 14 ms. Without the delay, it goes on at once.
        set(gate, at: 11)
        #expect(receive(gate, frame(2), at: 11).isEmpty, "the frame before it still waits")
        let waited = rest(frame(1), after: 9) + frame(2)
        #expect(release(gate, at: 11).received == waited)
        #expect(gate.nextDue == nil)
        #expect(receive(gate, frame(3), at: 11) == frame(3))
        #expect(report(gate).delayedBytes == UInt64(frame(1).count))
    }

    @Test func onlyWhatWaitsForTheRateIsUnsent() {
        let gate = LinkGate(to: NodeID(2), distance: .seconds(1))
        set(gate, outgoing: .rate(1_000_000))
        #expect(send(gate, [.bytes(Array(repeating: 0, count: 100_000))]).isEmpty)
        #expect([0, 25, 100].map { gate.unsentBytes(now: at($0)) } == [100_000, 75_000, 0])
    }

    @Test func aRateLetsBytesTrickle() {
        let gate = LinkGate(to: NodeID(2))
        set(gate, outgoing: .rate(1_000_000))
        let slab = Slab((0..<100_000).map { UInt8($0 % 251) })
        var header = WireWriter()
        header.frameHeader(length: FrameHeader.size + slab.count, type: .raft, request: 1)
        #expect(send(gate, [.bytes(header.bytes), .slab(slab)]).isEmpty)
        #expect(send(gate, [.bytes(frame(2))]).isEmpty)
        // A byte takes a microsecond.
        let half = release(gate, at: 50).sent
        #expect((30_000...50_000).contains(half.count), "\(half.count)")
        let all = header.bytes + Array(slab.bytes) + frame(2)
        #expect(half + release(gate, at: 101).sent == all)
        #expect(report(gate).delayedBytes == UInt64(all.count))
    }

    @Test func theEndOfASlowRateFreesWhatWaits() {
        let gate = LinkGate(to: NodeID(2))
        set(gate, outgoing: .rate(1))
        #expect(send(gate, [.bytes(frame(1)), .bytes(frame(2))]).isEmpty)
        set(gate, at: 5)
        #expect(release(gate, at: 5).sent == frame(1) + frame(2))
        #expect(send(gate, [.bytes(frame(3))], at: 5) == frame(3))
    }

    @Test func aDistanceIsNoFaultAndFaultsComeOnTop() {
        let gate = LinkGate(to: NodeID(2), distance: .milliseconds(12))
        #expect(receive(gate, frame(1)) == frame(1), "the other node delays what it sends")
        #expect(send(gate, [.bytes(frame(2))]).isEmpty)
        #expect(gate.nextDue == at(12) && report(gate).delayedBytes == 0)
        #expect(release(gate, at: 12).sent == frame(2))
        set(gate, outgoing: .late(5), at: 20)
        #expect(send(gate, [.bytes(frame(3))], at: 20).isEmpty)
        #expect(gate.nextDue == at(37) && report(gate).delayedBytes == UInt64(frame(3).count))
    }

    @Test func moreThan64MiBBreakTheConnection() {
        let gate = LinkGate(to: NodeID(2))
        set(gate, incoming: .late(60_000), outgoing: .late(60_000))
        let slab = Slab([UInt8](repeating: 0, count: 1 << 20))
        for _ in 0..<64 { _ = gate.send([.slab(slab)], now: at(0)) }
        #expect(!gate.isBroken && report(gate).brokenConnections == 0)
        #expect(receive(gate, frame(1)).isEmpty)
        #expect(gate.isBroken && report(gate).brokenConnections == 1)
    }

    @Test func aConnectionThatBreaksPassesNothing() {
        let gate = LinkGate(to: NodeID(2))
        set(gate, incoming: .breaking)
        #expect(gate.isBroken && report(gate).brokenConnections == 1)
        #expect(receive(gate, frame(1)).isEmpty && send(gate, [.bytes(frame(2))]).isEmpty)
    }
}

extension NodeFaults.Way {
    private static func with(_ change: (inout Self) -> Void) -> Self {
        var way = Self()
        change(&way)
        return way
    }

    fileprivate static let clear = Self()
    fileprivate static let cut = with { $0.isPartitioned = true }
    fileprivate static let breaking = with { $0.breaks = true }
    fileprivate static func late(_ milliseconds: UInt32) -> Self { with { $0.delayMilliseconds = milliseconds } }
    fileprivate static func rate(_ bytesPerSecond: UInt64) -> Self { with { $0.bytesPerSecond = bytesPerSecond } }
}
