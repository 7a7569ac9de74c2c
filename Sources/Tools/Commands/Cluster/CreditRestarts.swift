import ClearingModel
import CommandSupport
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
    let deadline: Deadline

    /// The streams from and to these shards.
    func streams(with shards: [ShardID]) -> [Stream] {
        client.clearingShards.flatMap { source in
            client.clearingShards
                .filter { $0 != source && (shards.contains(source) || shards.contains($0)) }
                .map { Stream(source: source, destination: $0) }
        }
    }

    /// The halted streams. Empty if the nodes run on other machines.
    func stopped() throws -> [Stream] {
        let stopped = try workspace.stoppedCredits().map {
            Stream(source: ShardID($0.source), destination: ShardID($0.destination))
        }
        // Both shards may report the same stream.
        return Array(Set(stopped))
    }

    /// Requests the restarts, and waits until no stream is halted any more. Streams that run are not harmed.
    func restart(_ streams: [Stream]) throws {
        var left = streams
        var ticket = UInt64.random(in: 0...UInt64.max)
        while true {
            var failure = ""
            left = try left.filter { stream in
                do {
                    return try !request(stream, ticket: ticket)
                } catch let error as ClientError {
                    failure = " (\(error))"
                    return true
                }
            }
            if left.isEmpty {
                // A source may have lost an earlier restart, and learns of it only now. Then it needs another request.
                let maximumWait = Deadline(seconds: 3)
                left = try maximumWait.await { () -> [Stream]? in try stopped().isEmpty ? [] : nil } ?? stopped()
                ticket &+= 1
            }
            if left.isEmpty { return }
            if Interrupts.count > 0 { throw LaunchError.interrupted }
            guard !deadline.hasPassed else {
                throw LaunchError.timeout(
                    waitingFor: "the restart of credits", seconds: deadline.seconds,
                    state: "those from shard \(left[0].source) to shard \(left[0].destination) still wait\(failure). "
                        + "The same command continues")
            }
            Deadline.pause(milliseconds: 200)
        }
    }

    /// Returns whether the source has committed the restart. Before that, a change of its leader would lose the
    /// request.
    private func request(_ stream: Stream, ticket: UInt64) throws -> Bool {
        if Interrupts.count > 0 { return false }
        let reply = try client.operate(
            .restartCredits(source: stream.source, destination: stream.destination, ticket: ticket),
            at: .leader(stream.source))
        switch reply.result {
        case .done: return true
        case .started, .notNow: return false
        default: throw LaunchError.failed(reply.message)
        }
    }
}
