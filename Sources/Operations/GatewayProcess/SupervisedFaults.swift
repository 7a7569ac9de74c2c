import SuanpanClearingModel
import SuanpanFaults
import SuanpanGateway
import SuanpanHTTP
import SuanpanText
import SuanpanWorkspace
import Synchronization

/// The faults that a gateway gets from its supervisor, and the traps that it gets from chaos runs.
final class SupervisedFaults: FaultSource {
    /// What matters of a response. That to a batch or an ISO 20022 message has neither field.
    private struct Payment: Decodable {
        let ledgerId, status: String?
    }

    private let workspace: Workspace
    private let files: GatewayFaultFiles
    /// By the participant of each program.
    private let programs = Mutex<[ParticipantID: (plan: TrapPlan, traps: Traps)]>([:])

    init(_ workspace: Workspace) {
        self.workspace = workspace
        files = workspace.gatewayFaults
    }

    var isActive: Bool { files.areUsed }

    func traps(for caller: Authority) -> Traps? {
        guard let sender = caller.participants.first, let plan = files.traps(of: sender).plan(TrapPlan.self) else {
            return nil
        }
        return programs.withLock { programs in
            if let known = programs[plan.participant], known.plan == plan { return known.traps }
            var allowed = plan
            if (try? workspace.state().allowFaults) != true { allowed.traps = [] }
            let run = files.traps(of: plan.participant)
            var offset = 0
            let earlier = allowed.traps.isEmpty ? [] : run.notes(TrapNote.self, after: &offset)
            let traps = Traps(allowed, for: run, after: earlier)
            programs[plan.participant] = (plan, traps)
            return traps
        }
    }

    func refusal(of request: HTTPRequest) -> Int? {
        guard request.concernsPayments else { return nil }
        for (number, fault) in files.active(GatewayFault.self) {
            if case .refuseRequest(let status) = fault.effect {
                if files.hit("", by: number, atMost: fault.count) { return status }
            } else if fault.hitsResponses, request.sendsPayments, files.hitCount(of: number) < fault.count ?? .max {
                // The oldest fault comes first.
                return nil
            }
        }
        return nil
    }

    func fault(of response: HTTPResponse, to request: HTTPRequest) -> ResponseFault? {
        let faults = files.active(GatewayFault.self).filter(\.fault.hitsResponses)
        guard !faults.isEmpty, request.sendsPayments, [200, 202].contains(response.status.code) else { return nil }
        let payment = try? JSON.decode(Payment.self, from: response.bytes)
        // A sender that misses a rejection cannot pay twice, so the count is kept for the others.
        guard payment?.status != "rejected",
            let hit = faults.first(where: { files.hit(payment?.ledgerId ?? "", by: $0.number, atMost: $0.fault.count) })
        else { return nil }
        guard case .delayResponse(let milliseconds) = hit.fault.effect else { return .lost(.closed) }
        return .late(milliseconds: milliseconds) { [files] in files.noteRelease(of: hit.number) }
    }

    func repeatedEvents(of payments: [TransactionID]) -> [Int] {
        let faults = files.active(GatewayFault.self).filter { $0.fault.effect == .repeatEvents }
        return payments.indices.filter { position in
            faults.contains { files.hit("\(payments[position])", by: $0.number, atMost: $0.fault.count) }
        }
    }
}

extension TrapFiles: TrapOwner {
    package func note(_ note: TrapNote) { append(note: note) }

    package func perform(_ trap: Trap, with record: Instruction?) async -> Bool {
        let number = UInt32.random(in: 0 ... .max)
        note(.task(trap, record: record.map { withUnsafeBytes(of: $0, Array.init) }, number: number))
        return (try? await poll(every: .milliseconds(5), for: .seconds(30)) { isDone(task: number) }) == true
    }
}

extension GatewayFault {
    fileprivate var hitsResponses: Bool {
        switch effect {
        case .loseResponse, .delayResponse: true
        case .repeatEvents, .refuseRequest: false
        }
    }
}

extension HTTPRequest {
    /// A test's request for the business day must not use up the fault that is meant for its payment.
    fileprivate var concernsPayments: Bool {
        sendsPayments || ["/v1/payments", "/v1/events", "/v1/authorisations"].contains { path.hasPrefix($0) }
    }

    fileprivate var sendsPayments: Bool {
        let parts = path.split(separator: "/")
        guard head.method != .GET, (2...3).contains(parts.count), query("preview") != "true" else { return false }
        return ["payments", "refunds", "agreements", "exchanges", "batches", "iso20022"].contains(parts[1])
    }
}
