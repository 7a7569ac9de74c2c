import ClearingModel
import Growth
import Wire

/// Founds the cluster, once in its life. If it were founded again after the loss of all disks, old payment ids would
/// get new decisions.
extension Workspace {
    /// Gives all nodes the first map, or continues an interrupted attempt. Returns `false` if the cluster exists.
    ///
    /// - Parameters:
    ///   - timeout: how long a node may take to reply.
    ///   - whileWaiting: is called while a node does not reply. An error ends the wait.
    package func found(timeout: Duration, whileWaiting: () throws -> Void = {}) async throws -> Bool {
        let hadBegun = try state().founding == .begun
        guard try state().founding != .done else { return false }
        let (topology, probe) = (try topology(), try NodeProbe(self))
        var founding = Founding(topology, number: .random(in: 1 ... .max))
        var states: [FoundReply.State] = []
        while case .send(let request) = founding.step {
            if request.step == .prepare, hadBegun { throw allDisksLost }
            if request.step == .start { try update { if $0.founding == .pending { $0.founding = .begun } } }
            var reason = ""
            let reply = try await poll(for: timeout) { () -> FoundReply? in
                do throws(NodeProbe.Failure) {
                    return try await probe.send(request, to: topology.node(request.node)!)
                } catch {
                    guard case .unreachable = error else { throw LaunchError.configuration("\(error)") }
                    reason = "\(error)"
                }
                try whileWaiting()
                return nil
            }
            guard let reply else {
                throw LaunchError.timeout(
                    waitingFor: "all nodes of the new cluster", timeout,
                    state: "\(reason). Start it, and type the same command again")
            }
            states.append(reply.state)
            founding.heard(reply)
        }
        if case .refused(let reason) = founding.step, !states.contains(.started) { throw LaunchError.failed(reason) }
        try update { $0.founding = .done }
        return founding.step == .done
    }

    /// Throws an error if the cluster was founded, and no node on this machine has any data left.
    package func requireData() throws(LaunchError) {
        let state = try state()
        if state.founding == .done, !state.nodes.contains(where: { hasData($0.nodeID) }) { throw allDisksLost }
    }

    private var allDisksLost: LaunchError {
        .configuration(
            "the cluster in \(root) was founded before, and no node has its data any more. It is never founded again. "
                + "Bring the data directories back. If they are lost for good, so are the payments: 'suanpan cluster "
                + "purge\(flag)' makes room for a new cluster, which has another id")
    }
}
