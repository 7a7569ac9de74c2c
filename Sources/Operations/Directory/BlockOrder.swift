import SuanpanClearingModel
import SuanpanDigests
import SuanpanText

/// A change of a block, as an operator has given it.
package struct BlockOrder: Hashable, Sendable {
    package let block: AccountBlock
    /// The account as it was written; `nil` = only its token was given.
    let number: String?

    package init(_ block: AccountBlock, number: String?) {
        self.block = block
        self.number = number
    }
}

/// The changes of the directory that some orders need. A payer's spreadsheet may have dropped the leading zeros of an
/// account, so a block covers that spelling too. It may be another customer's account, or have an order of its own. So
/// nothing lifts or narrows a block but an order with its own spelling.
package struct BlockPlan {
    private struct Account: Hashable {
        let participant: ParticipantID
        let token: UInt64

        init(_ participant: ParticipantID, _ token: UInt64) {
            self.participant = participant
            self.token = token
        }
    }

    /// Lifted blocks come first, because they make room for the others.
    package private(set) var changes: [AccountBlock]
    /// A sentence for each other spelling that is blocked too, or stays blocked.
    package private(set) var remarks: [String] = []

    /// - Parameter key: is called only if an order has an account number.
    package init(_ orders: [BlockOrder], present: [AccountBlock], key: () throws -> AccountKey) throws {
        let given = orders.map(\.block)
        changes = given.filter { $0.scope == .lifted } + given.filter { $0.scope != .lifted }
        guard orders.contains(where: { $0.number != nil }) else { return }
        let key = try key()
        let ordered = Set(given.map { Account($0.participant, $0.account) })
        var scopes = Dictionary((present + given).map { (Account($0.participant, $0.account), $0.scope) }) { $1 }
        var added: [Account] = []
        for order in orders where order.block.scope != .lifted {
            // Making all spellings is slow, and only a number with a leading zero has a shorter one.
            guard order.number?.first(where: { $0.isLetter || $0.isNumber }) == "0",
                let short = order.number?.zeroSpellings.first
            else { continue }
            let account = Account(order.block.participant, key.token(of: short, at: order.block.participant))
            let old = scopes[account] ?? .lifted
            guard !ordered.contains(account), old != .both, old != order.block.scope else { continue }
            scopes[account] = old == .lifted ? order.block.scope : .both
            added.append(account)
            remarks.append("also blocking \(short) at participant \(account.participant), without leading zeros")
        }
        var seen: Set<Account> = []
        changes += added.filter { seen.insert($0).inserted }
            .map { AccountBlock(participant: $0.participant, account: $0.token, scope: scopes[$0] ?? .both) }
        for order in orders where order.block.scope == .lifted {
            let participant = order.block.participant
            for other in order.number?.zeroSpellings ?? []
            where scopes[Account(participant, key.token(of: other, at: participant))] ?? .lifted != .lifted {
                remarks.append(
                    "\(other) stays blocked: 'suanpan oversight block remove \(participant) --account \(other)' lifts it"
                )
            }
        }
    }
}
