import ArgumentParser
import SuanpanAdmin
import SuanpanCommandSupport
import SuanpanSupervisor
import SuanpanWire
import SuanpanWorkspace

struct AdminReopen: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "reopen", abstract: "Reopen recovered shards for payments.",
        discussion: """
            A recovered shard takes no new payments until it has its lost deposits and withdrawals back, has a second \
            copy of its log, and has heard the directory. This command sends the deposits and withdrawals again, as \
            'admin recover' does. It needs the workspace that has the central bank's books.

            After --force, one more lost disk may lose acknowledged payments, and payments may miss the last \
            suspensions and blocks. After --without-withdrawals, money that was paid out may be spent again.

            Example:
              suanpan admin reopen
            """)

    @OptionGroup var location: WorkspaceOptions
    @Flag(help: "Wait neither for a second copy, nor for the directory.") var force = false
    @Flag(help: "Pay also if the lost withdrawals cannot be sent again.") var withoutWithdrawals = false
    @OptionGroup var output: OutputOptions

    func run() async throws {
        let admin = location.workspace.admin
        _ = try location.workspace.topology()
        try admin.requireRunning()
        let before = try await waits()
        if let lacking = before.first(where: { $0.reason.kind == .transfersAwaited }) {
            do {
                try await admin.returnLostTransfers()
            } catch {
                let text = "the lost deposits and withdrawals are not back: \(error)"
                guard withoutWithdrawals else {
                    let advice = "To pay although money that was paid out may be spent again, add --without-withdrawals"
                    throw Failure((error as? Failure)?.code ?? .unavailable, "\(text). \(advice)")
                }
                Terminal.note(text)
            }
            if withoutWithdrawals { try await admin.reopen(lacking.shards, .transfersAreBack) }
        }
        let shards = Set(before.flatMap(\.shards)).sorted()
        if force { try await admin.reopen(shards, .forced) }
        if let left = try await waits().first {
            throw Failure(.unavailable, "in \(left.shards.named), \(left.reason.why): \(left.reason.advice)")
        }
        output.render(
            ["shards": shards],
            text: shards.isEmpty ? "no shard with a leader waits" : "payments go on in \(shards.named)")
    }

    private func waits() async throws -> [ClusterStatus.Blocked] {
        let kinds: [Blocker.Kind] = [.rulesAwaited, .transfersAwaited, .voterAwaited]
        // Only a leader tells of its shard's wait, and leaders change while the lost nodes return.
        var status: ClusterStatus?
        try await waitUntil(for: .seconds(3)) {
            status = try await location.workspace.survey()
            return status?.shards.allSatisfy { $0.leader != nil } == true
        }
        return status?.blockers?.filter { kinds.contains($0.reason.kind) } ?? []
    }
}
