import ArgumentParser
import ClearingModel
import Client
import CommandSupport
import Glibc
import LocalCluster
import SuanpanClient
import Synchronization
import Text
import Wire

struct SubscribeCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "subscribe", abstract: "Show a participant's payments as they are decided, until Ctrl-C.",
        discussion: """
            These are the payments that it pays, receives or has instructed. With --authorisations, the command also \
            shows a bank's authorisation requests, every reservation of its money, and how they ended. If the sender \
            voids a payment, the bank is not notified.

            At the end, the command says how to continue from the same cursor. With --json, each payment has a \
            'cursor' that --from takes.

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

    func run() throws {
        let workspace = location.workspace
        let subscriber = try subscriber()
        let client = try Access.asRegulator(workspace)
        defer { client.close() }
        let page = FeedPage(from: try cursor(client.topology), json: json)
        if subscriber != .none, try client.position(of: subscriber).status == nil {
            throw LaunchError.unknownParticipant(subscriber, in: workspace)
        }
        Interrupts.install()
        client.subscribe(to: subscriber, filter: authorisations ? .all : .results, from: page.cursor) {
            page.receive($0)
        }
        while Interrupts.count == 0 {
            if let refusal = page.refusal { throw ClientError.refused(refusal) }
            if Terminal.isReaderGone { return }
            Deadline.pause(milliseconds: 50)
        }
        let options = (authorisations ? " --authorisations" : "") + workspace.flag
        Terminal.note("To continue: suanpan payment subscribe \(participant.shellWord) --from \(page.end())\(options)")
        // A reader such as `less` may not take the last lines. The second Ctrl-C does not wait for it.
        while page.isWriting {
            if Interrupts.count > 1 { _exit(ExitStatus.interrupted) }
            Deadline.pause(milliseconds: 50)
        }
        throw ExitCode(ExitStatus.interrupted)
    }

    private func subscriber() throws -> ParticipantID {
        try participant == "all" ? .none : ParticipantOption(argument: participant).id(in: location.workspace)
    }

    private func cursor(_ topology: ClusterTopology) throws(FlagError) -> FeedCursor {
        guard let from else { return FeedCursor(topology, from: Subscribe.now) }
        if from == "start" { return FeedCursor(topology, from: .zero) }
        guard let cursor = FeedCursor(from) else {
            throw FlagError("--from '\(from)': give 'start', or the cursor that 'suanpan payment subscribe' has shown")
        }
        guard cursor.shardCount == topology.shardCount else {
            throw FlagError(
                "--from '\(from)': a cursor of this cluster has a number for each shard (\(topology.shardCount)), and "
                    + "this one has \(cursor.shardCount). Give the whole cursor"
            )
        }
        return cursor
    }
}

/// Prints the notifications of a subscription. The client's event loop calls `receive`, and the command's thread
/// everything else.
private final class FeedPage: Sendable {
    private struct State {
        var cursor: FeedCursor
        var refusal: Refusal?
        /// The shards of which the user knows that old payments are missing.
        var incomplete: Set<ShardID> = []
        var isOver = false
    }

    private let state: Mutex<State>
    /// Only `receive` uses the lines. They have a lock of their own because a write waits for a slow reader, and the
    /// command's thread must not wait with it.
    private let lines = Mutex(PaymentLines())
    private let json: Bool

    init(from cursor: FeedCursor, json: Bool) {
        state = Mutex(State(cursor: cursor))
        self.json = json
    }

    var cursor: FeedCursor { state.withLock { $0.cursor } }
    var refusal: Refusal? { state.withLock { $0.refusal } }

    /// Whether lines wait for a slow reader.
    var isWriting: Bool { lines.withLockIfAvailable { _ in true } == nil }

    /// Prints nothing more, and returns the cursor from which to continue.
    func end() -> FeedCursor {
        state.withLock {
            $0.isOver = true
            return $0.cursor
        }
    }

    func receive(_ event: FeedEvent) {
        switch event {
        case .refused(let refusal): state.withLock { $0.refusal = refusal }
        case .received(let part):
            guard state.withLock({ !$0.isOver }) else { return }
            if part.isExpired, state.withLock({ $0.incomplete.insert(part.shard).inserted }) {
                Terminal.note("shard \(part.shard): old payments may be missing, because their day is no longer kept")
            }
            if !part.lines.isEmpty { show(part) }
            state.withLock { $0.cursor.pass(part) }
        }
    }

    /// Writes all lines of a part at once.
    private func show(_ part: FeedPart) {
        lines.withLock { lines in
            lines.removeAll()
            if json {
                writeJSON(part, to: &lines)
            } else {
                for line in part.lines { lines.appendText(line.payment, line.decision) }
            }
            Terminal.out(lines: lines.bytes)
        }
    }

    private func writeJSON(_ part: FeedPart, to lines: inout PaymentLines) {
        // A subscriber that continues from the middle of a part receives the whole part again.
        let before = cursor
        var after = before
        after.pass(part)
        let (middle, end) = ("\(before)", "\(after)")
        for index in part.lines.indices {
            let line = part.lines[index]
            lines.appendJSON(line.payment, line.decision, cursor: index == part.lines.count - 1 ? end : middle)
        }
    }
}
