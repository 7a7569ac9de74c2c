import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanConfiguration
import SuanpanSupervisor
import SuanpanText
import SuanpanWorkspace

/// A payment of CNY 52.00 between the two banks that the gateway of a new cluster has.
struct SamplePayment {
    let debtor: ParticipantID
    let path: String
    let body: String
    private let address: String
    private let curlFile: String

    /// `nil` if the first gateway does not listen or lacks these banks, or if their shard does not reply.
    init?(in workspace: Workspace) async throws {
        guard let gateway = workspace.runningGateways()[1] ?? nil, let (debtor, creditor) = try workspace.gatewayBanks()
        else { return nil }
        let now = Clocks.wall()
        let client = try workspace.admin.asRegulator(timeout: .seconds(1))
        defer { client.close() }
        guard let day = try? await client.payableDay(of: client.topology.slots.home(of: debtor)) else { return nil }
        self.debtor = debtor
        // After a restart, the old id would only get its old outcome.
        path = "/v1/payments/\(debtor)-\(debtor)-\(day.compactText)-order-\(now.milliseconds / 1_000 % 86_400)"
        body = #"{"amount":"5200","currency":"CNY","creditor":{"participant":\#(creditor)}}"#
        address = gateway.address
        curlFile = workspace.certificates.curlFile(Certificates.name(of: debtor))
    }

    /// The command that sends it, indented.
    var curl: String { "  curl -K \(curlFile.shortPath) -X PUT \\\n    \(address)\(path) \\\n    -d '\(body)'" }
}

extension String {
    /// This absolute path for a shell. It is relative if the file lies in the current directory.
    var shortPath: String { String(trimmingPrefix(absolutePath(".") + "/")).shellWord }
}
