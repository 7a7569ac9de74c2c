import SuanpanClearingModel
import SuanpanFaults
import SuanpanGateway
import SuanpanHTTP
import SuanpanText
import SuanpanWorkspace

/// The faults that a gateway gets from its supervisor.
struct SupervisedFaults: FaultSource {
    /// What matters of a response. That to a batch or an ISO 20022 message has neither field.
    private struct Payment: Decodable {
        let ledgerId, status: String?
    }

    let files: GatewayFaultFiles

    func fault(of response: HTTPResponse, to request: HTTPRequest) -> ResponseFault? {
        let faults = files.active(GatewayFault.self).filter { $0.fault.effect != .repeatEvents }
        guard !faults.isEmpty, request.sendsPayments, [200, 202].contains(response.status.code) else { return nil }
        let payment = try? JSON.decode(Payment.self, from: response.bytes)
        // A sender that misses a rejection cannot pay twice, so the count is kept for the others.
        guard payment?.status != "rejected",
            let hit = faults.first(where: { files.hit(payment?.ledgerId ?? "", by: $0.number, atMost: $0.fault.count) })
        else { return nil }
        guard case .delayResponse(let milliseconds) = hit.fault.effect else { return .lost }
        return .late(milliseconds: milliseconds) { files.noteRelease(of: hit.number) }
    }

    func repeatedEvents(of payments: [TransactionID]) -> [Int] {
        let faults = files.active(GatewayFault.self).filter { $0.fault.effect == .repeatEvents }
        return payments.indices.filter { position in
            faults.contains { files.hit("\(payments[position])", by: $0.number, atMost: $0.fault.count) }
        }
    }
}

extension HTTPRequest {
    fileprivate var sendsPayments: Bool {
        let parts = path.split(separator: "/")
        guard head.method != .GET, (2...3).contains(parts.count), query("preview") != "true" else { return false }
        return ["payments", "refunds", "agreements", "exchanges", "batches", "iso20022"].contains(parts[1])
    }
}
