import ClearingModel
import LocalCluster
import SuanpanClient
import Wire

/// Restarts the credit streams between shards after a loss (docs/internals/decisions/0015-credit-stream-restart.md).
struct CreditRestarts {
    struct Stream: Hashable {
        var source: ShardID
        var destination: ShardID
    }

    let client: SuanpanClient
    let workspace: Workspace

    /// The streams from and to these shards.
    func streams(with shards: [ShardID]) -> [Stream] {
        client.clearingShards.flatMap { source in
            client.clearingShards
                .filter { $0 != source && (shards.contains(source) || shards.contains($0)) }
                .map { Stream(source: source, destination: $0) }
        }
    }

    /// The halted streams. Empty if the nodes run on other machines.
    func stopped() async throws -> [Stream] {
        let stopped = try await workspace.reports().stoppedCredits.map {
            Stream(source: ShardID($0.source), destination: ShardID($0.destination))
        }
        // Both shards may report the same stream.
        return Array(Set(stopped))
    }

    /// Requests the restarts, and waits until no stream is halted any more. Streams that run are not harmed.
    func restart(_ streams: [Stream], timeout: Duration) async throws {
        var left = streams
        var ticket = UInt64.random(in: 0...UInt64.max)
        var failure = ""
        var leaderlessSince: ContinuousClock.Instant?
        try await waitUntil(every: .milliseconds(200), for: timeout) {
            failure = ""
            for stream in left {
                do {
                    if try await request(stream, ticket: ticket) { left.removeAll { $0 == stream } }
                } catch let error as ClientError {
                    try Task.checkCancellation()
                    failure = " (\(error))"
                    break
                }
            }
            guard left.isEmpty else {
                try await requireLeaders(of: left, missingSince: &leaderlessSince)
                return false
            }
            // A source may have lost an earlier restart, and learns of it only now. Then it needs another request.
            ticket &+= 1
            return try await waitUntil(for: .seconds(3)) {
                left = try await stopped()
                return left.isEmpty
            }
        }
        guard let first = left.first else { return }
        throw LaunchError.timeout(
            waitingFor: "the restart of credits", timeout,
            state: "those from shard \(first.source) to shard \(first.destination) still wait\(failure). "
                + "The same command continues")
    }

    /// Throws an error if a shard of these streams has lost its quorum meanwhile. Waiting would not help.
    private func requireLeaders(of streams: [Stream], missingSince since: inout ContinuousClock.Instant?) async throws {
        let leaderless = try await StatusPoll(client, workspace).leaderless.filter { shard in
            streams.contains { $0.source == shard || $0.destination == shard }
        }
        since = leaderless.isEmpty ? nil : since ?? .now
        guard let since, .now - since > .seconds(Recovery.outageSeconds) else { return }
        throw LaunchError.failed(
            "no leader for \(leaderless.named): 'suanpan cluster status\(workspace.flag)' says which nodes to bring "
                + "back. Then the same command continues")
    }

    /// Returns whether the source has committed the restart. Before that, a change of its leader would lose the
    /// request.
    private func request(_ stream: Stream, ticket: UInt64) async throws -> Bool {
        let reply = try await client.send(
            OperateRequest(.restartCredits(source: stream.source, destination: stream.destination, ticket: ticket)))
        switch reply.result {
        case .done: return true
        case .started, .notNow: return false
        default: throw LaunchError.failed(reply.message)
        }
    }
}
