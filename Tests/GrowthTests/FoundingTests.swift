import SuanpanClearingModel
import SuanpanGrowth
import SuanpanWire
import Testing

struct FoundingTests {
    /// Three nodes that follow docs/reference/protocol.md.
    private struct Nodes {
        var all = (1...3).map { FoundReply(node: NodeID($0), state: .empty, founding: 0) }

        var isFounded: Bool { all.allSatisfy { $0.state == .started && $0.founding == all[0].founding } }

        /// Carries out the next step; `false` if the founding has ended.
        mutating func serve(_ founding: inout Founding) -> Bool {
            guard case .send(let request) = founding.step else { return false }
            let at = Int(request.node.rawValue) - 1
            if request.step == .prepare, all[at].state == .empty {
                (all[at].state, all[at].founding) = (.prepared, request.map?.founding ?? 0)
            } else if request.step == .start, all[at].founding == request.map?.founding {
                #expect(all.allSatisfy { $0.founding == all[at].founding }, "a node votes before all have the map")
                all[at].state = .started
            }
            founding.heard(all[at])
            return true
        }

        mutating func found(number: UInt64, steps: Int = 100) throws -> Founding.Step {
            var founding = Founding(try topology(), number: number)
            for _ in 0..<steps where !serve(&founding) { break }
            return founding.step
        }
    }

    private func isRefused(_ step: Founding.Step, _ reason: String) -> Bool {
        if case .refused(let text) = step { text.contains(reason) } else { false }
    }

    @Test(arguments: 0..<9)
    func anInterruptedFoundingIsFinished(steps: Int) throws {
        var nodes = Nodes()
        #expect(try nodes.found(number: 5, steps: steps) != .done)
        #expect(try nodes.found(number: 6) == .done)
        #expect(nodes.isFounded && nodes.all[0].founding == (steps > 3 ? 5 : 6))
    }

    @Test func twoOperatorsFoundOneCluster() throws {
        for seed in UInt64(1)...300 {
            var (nodes, random) = (Nodes(), SeededRandom(seed: seed))
            var foundings = try [5, 6].map { Founding(try topology(), number: $0) }
            // In bursts, so that one often gets far ahead.
            for _ in 0..<60 {
                let at = Int(random.below(2))
                for _ in 0...random.below(5) { _ = nodes.serve(&foundings[at]) }
            }
            #expect(nodes.isFounded && foundings.contains { $0.step == .done }, "seed \(seed)")
            #expect(foundings.allSatisfy { $0.step == .done || isRefused($0.step, "exists") }, "seed \(seed)")
        }
    }

    @Test(arguments: [[], [0], [1, 2]])
    func aClusterIsNotFoundedAgain(wiped: [Int]) throws {
        var nodes = Nodes()
        #expect(try nodes.found(number: 5) == .done)
        for at in wiped { nodes.all[at] = Nodes().all[at] }
        let before = nodes.all
        #expect(isRefused(try nodes.found(number: 6), "the cluster exists") && nodes.all == before)
    }

    @Test func aDiskThatIsLostAfterTheFirstStartIsNotPreparedAgain() throws {
        var nodes = Nodes()
        _ = try nodes.found(number: 5, steps: 8)
        nodes.all[0] = Nodes().all[0]
        #expect(isRefused(try nodes.found(number: 5), "node 2 has data") && nodes.all[0].state == .empty)
    }

    @Test func aNodeOfAnotherFoundingIsNamed() throws {
        var nodes = Nodes()
        _ = try nodes.found(number: 5, steps: 4)
        nodes.all[2] = FoundReply(node: NodeID(3), state: .prepared, founding: 9)
        #expect(isRefused(try nodes.found(number: 5), "node 3 belongs to another founding"))
        #expect(nodes.all[1].state == .empty)
    }
}
