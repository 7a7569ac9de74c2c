import SuanpanClearingModel
import SuanpanGrowth
import SuanpanWire
import Testing

struct ClusterBootstrapTests {
    /// Three nodes that follow docs/reference/protocol.md.
    private struct Nodes {
        var all = (1...3).map { BootstrapReply(node: NodeID($0), state: .empty, bootstrapID: 0) }

        var isBootstrapped: Bool { all.allSatisfy { $0.state == .started && $0.bootstrapID == all[0].bootstrapID } }

        /// Carries out the next step; `false` if the bootstrap has ended.
        mutating func serve(_ process: inout ClusterBootstrap) -> Bool {
            guard case .send(let request) = process.step else { return false }
            let at = Int(request.node.rawValue) - 1
            if request.step == .prepare, all[at].state == .empty {
                (all[at].state, all[at].bootstrapID) = (.prepared, request.map?.bootstrapID ?? 0)
            } else if request.step == .start, all[at].bootstrapID == request.map?.bootstrapID {
                #expect(
                    all.allSatisfy { $0.bootstrapID == all[at].bootstrapID }, "a node votes before all have the map")
                all[at].state = .started
            }
            process.heard(all[at])
            return true
        }

        mutating func bootstrap(number: UInt64, steps: Int = 100) throws -> ClusterBootstrap.Step {
            var process = ClusterBootstrap(try topology(), number: number)
            for _ in 0..<steps where !serve(&process) { break }
            return process.step
        }
    }

    private func isRefused(_ step: ClusterBootstrap.Step, _ reason: String) -> Bool {
        if case .refused(let text) = step { text.contains(reason) } else { false }
    }

    @Test(arguments: 0..<9)
    func anInterruptedBootstrapIsFinished(steps: Int) throws {
        var nodes = Nodes()
        #expect(try nodes.bootstrap(number: 5, steps: steps) != .done)
        #expect(try nodes.bootstrap(number: 6) == .done)
        #expect(nodes.isBootstrapped && nodes.all[0].bootstrapID == (steps > 3 ? 5 : 6))
    }

    @Test func twoOperatorsBootstrapOneCluster() throws {
        for seed in UInt64(1)...300 {
            var (nodes, random) = (Nodes(), SeededRandom(seed: seed))
            var bootstraps = try [5, 6].map { ClusterBootstrap(try topology(), number: $0) }
            // In bursts, so that one often gets far ahead.
            for _ in 0..<60 {
                let at = Int(random.below(2))
                for _ in 0...random.below(5) { _ = nodes.serve(&bootstraps[at]) }
            }
            #expect(nodes.isBootstrapped && bootstraps.contains { $0.step == .done }, "seed \(seed)")
            #expect(bootstraps.allSatisfy { $0.step == .done || isRefused($0.step, "exists") }, "seed \(seed)")
        }
    }

    @Test(arguments: [[], [0], [1, 2]])
    func aClusterIsNotBootstrappedAgain(wiped: [Int]) throws {
        var nodes = Nodes()
        #expect(try nodes.bootstrap(number: 5) == .done)
        for at in wiped { nodes.all[at] = Nodes().all[at] }
        let before = nodes.all
        #expect(isRefused(try nodes.bootstrap(number: 6), "the cluster exists") && nodes.all == before)
    }

    @Test func aDiskThatIsLostAfterTheFirstStartIsNotPreparedAgain() throws {
        var nodes = Nodes()
        _ = try nodes.bootstrap(number: 5, steps: 8)
        nodes.all[0] = Nodes().all[0]
        #expect(isRefused(try nodes.bootstrap(number: 5), "node 2 has data") && nodes.all[0].state == .empty)
    }

    @Test func aNodeOfAnotherBootstrapIsNamed() throws {
        var nodes = Nodes()
        _ = try nodes.bootstrap(number: 5, steps: 4)
        nodes.all[2] = BootstrapReply(node: NodeID(3), state: .prepared, bootstrapID: 9)
        #expect(isRefused(try nodes.bootstrap(number: 5), "node 3 is from another bootstrap"))
        #expect(nodes.all[1].state == .empty)
    }
}
