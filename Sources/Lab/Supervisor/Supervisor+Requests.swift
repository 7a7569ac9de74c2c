import Foundation
import SuanpanCommandSupport
import SuanpanWorkspace

/// Serves the socket. Each connection has a thread that waits for it, and a task that does its request.
extension Supervisor {
    nonisolated func accept(from listener: SupervisorSocket) {
        Thread.detachNewThread {
            while let connection = listener.accept() { Thread.detachNewThread { self.serve(connection) } }
        }
    }

    private nonisolated func serve(_ connection: SupervisorSocket) {
        var greeting = published.withLock { $0 }
        for (index, child) in greeting.children.enumerated() where child.isRunning {
            greeting.children[index].isPaused = Self.isPaused(child.pid)
        }
        connection.send(greeting)
        guard let request = try? connection.receive(SupervisorRequest.self) else { return }
        let task = Task { await reply(to: request, on: connection) }
        connection.awaitEnd()
        task.cancel()
    }

    private func reply(to request: SupervisorRequest, on connection: SupervisorSocket) async {
        func send<Value: Codable & Sendable>(_ value: Value) { connection.send(SupervisorReply.done(value)) }
        do {
            let result = try await handle(request, caller: connection.peer.pid) {
                connection.send(SupervisorReply<Bool>.progress($0))
            }
            send(result)
            guard let fault = result as? ActiveFault, fault.keeper != nil else { return }
            // The connection stays open for as long as the fault lasts. If the caller dies, that cancels this task.
            while now.faults.contains(where: { $0.number == fault.number }), !Task.isCancelled {
                try? await Task.sleep(for: .milliseconds(500))
            }
            _ = try? await change { try await $0.heal { $0.number == fault.number } }
            connection.shutDown()
        } catch {
            let known = error is CancellationError ? .interrupted : error as? Failure
            connection.send(SupervisorReply<Bool>.failed(known ?? Failure(.unexpected, "\(error)")))
        }
    }

    /// Requests without a result return `true`.
    private func handle(
        _ request: SupervisorRequest, caller: Int32, progress: @escaping @Sendable (String) -> Void
    ) async throws -> any Codable & Sendable {
        switch request {
        case .startAll: try await change { try await $0.startAll(progress: progress) }
        case .stopAll: return await stopAll()
        case .down(let onlyIfIdle): return try await down(onlyIfIdle: onlyIfIdle)
        case .start(let child):
            let earlier = now[child.name].flatMap { $0.isRunning ? $0.pid : nil }
            let started = try await start(child)
            if let earlier, now[child.name]?.pid != earlier {
                remember("restart of \(child.title)", child.gateway == nil ? .restart : .gateway, of: [], by: caller)
            }
            return started
        case .stop(let name): try await change { await $0.kill([name]) }
        case .restart(let nodes, let program):
            if !nodes.isEmpty { remember("restart of \(nodes.named)", .restart, of: nodes, by: caller) }
            return try await restart(nodes, program: program, overridesFaults: true, progress: progress)
        case .unpause(let nodes): return try await change { $0.unpause(nodes, progress: progress) }
        case .wipe(let node):
            remember("wipe of node \(node)", .wipe, of: [node], by: caller)
            try await wipe(node, progress: progress)
        case .retire(let node): try await retire(node)
        case .reloadCertificates(let node): signal([Child.node(node).name], SIGHUP)
        case .inject(let fault, let duration, let endsWithCaller, let acceptsLoss):
            let new = try await inject(
                fault, for: duration, keeper: endsWithCaller ? caller : nil, acceptsLoss: acceptsLoss)
            remember(new.text, new.kind, of: new.nodes, by: caller, at: new.since)
            return new
        case .heal(let numbers):
            if let wrong = numbers.first(where: { !now.faults.map(\.number).contains($0) }) {
                throw Failure.usage("there is no fault \(wrong): 'suanpan fault list' lists them")
            }
            let ended = try await change { try await $0.heal { numbers.isEmpty || numbers.contains($0.number) } }
            for fault in ended where fault.keeper ?? caller != caller {
                remember("early end of the \(fault.text)", fault.kind, of: fault.nodes, by: caller)
            }
            return ended
        case .end(let number): return try await change { try await $0.heal { $0.number == number } }
        case .awaitStoppedBanks(let known): try await waitUntil(for: .seconds(3_600)) { now.stoppedBanks != known }
        }
        return true
    }
}
