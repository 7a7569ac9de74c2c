import SuanpanClearingModel
import SuanpanClientCore
import SuanpanWire

/// Two operators who edit the same rows of the directory, as `participants set` does: each reads a row, changes a
/// field of its own, and sends the row with the real `DirectoryEdit`.
///
/// They also read pages and windows from every node that believes it leads the directory. A client that starts during a
/// failover may find any of them.
struct SimulatedEditors {
    /// A request that waits for its reply.
    enum Call {
        /// - Parameter editor: who looks for its row in this list; `nil` = nobody.
        case page(DirectoryRead, editor: Int?)
        case windows(since: Int)
        case edit(DirectoryEdit, editor: Int)

        var editor: Int? {
            switch self {
            case .page(_, let editor): editor
            case .windows: nil
            case .edit(_, let editor): editor
            }
        }
    }

    var random: SeededRandom
    var calls: [(token: UInt64, call: Call)] = []
}

/// A request that goes to one node, and follows no leader.
private struct AtNode<Wrapped: Request>: Request {
    typealias Reply = Wrapped.Reply
    static var frameType: FrameType { Wrapped.frameType }
    static var blank: Self { AtNode(request: .blank, node: .zero) }

    var request: Wrapped
    var node: NodeID

    var senders: Senders { request.senders }
    func target(_ slots: SlotMap) -> RequestTarget { .node(node) }
    mutating func fields(_ coder: inout some FieldCoder) throws(WireError) { try request.fields(&coder) }
}

extension World {
    /// A paused node answers nothing, and must not collect requests without end.
    private static let mostEditorCalls = 32

    /// The nodes that believe they lead the directory. The one with the newest term comes last.
    private var directoryLeaders: [NodeID] {
        let claims = machines.filter(\.isUp).compactMap { machine -> (term: Term, node: NodeID)? in
            let raft = checker.track(machine.node)?.last[ShardID.directory.position]?.raft
            return raft.flatMap { $0.role == .leader ? ($0.term, machine.node) : nil }
        }
        return claims.sorted { $0 < $1 }.map(\.node)
    }

    /// Runs a hundred times in a simulated second.
    func editorsTick() {
        guard parameters.hasEditors, simulatedOperator.isChanging else { return }
        let leaders = directoryLeaders
        // A deposed leader lasts only for a moment, so much must happen in it.
        guard let newest = leaders.last, editors.random.oneIn(leaders.count > 1 ? 2 : 20) else { return }
        let subject = editors.random.pick(NoLostUpdate.subjects)
        for editor in 0..<2 where !editors.calls.contains(where: { $0.call.editor == editor }) {
            readPage(of: subject, at: newest, editor: editor)
        }
        guard editors.calls.count < Self.mostEditorCalls else { return }
        let next = checker.replay.windows(of: .directory).open.next
        if parameters.hasSettlement, leaders.count > 1, editors.random.oneIn(5) { ask(newest, about: .cutOff(next)) }
        for leader in leaders {
            readPage(of: editors.random.pick(NoLostUpdate.subjects + [.calendar]), at: leader, editor: nil)
            // The reply to an operation that is turned down is a read too.
            ask(leader, about: editors.random.oneIn(2) ? nil : .cutOff(WindowID(next.rawValue + 1_000)))
        }
    }

    private func send(_ request: some Request, to node: NodeID, as call: SimulatedEditors.Call) {
        editors.calls.append((order(AtNode(request: request, node: node)), call))
    }

    private func ask(_ node: NodeID, about operation: WindowOperation?) {
        send(WindowRequest(operation), to: node, as: .windows(since: checker.beginDirectoryRead()))
    }

    private func readPage(
        of subject: DirectoryListRequest.Subject, after page: DirectoryListReply? = nil, at node: NodeID, editor: Int?
    ) {
        let size = editors.random.pick([3, 20, DirectoryListRequest.maximumProfiles])
        let request = DirectoryListRequest(subject, cursor: page?.next ?? 0, maximumItems: size)
        let read = DirectoryRead(request: request, last: page?.items.last, since: checker.beginDirectoryRead())
        send(request, to: node, as: .page(read, editor: editor))
    }

    private func send(_ edit: DirectoryEdit, editor: Int) {
        guard let request = edit.request, let node = directoryLeaders.last, simulatedOperator.isChanging else { return }
        send(request, to: node, as: .edit(edit, editor: editor))
    }

    /// Returns false if the call is not one of the editors'.
    func editorsCallEnded(_ completion: CallCompletion) -> Bool {
        guard let position = editors.calls.firstIndex(where: { $0.token == completion.token }) else { return false }
        switch editors.calls.remove(at: position).call {
        case .windows(let since):
            if let reply = completion.result.reply(as: WindowReply.self) { checker.observed(reply, since: since) }
        case .page(let read, let editor):
            guard let page = completion.result.reply(as: DirectoryListReply.self) else { break }
            checker.observed(page, for: read)
            if let editor { look(for: editor, in: page, of: read.request.subject) }
        case .edit(var edit, let editor):
            // Without a reply, the same request is sent again.
            guard let reply = completion.result.reply(as: DirectoryChangeReply.self) else {
                send(edit, editor: editor)
                break
            }
            let row = edit.effects[0].new
            let failure = edit.heard(reply) { NoLostUpdate.raised($1 ?? row, by: editor) }
            guard let failure else {
                send(edit, editor: editor)
                break
            }
            // A recovered directory may have lost the participant that a row names.
            if map.lostIn(.directory) == .zero {
                fail("DirectoryTakesChanges", "the directory accepts every valid change", "\(failure) for \(row)")
            }
        }
        return true
    }

    /// Edits the row if this page has it, or reads on. If no page has the row, the editor adds it.
    private func look(for editor: Int, in page: DirectoryListReply, of subject: DirectoryListRequest.Subject) {
        let first = NoLostUpdate.firstRow(of: subject)
        let read = page.items.first { $0.placeInList == first.placeInList }
        if read == nil, page.next != 0 {
            if let node = directoryLeaders.last { readPage(of: subject, after: page, at: node, editor: editor) }
            return
        }
        let change = ConditionalChange(from: read, to: NoLostUpdate.raised(read ?? first, by: editor))
        send(DirectoryEdit([change]), editor: editor)
    }
}
