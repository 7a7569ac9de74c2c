import Foundation
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanFaults
import SuanpanHTTP
import SuanpanScenarios
import SuanpanSupervisor
import SuanpanVerdicts
import SuanpanWire
import SuanpanWorkspace

/// The end of a run.
extension GatewayLoad {
    package nonisolated func check(_ record: inout RunRecord, _ checks: Checks) async throws {
        if checks.mayPerform(.gateways, after: record) {
            let kinds: [Fault.Kind] = record.faults.map(\.kind) + (record.foreignFaults ?? []).map(\.kind)
            try await checks.perform("closing the books of the gateways", for: .gateways) { _ in
                try await self.finish(kills: kinds.count { $0 == .gateway })
            }
        }
        record.add(await waits)
    }

    package nonisolated func audit(_ record: inout RunRecord, _ checks: Checks) async throws {
        guard await isComplete else { return }
        record.gateways = try await checks.perform("searching the files for personal data", for: .gateways) { _ in
            try await self.workspace.check(self.observed)
        }
    }

    /// Ends the load, sends each order once more, cuts off the window, and reads the statements.
    private func finish(kills: Int) async throws {
        isSending = false
        try await senders?.value
        let orders = orders
        let lanes = 16
        try await withThrowingDiscardingTaskGroup { group in
            for lane in 0..<lanes {
                group.addTask {
                    for number in stride(from: lane, to: orders.count, by: lanes) {
                        try await self.submit(orders[number], at: number)
                        // Otherwise each order would wait for a gateway that never comes back.
                        guard await self.observed.errors.isEmpty else { return }
                    }
                }
            }
        }
        let client = try workspace.admin.asOperator()
        defer { client.close() }
        let last = try await client.windows().open
        _ = try await client.windows(.cutOff(last.next))
        for window in (1...last.rawValue).map({ WindowID($0) }) {
            for bank in Self.banks { try await readStatement(of: bank, window, client) }
        }
        try await waitUntil(for: .seconds(20)) { observed.events.isSuperset(of: observed.statements) }
        if pids.count > settings.count + kills {
            observed.errors.append("a gateway has crashed: see its log in \(workspace.root)")
        }
        isComplete = true
    }

    private func readStatement(of bank: ParticipantID, _ window: WindowID, _ client: SuanpanClient) async throws {
        struct Statement: Decodable { let entries: [Event] }
        let report = try await poll(for: .seconds(Run.timeout)) { () -> ReportReply? in
            let report = try await client.report(of: client.topology.slots.home(of: bank), window: window)
            return report.result == .notClosed ? nil : report
        }
        guard let report, report.result == .found else {
            return observed.errors.append("window \(window) has no report")
        }
        observed.ledgerDebits += UInt64(report.rows.first { $0.participant == bank }?.debits ?? 0)
        let request = HTTPRequest(.GET, "/v1/statements/\(bank)/\(window)")
        guard let statement: Statement = try await call(request, as: bank, at: Int(bank.rawValue)) else { return }
        observed.statements += statement.entries.compactMap { $0.booking(of: bank) }
    }
}

extension Workspace {
    /// Checks what the banks have observed, and searches all files of the cluster. Only the store of messages may have
    /// personal data.
    func check(_ observed: GatewayObservations) async throws -> GatewayCheck {
        let found = try await onThread {
            try FileManager.default.subpathsOfDirectory(atPath: root).map { "\(root)/\($0)" }.filter { path in
                // Folders and sockets cannot be read.
                guard let data = try? Data(contentsOf: URL(filePath: path), options: .alwaysMapped) else {
                    return false
                }
                let texts = [GatewayLoad.personalData.name, GatewayLoad.personalData.account]
                return data.withUnsafeBytes { bytes in texts.contains(where: bytes.contains(text:)) }
            }
        }
        var observed = observed
        let leaks = found.filter { !$0.hasPrefix(messageDirectory + "/") }
        // A search that finds nothing in the store would find no leak either.
        if leaks.count == found.count { observed.errors.append("no name or account number is in \(messageDirectory)") }
        return GatewayCheck(observed, leaks: leaks)
    }
}

extension UnsafeRawBufferPointer {
    /// Searches the bytes for a text. The search is quick on the zeros of a preallocated log, of which each node has
    /// hundreds of megabytes.
    fileprivate func contains(text: String) -> Bool {
        let wanted = Array(text.utf8)
        guard let start = baseAddress else { return false }
        var offset = 0
        while let hit = memchr(start + offset, Int32(wanted[0]), count - offset) {
            offset = UnsafeRawPointer(hit) - start
            if count - offset >= wanted.count, memcmp(hit, wanted, wanted.count) == 0 { return true }
            offset += 1
        }
        return false
    }
}
