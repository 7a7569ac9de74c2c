import ArgumentParser
import ServiceLifecycle
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanClientCore
import SuanpanCommandSupport
import SuanpanSupervisor
import SuanpanText
import SuanpanWorkspace
import Synchronization

struct SubscribeCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "subscribe", abstract: "Show a participant's payments as they are decided, until Ctrl-C.",
        discussion: """
            These are the payments that it pays, receives or has instructed. With --authorisations, the command also \
            shows a bank's authorisation requests, every reservation of its money, and how they ended.

            At the end, the command says how to continue from the same cursor. With --json, each payment has a \
            'cursor' that --from takes. After a disaster, a line with 'lostAfter' takes back the earlier payments of \
            its 'shard' that have a later 'ledgerTime'.

            Exit codes: 130 interrupted, 1 refused.

            Examples:
              suanpan pay --debtor 17 --creditor 2 --amount 52.00 --currency CNY
              suanpan payment subscribe 17 --from start
            """)
    @OptionGroup var location: WorkspaceOptions
    @Argument(help: "The participant: an id, name, BIC or member id; or 'all'.") var participant: String
    @Option(help: "Begin with the payments after this cursor, or with 'start'. Default: only new payments.")
    var from: String?
    @Flag(help: "Also show authorisation requests and reservations. Not for 'audit --notifications'.")
    var authorisations = false
    @Flag(help: "Print a line of JSON for each payment.") var json = false

    func run() async throws {
        let workspace = location.workspace
        let subscriber =
            participant == "all" ? .none : try await ParticipantOption(argument: participant).id(in: workspace)
        let client = try workspace.admin.asRegulator()
        defer { client.close() }
        let start = try cursor(client.topology)
        if subscriber != .none { _ = try await client.currency(of: subscriber) }
        let events = client.events(of: subscriber, filter: authorisations ? .all : .results, from: start)
        let options = authorisations ? " --authorisations" : ""
        let written = Mutex(start)
        try await interruptible {
            try await withGracefulShutdownHandler {
                try await show(events, from: start) { cursor in written.withLock { $0 = cursor } }
            } onGracefulShutdown: {
                client.close()
                // A reader such as `less` may not take the last lines, so this does not wait for them.
                let cursor = written.withLock { $0 }
                Terminal.note(
                    "To continue: suanpan payment subscribe \(participant.shellWord) --from \(cursor)\(options)")
            }
            if Task.isShuttingDownGracefully { throw ExitCode(ExitStatus.interrupted) }
        }
    }

    /// Prints events until Ctrl-C, or until nobody reads them.
    private func show(_ events: EventStream, from start: FeedCursor, written: (FeedCursor) -> Void) async throws {
        var lines = PaymentLines()
        var before = start
        var incomplete: Set<ShardID> = []
        for try await batch in events {
            if Task.isShuttingDownGracefully || Terminal.isReaderGone { return }
            if batch.mayHaveGaps, incomplete.insert(batch.shard).inserted {
                Terminal.note("shard \(batch.shard): old payments may be missing, because they are no longer kept")
            }
            // A subscriber that continues from the middle of a batch receives the whole batch again.
            let middle = "\(before)"
            let end = "\(batch.cursor)"
            lines.removeAll()
            if let time = batch.lostAfter { lines.appendLoss(of: batch.shard, after: time, cursor: json ? end : nil) }
            for (index, line) in batch.events.enumerated() {
                if json {
                    lines.appendJSON(
                        line.payment, line.decision, cursor: index == batch.events.count - 1 ? end : middle)
                } else {
                    lines.appendText(line.payment, line.decision)
                }
            }
            // The write waits for a slow reader, and Ctrl-C must work meanwhile.
            if !lines.bytes.isEmpty { try await onThread { [bytes = lines.bytes] in Terminal.out(lines: bytes) } }
            before = batch.cursor
            written(before)
        }
    }

    private func cursor(_ topology: ClusterTopology) throws(Failure) -> FeedCursor {
        guard let from else { return .now(of: topology) }
        if from == "start" { return .start(of: topology) }
        guard let cursor = FeedCursor(from) else {
            throw Failure.usage(
                "--from '\(from)': give 'start', or the cursor that 'suanpan payment subscribe' has shown")
        }
        guard cursor.shardCount == topology.shardCount else {
            throw Failure.usage(
                "--from '\(from)': a cursor of this cluster has a number for each shard (\(topology.shardCount)), and "
                    + "this one has \(cursor.shardCount). Give the whole cursor")
        }
        return cursor
    }
}
