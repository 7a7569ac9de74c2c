import SuanpanClearingModel
import SuanpanWire

extension DirectoryLedger {
    /// The changes of a request whose conditions do not hold in the current state, each with its present item. Changes
    /// nothing.
    ///
    /// An item must still be what was read, or already have its new value. An item that did not exist must still not
    /// exist: whoever has picked a free id must not take over what somebody else has added under it, even if that looks
    /// the same. The only exception is a request whose items all have their new values, as after a lost reply.
    package func conflicts(in changes: [ConditionalChange]) -> [DirectoryChangeReply.Failure] {
        var conflicts: [DirectoryChangeReply.Failure] = []
        var isRepeated = true
        for (position, change) in changes.enumerated() {
            let present = item(replacedBy: change.new)
            let isAsRead = present?.comparedValue == change.read?.comparedValue
            let hasNewValue = present?.comparedValue == change.new.comparedValue
            if !hasNewValue { isRepeated = false }
            if isAsRead || hasNewValue && change.read != nil { continue }
            conflicts.append(DirectoryChangeReply.Failure(change: position, error: .conflict, present: present))
        }
        return isRepeated ? [] : conflicts
    }

    /// The item that a change would replace, as a list has it; `nil` = the change would add one.
    private func item(replacedBy change: DirectoryChange) -> DirectoryChange? {
        switch change {
        case .participant(let new): participant(new.id).map { .participant($0.record) }
        case .permission(let new): permissionPositions[PermissionKey(new)].map { .permission(permissions[$0].record) }
        case .calendar: .calendar(calendar.overrides)
        case .merchant(let new), .ownMerchant(let new): merchants[new.id].map { .merchant($0) }
        case .profile(let new): profiles[new.participant].map { .profile($0.profile) }
        case .defaulted, .standIn, .block: preconditionFailure("the decoder refuses a condition on this change")
        }
    }
}
