import SuanpanClearingModel
import SuanpanText

/// The result of an audit.
package enum AuditVerdict: String, Codable, Sendable {
    /// Everything was checked and is correct.
    case valid
    /// Something is wrong.
    case invalid
    /// Nothing wrong was found, but not everything could be checked.
    case unknown

    /// The exit code of the command.
    package var exitCode: Int32 {
        switch self {
        case .valid: 0
        case .invalid: 1
        case .unknown: 2
        }
    }
}

/// The result of `Auditor.run`.
package struct AuditReport: Codable, Hashable, Sendable {
    /// The replay of one shard.
    package struct Shard: Codable, Hashable, Sendable {
        package var shard: ShardID
        /// Number of nodes whose replica of the log was read.
        package var replicas: Int
        /// Everything up to here is committed and was replayed.
        package var committed: LogIndex
        package var records: UInt64
        package var accepted: UInt64
        package var isComplete: Bool
    }

    /// The sums of all shards for one window and currency, in minor units.
    ///
    /// An epoch books corrections in other windows than the payments. So the windows that were not settled at its
    /// beginning have one sum.
    package struct Balance: Codable, Hashable, Sendable {
        package var first: WindowID
        /// The last window of the sum. Nearly always it is also the first.
        package var window: WindowID
        package var currency: UInt16
        package var debits: UInt128 = 0
        package var credits: UInt128 = 0
        package var inFlight: UInt128 = 0
        /// Credits of lost payments, which the totals of an epoch will take back.
        package var overpaid: UInt128 = 0

        var difference: UInt128 {
            let paid = debits + overpaid
            let received = credits + inFlight
            return paid > received ? paid - received : received - paid
        }

        /// The balance after the amounts in flight and overpaid are offset against each other.
        var net: Balance {
            var net = self
            net.inFlight -= min(inFlight, overpaid)
            net.overpaid -= min(inFlight, overpaid)
            return net
        }

        var windows: String { first == window ? "\(window)" : "\(first)–\(window)" }

        /// `nil` if all debits were credited or are in flight.
        var fault: String? {
            if difference == 0 { return nil }
            func money(_ units: some BinaryInteger) -> Money { Money(units, currency: currency) }
            return "window \(windows): debits \(money(debits)) are not credits \(money(credits)) + in flight "
                + "\(money(inFlight))" + (overpaid > 0 ? " − overpaid \(money(overpaid))" : "")
        }
    }

    /// The money of all participants at the central bank, in one currency and in minor units.
    package struct Cash: Codable, Hashable, Sendable {
        package var currency: UInt16
        /// What they had when the replay began. 0 if it began with the first entry.
        package var before: Int128 = 0
        package var deposited: UInt128 = 0
        package var withdrawn: UInt128 = 0
        /// Collected from participants whose money did not cover their positions.
        package var collected: UInt128 = 0
        /// What they have now: Σ (prefunded + settled).
        ///
        /// A window counts only if all shards have added its positions to the money of their participants.
        package var held: Int128 = 0

        /// Adds the sums of another shard.
        mutating func add(_ other: Cash) {
            before += other.before
            deposited += other.deposited
            withdrawn += other.withdrawn
            collected += other.collected
        }

        /// `nil` if all money is there.
        var fault: String? {
            let expected = before + Int128(deposited) - Int128(withdrawn) + Int128(collected)
            return held == expected
                ? nil
                : "the participants have \(Money(held, currency: currency)) at the central bank, but their deposits, "
                    + "withdrawals and dues make \(Money(expected, currency: currency))"
        }
    }

    /// One side of a shard whose log has forked.
    package struct Branch: Codable, Hashable, Sendable {
        /// A payment or its bank's approval, as it was logged. The ledger may have rejected it.
        package struct Payment: Codable, Hashable, Sendable {
            package var id: String
            package var entry: LogIndex
            package var isApproval: Bool
            package var creditor: UInt64
            /// In minor units.
            package var amount: UInt64
            package var currency: UInt16
        }

        /// The branch that is kept may have millions of payments, so it lists only this many. The others list all.
        static let mostKept = 100_000

        package var shard: ShardID
        package var nodes: [NodeID]
        /// The first entry that differs.
        package var since: LogIndex
        /// Whether the shard continues with this branch: the one that a quorum has, or else the newest one.
        package var isKept: Bool
        package var payments: [Payment] = []
        package var count = 0
    }

    package var verdict = AuditVerdict.valid
    /// Number of accepted payments in the committed logs.
    package var payments: UInt64 = 0
    /// Number of records in the committed logs, with any outcome.
    package var records: UInt64 = 0
    /// Number of records whose id was decided earlier. They changed nothing.
    package var repeated: UInt64 = 0
    /// Number of payments that are still reserved, because the authoriser has not responded.
    package var reserved: UInt64 = 0
    /// Number of journal lines with a decision.
    package var acknowledged: UInt64 = 0
    /// Number of these decisions that are not in the committed log. Each one is a problem, unless an epoch explains it.
    package var missing: UInt64 = 0
    /// The ids of the missing decisions, in the order of the journal. They can be millions, so JSON leaves them out.
    package var lost: [TransactionID] = []
    /// Number of duplicated payments: ids with two accepted decisions.
    package var duplicated: UInt64 = 0
    /// Σ |debits − credits − in flight| over all windows and currencies, in minor units.
    package var imbalance: UInt128 = 0
    /// Number of journal lines with a refusal.
    package var refused: UInt64 = 0
    /// Number of journal lines without a reply, divided by what the log contains for their ids.
    package var unknownAccepted: UInt64 = 0
    package var unknownRejected: UInt64 = 0
    package var unknownNeverDecided: UInt64 = 0

    /// Number of notifications that subscribers have received.
    package var notifications: UInt64 = 0
    /// Number of these notifications that are not what the log decided, that came twice, or that concern somebody else.
    package var wrongNotifications: UInt64 = 0
    /// Number of decisions whose notification did not reach a party.
    package var missingNotifications: UInt64 = 0

    /// What is wrong: the first descriptions, and their total number.
    package var problems: [String] = []
    package var problemCount = 0
    /// What could not be checked.
    package var unchecked: [String] = []
    package var uncheckedCount = 0
    /// Payments of which a participant has refunded more than it was paid, perhaps nothing. The cluster believes what
    /// the participant says of the payment. So this is no error of the cluster, and the verdict does not depend on it.
    package var overRefunds: [String] = []
    package var overRefundCount = 0
    /// Other facts, for example damage that another replica could replace.
    package var notes: [String] = []
    package var noteCount = 0

    package var shards: [Shard] = []
    package var branches: [Branch] = []
    /// The last epoch that a clearing shard has begun. 0 = the cluster was never recovered from a loss.
    package var epoch = Epoch.zero
    /// The open window and the last settled one, as the directory has decided.
    package var openWindow = WindowState.first.open
    package var settledWindow = WindowState.first.settled
    /// The last window that all shards have closed; 0 = none.
    package var closedWindow = WindowID.zero
    package var balances: [Balance] = []
    package var cash: [Cash] = []
    package var nodesRead = 0
    /// Number of checkpoints whose running hash was compared with the replay.
    package var checkpointsCompared = 0
    /// With a backup: number of running replicas whose running hash was compared with the replay.
    package var replicasCompared = 0
    /// Number of sorted runs that were read, on all nodes.
    package var runsChecked = 0
    /// Number of slots and refund rows from before the replay's start that no sorted run could confirm.
    package var takenAsGiven = 0
    /// What was not checked because of the audit's scope. The verdict says nothing about it.
    package var leftOut: [String] = []

    package init() {}

    private enum CodingKeys: CodingKey {
        case verdict, payments, records, repeated, reserved, acknowledged, missing, duplicated, imbalance, refused
        case unknownAccepted, unknownRejected, unknownNeverDecided, notifications, wrongNotifications
        case missingNotifications, problems, problemCount, unchecked, uncheckedCount, overRefunds, overRefundCount
        case notes, noteCount, shards, openWindow, settledWindow, closedWindow, balances, cash, nodesRead
        case checkpointsCompared, runsChecked, takenAsGiven, leftOut, epoch, replicasCompared, branches
    }
}
