import SuanpanClearingModel
import SuanpanClient
import SuanpanISO20022

/// The directory's profiles. A BIC or member id never moves to another participant, so an old copy pays nobody wrong.
/// Only what a copy lacks may have changed.
actor AgentCache {
    private static let lifetime = Duration.seconds(60)
    /// Messages with unknown BICs make the gateway read the directory at most so often.
    private static let pause = Duration.milliseconds(500)

    private var last: (agents: AgentDirectory, began: ContinuousClock.Instant)?
    private var reading: Task<Void, any Error>?
    private var isDown = false

    /// - Parameter isEnough: whether a copy has all that the caller needs. If not, the result is newer than this call.
    func agents(
        of gateway: any GatewayPart, isEnough: @Sendable (AgentDirectory) -> Bool = { _ in true }
    ) async throws -> AgentDirectory {
        let start = ContinuousClock.now
        if let last, isEnough(last.agents) {
            if start > last.began + Self.lifetime { read(gateway) }
            return last.agents
        }
        while true {
            try await read(gateway).value
            if let last, last.began >= start || isEnough(last.agents) { return last.agents }
        }
    }

    /// Makes the copy at most a second old, unless it knows all these agents, or the directory is down.
    func refresh(of gateway: any GatewayPart, unlessItKnows agents: [Agent]) async {
        guard let last, last.began + .seconds(1) < .now,
            agents.contains(where: { last.agents.participants($0).isEmpty })
        else { return }
        let task = read(gateway)
        if !isDown { isDown = (try? await task.value) == nil }
    }

    @discardableResult
    private func read(_ gateway: any GatewayPart) -> Task<Void, any Error> {
        if let reading { return reading }
        let task = Task {
            defer { reading = nil }
            if let last { try await Task.sleep(until: last.began + Self.pause) }
            let began = ContinuousClock.now
            var agents = AgentDirectory(try await gateway.reader.profiles())
            // A node tells the currency of a participant only to its own certificate.
            let members = gateway.members
            agents.sponsors.formUnion(members.keys.compactMap(\.sponsor))
            for participant in agents.namesakes {
                agents.currencies[participant] = try await members[participant]?.client.position(of: participant)
                    .currency
            }
            last = (agents, began)
            isDown = false
        }
        reading = task
        return task
    }
}
