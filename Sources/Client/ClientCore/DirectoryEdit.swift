import SuanpanWire

/// Brings changes that were made from a read into the directory, without undoing anybody else's change.
///
/// ```
///   request ──▶ accepted ──▶ request with the next changes
///      ▲   └──▶ conflict, with the present item ──▶ the caller makes that change again ──┐
///      └─────────────────────────────────────────────────────────────────────────────────┘
/// ```
/// The caller sends `request` and passes the reply to `heard`, until there is no request. The changes are applied in
/// their order, and those of one request atomically.
package struct DirectoryEdit: Sendable {
    /// How often one request may meet a conflict. Each conflict means that another change has succeeded, so this is
    /// also how many commands can change the same item at once.
    package static let mostTries = 100

    /// What to send next; `nil` = all changes are applied.
    package private(set) var request: ConditionalChangeRequest?
    /// The number of changes that are applied.
    package private(set) var applied = 0
    /// For reports: the last form of each change that would have changed its item. If a conflict shows that the item
    /// already has the wanted value, an earlier try whose reply was lost may have written it.
    package private(set) var effects: [ConditionalChange]
    private var changes: [ConditionalChange]
    private var tries = 0

    package init(_ changes: [ConditionalChange]) {
        self.changes = changes
        effects = changes
        request = nextRequest()
    }

    /// Takes the reply to `request`.
    ///
    /// - Parameter remake: gets the position of a change and the item that the directory has now, and returns the new
    ///   item. The result is always sent, because a conflict may come from a deposed leader whose item is old.
    /// - Returns: the failure that ends the edit, with its position among all changes; `nil` = go on.
    package mutating func heard(
        _ reply: DirectoryChangeReply, remake: (_ position: Int, _ present: DirectoryChange?) throws -> DirectoryChange
    ) rethrows -> DirectoryChangeReply.Failure? {
        if var failure = reply.failures.first {
            tries += 1
            failure.change += applied
            guard failure.error == .conflict, tries < Self.mostTries else { return failure }
        } else {
            applied += request?.changes.count ?? 0
            tries = 0
        }
        for conflict in reply.failures {
            let position = applied + conflict.change
            changes[position] = ConditionalChange(from: conflict.present, to: try remake(position, conflict.present))
            if !changes[position].changesNothing { effects[position] = changes[position] }
        }
        request = nextRequest()
        return nil
    }

    /// As many changes as fit into one entry. An acquirer's merchant must be alone in its request.
    private func nextRequest() -> ConditionalChangeRequest? {
        guard applied < changes.count else { return nil }
        if case .ownMerchant = changes[applied].new { return ConditionalChangeRequest(changes: [changes[applied]]) }
        let next = changes[applied...].prefix(ConditionalChangeRequest.maximumChanges)
        var count = DirectoryChangeRequest.requests(for: next.map(\.new))[0].changes.count
        // A participant and the profile behind it are one row of a file, which must not be imported in half.
        let boundary = changes[(applied + count - 1)...].prefix(2).map(\.new)
        if count > 1, case .participant = boundary.first, case .profile = boundary.last { count -= 1 }
        return ConditionalChangeRequest(changes: Array(next.prefix(count)))
    }
}
