import SuanpanAudit
import SuanpanClearingModel
import SuanpanWire

extension ReplayedDirectory {
    /// In the order of a list.
    func items(of subject: DirectoryListRequest.Subject) -> [DirectoryChange] {
        let items: [DirectoryChange] =
            switch subject {
            case .participants: participants.map { .participant($0) }
            case .permissions: permissions.map { .permission($0) }
            case .merchants: merchants.map { .merchant($0) }
            case .profiles: profiles.map { .profile($0) }
            case .calendar: [.calendar(overrides)]
            case .blocks, .wallets: preconditionFailure("no simulated client lists \(subject)")
            }
        return items.sorted { $0.placeInList < $1.placeInList }
    }
}

extension DirectoryChange {
    /// Identifies an item among those of its subject. Lists ascend by it.
    var placeInList: (UInt64, UInt64) {
        switch self {
        case .participant(let one): (UInt64(one.id.rawValue), 0)
        case .merchant(let one): (one.id.rawValue, 0)
        case .profile(let one): (UInt64(one.participant.rawValue), 0)
        case .permission(let one):
            switch one.debtors {
            case .one(let debtor): (UInt64(one.instructing.rawValue), UInt64(debtor.rawValue))
            case .every(let kind): (UInt64(one.instructing.rawValue), 1 << 32 | UInt64(kind.rawValue))
            }
        default: (0, 0)
        }
    }
}

/// A request for one page of the directory.
struct DirectoryRead {
    var request: DirectoryListRequest
    /// The last item of the page before; `nil` = this is the first page.
    var last: DirectoryChange?
    /// What `Checker.beginDirectoryRead` returned when the request was sent.
    var since: Int
}

// Checks changes and reads of the directory.
extension Checker {
    /// A client sends a read. Returns the position of the oldest state that the reply may show.
    ///
    /// The states are kept only from the first read on, so that other worlds do not pay for them.
    func beginDirectoryRead() -> Int {
        if directoryStates.isEmpty { directoryStates.append(replay.directoryState) }
        return directoryStates.count - 1
    }

    /// The model's directory has applied an entry, or has lost entries.
    func directoryChanged(isLoss: Bool) {
        guard let before = directoryStates.last else { return }
        let state = replay.directoryState
        directoryStates.append(state)
        if !isLoss { report(NoLostUpdate.self, noLostUpdate.committed(state, after: before)) }
    }

    func observed(_ page: DirectoryListReply, for read: DirectoryRead) {
        guard violation == nil, !isOutdated(.directory) else { return }
        report(RealTimeOrder.self, realTimeOrder.listed(page, for: read, during: directoryStates[read.since...]))
    }

    /// - Parameter since: what `beginDirectoryRead` returned when the request was sent.
    func observed(_ reply: WindowReply, since: Int) {
        guard violation == nil, !isOutdated(.directory) else { return }
        report(RealTimeOrder.self, realTimeOrder.windows(reply.windows, during: directoryStates[since...]))
    }
}
