import SuanpanClearingModel
import SuanpanEngine
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("Two nodes that dial each other")
struct DialTests {
    /// One end of a connection, and what is on its way there. `nil` is the end of the stream.
    private final class End {
        let engine: Engine
        let id: ConnectionID
        var arriving: [[UInt8]?] = []
        var isOpen = true

        init(_ engine: Engine, to peer: Engine, dials: Bool) {
            self.engine = engine
            let node = peer.me.node
            id = engine.opened(authority: Authority(roles: [.node(node)]), dialled: dials ? node : nil, now: .zero)
        }

        func close() {
            isOpen = false
            engine.closed(id, now: .zero)
        }
    }

    private func engine(_ node: UInt32) -> Engine {
        var random = SeededRandom(seed: UInt64(node))
        let configuration = EngineConfiguration(
            replica: ReplicaID(node), map: ClusterMap(.sample(nodes: 3, shards: 1), bootstrapID: 1), seed: 1,
            secret: ClusterSecret(using: &random))
        return Engine(configuration: configuration, now: .zero, wall: .zero)
    }

    @Test("keep the same one of the two connections, in whichever order the bytes arrive")
    func sameLink() {
        for seed in UInt64(1)...200 {
            let (low, high) = (engine(1), engine(2))
            // The other end of `ends[n]` is `ends[n ^ 1]`.
            let ends = [
                End(high, to: low, dials: true), End(low, to: high, dials: false),
                End(low, to: high, dials: true), End(high, to: low, dials: false),
            ]
            var random = SeededRandom(seed: seed)
            var events: [EngineEvent.Kind] = []
            while true {
                for engine in [low, high] {
                    let effects = engine.takeEffects()
                    events += effects.events.map(\.kind)
                    for (position, end) in ends.enumerated() where end.engine === engine && end.isOpen {
                        ends[position ^ 1].arriving += engine.takeOutput(end.id).map { part in
                            switch part {
                            case .bytes(let bytes): bytes
                            case .slab(let slab): Array(slab.bytes)
                            }
                        }
                        guard effects.close.contains(end.id) else { continue }
                        ends[position ^ 1].arriving.append(nil)
                        end.close()
                    }
                }
                let waiting = ends.filter { $0.isOpen && !$0.arriving.isEmpty }
                guard !waiting.isEmpty else { break }
                let end = waiting[Int(random.below(UInt64(waiting.count)))]
                if let bytes = end.arriving.removeFirst() {
                    bytes.withUnsafeBytes { end.engine.received($0, on: end.id, now: .zero) }
                } else {
                    end.close()
                }
            }
            #expect(ends.map(\.isOpen) == [true, true, false, false], "seed \(seed)")
            #expect(low.isConnected(to: high.me.node) && high.isConnected(to: low.me.node), "seed \(seed)")
            // A lost peer would start elections.
            #expect(events.allSatisfy { $0 == .peerConnected || $0 == .peerLeft }, "seed \(seed): \(events)")
        }
    }
}
