import SuanpanClearingModel
import SuanpanClientCore
import SuanpanGrowth
import SuanpanWire

/// The operator who bootstraps the cluster and edits its map. It has one request under way at a time.
struct SimulatedMapEditor {
    /// The id of every simulated bootstrap.
    static let bootstrapID: UInt64 = 0xF0_0D

    struct Edit {
        var edit: MapEdit
        /// The fault that has had an effect when the edit is made.
        var kind: FaultKind?
        /// A decommission is refused until a new node has connected. So the operator tries again for some seconds.
        var refusalsLeft: Int
    }

    /// `nil` when the cluster is bootstrapped.
    var bootstrap: ClusterBootstrap?
    var edits: [Edit] = []
    /// The token of the request that waits for its reply.
    var token: UInt64?
    var random: SeededRandom

    init(_ topology: ClusterTopology, _ parameters: WorldParameters) {
        bootstrap = ClusterBootstrap(topology, number: Self.bootstrapID)
        random = parameters.draws.stream("map editor")
        if let seconds = parameters.deadAfterSeconds { append(.deadAfter(seconds: seconds)) }
    }

    mutating func append(_ edit: MapEdit, as kind: FaultKind? = nil) {
        edits.append(Edit(edit: edit, kind: kind, refusalsLeft: kind == .decommission ? 10 : 0))
    }

    /// Whether an edit waits that adds this node.
    func adds(_ node: NodeID) -> Bool {
        edits.contains { if case .add(let nodes, _) = $0.edit { nodes.contains { $0.id == node } } else { false } }
    }
}

extension World {
    /// Takes the next step of `cluster init`.
    func continueBootstrap() {
        guard let bootstrap = mapEditor.bootstrap else { return }
        switch bootstrap.step {
        case .send(let request):
            mapEditor.token = order(request)
            if parameters.interruptsBootstrap, request.step != .inspect {
                interruptBootstrap(at: machine(request.node))
            }
        case .done: mapEditor.bootstrap = nil
        case .refused(let why):
            // A bootstrap that was interrupted after its last step finds that the cluster exists.
            mapEditor.bootstrap = nil
            if !parameters.interruptsBootstrap { fail("SetUp", "a new cluster can be bootstrapped", why) }
        }
    }

    /// The command ends and is started again, or the node crashes in the middle of its step.
    private func interruptBootstrap(at machine: Machine) {
        switch mapEditor.random.below(2 * UInt64(parameters.nodes) + 4) {
        case 0:
            mapEditor.bootstrap = ClusterBootstrap(topology, number: SimulatedMapEditor.bootstrapID)
            trace.add(.fault, at: now, node: machine.position, 0, "bootstrap interrupted")
        case 1, 2: machine.crash = (mapEditor.random.pick([.write, .sync, .checkpoint, .output]), 1, true, 20_000)
        default: break
        }
    }

    /// Reads the map before the next edit, as the commands do.
    func continueEdits() {
        guard mapEditor.token == nil, !mapEditor.edits.isEmpty else { return }
        mapEditor.token = order(CensusRequest())
    }

    func editorCallEnded(_ result: CallResult) {
        mapEditor.token = nil
        if mapEditor.bootstrap != nil {
            if let reply = result.reply(as: BootstrapReply.self) { mapEditor.bootstrap?.heard(reply) }
            return continueBootstrap()
        }
        guard let first = mapEditor.edits.first else { return }
        if let census = result.reply(as: Census.self) {
            mapEditor.token = order(MapEditRequest(first.edit, after: census.map.edits))
        }
        // After a conflict the edit is sent again. If it has been made already, it is refused or changes nothing.
        guard let reply = result.reply(as: MapEditReply.self), reply.result != .conflict else { return }
        trace.add(.notice, at: now, node: 0, reply.number, "edit \(reply.result): \(first.edit) \(reply.message)")
        if reply.result == .done, let kind = first.kind { strikes(kind) }
        mapEditor.edits[0].refusalsLeft -= 1
        guard reply.result == .done || first.refusalsLeft == 0 else { return }
        mapEditor.edits.removeFirst()
        continueEdits()
    }
}
