import Glibc
import SuanpanCommandSupport
import SuanpanConfiguration
import SuanpanFiles
import SuanpanText

/// What a running gateway says about itself. Commands find it there, whoever has started the gateway.
package struct RunningGateway: Codable, Sendable {
    /// The gateway's URL, as in `https://localhost:7400`.
    package let address: String
    /// The participants for which the gateway currently acts.
    package let participants: [GatewayFile.Participant]

    package init(address: String, participants: [GatewayFile.Participant]) {
        self.address = address
        self.participants = participants
    }
}

/// Keeps a second process away from a gateway's inbox. The lock ends with its process.
package struct GatewayLock: Sendable {
    private let report: String

    package init(_ workspace: Workspace, number: Int) async throws {
        try FileStore.makeDirectory(workspace.gatewayDirectory, mode: 0o700, in: workspace.root)
        let path = "\(workspace.gatewayDirectory)/\(number).lock"
        let descriptor = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw Failure.file(path: path, action: "open", code: errno) }
        // A command may be testing the lock, or the last process may still be ending.
        guard try await waitUntil(for: .seconds(1), { flock(descriptor, LOCK_EX | LOCK_NB) == 0 }) else {
            let running = workspace.runningGateways()
            let address = running[number].flatMap { $0.map { " at \($0.address)" } } ?? ""
            throw Failure(
                .alreadyRunning,
                "gateway \(number) runs already\(address). Another one needs an inbox and a port of its own: add "
                    + "--number \((running.keys.max() ?? number) + 1) --port PORT")
        }
        report = "\(workspace.gatewayDirectory)/\(number).json"
        try FileStore.removeAll(report)
    }

    package func publish(_ gateway: RunningGateway) throws(Failure) {
        try FileStore.replace(report, with: JSON.text(gateway))
    }
}

extension Workspace {
    /// The gateways that run on this machine, by their numbers. The value is `nil` while one starts.
    package func runningGateways() -> [Int: RunningGateway?] {
        var found: [Int: RunningGateway?] = [:]
        for name in FileStore.names(gatewayDirectory) ?? [] where name.hasSuffix(".lock") {
            guard let number = Int(name.dropLast(5)), FileStore.isLocked("\(gatewayDirectory)/\(name)") else {
                continue
            }
            let bytes = try? FileStore.bytes("\(gatewayDirectory)/\(number).json")
            found[number] = .some(bytes.flatMap { try? JSON.decode(RunningGateway.self, from: $0) })
        }
        return found
    }
}
