import SuanpanAudit
import SuanpanClearingModel
import SuanpanWire

/// Watches the rows that `SimulatedEditors` share: one participant, permission, merchant and profile. Each row has a
/// counter for each editor, which only that editor raises. So a counter falls only if a change was undone.
struct NoLostUpdate: Invariant {
    static let rule = "a change that was made from a read undoes no change that was committed since that read"
    private(set) var tally = Tally()

    static let subjects: [DirectoryListRequest.Subject] = [.participants, .permissions, .merchants, .profiles]

    /// A shared row before anybody has raised a counter. No payment depends on these rows.
    static func firstRow(of subject: DirectoryListRequest.Subject) -> DirectoryChange {
        let owner = ParticipantID(1)
        switch subject {
        case .participants:
            return .participant(Participant(id: ParticipantID(2_000), kind: .bank, currency: 156, netDebitCap: 0))
        case .permissions:
            return .permission(Permission(instructing: owner, debtors: .every(.acquirer), maximumAmount: 1))
        case .merchants:
            return .merchant(
                Merchant(id: MerchantID(950), acquirer: owner, account: 1, category: 1, name: "Shared", city: "杭州"))
        default:
            return .profile(ParticipantProfile(participant: owner, name: "0", repairURL: address(0)))
        }
    }

    private static let site = "https://bank.example/"
    private static func address(_ counter: UInt64) -> String { "\(site)\(counter)" }

    /// The counters of editors 0 and 1.
    private static func counters(of row: DirectoryChange) -> [UInt64] {
        switch row {
        case .participant(let one): [one.netDebitCap, UInt64(one.responseTimeout)]
        case .permission(let one): [one.dailyCap, one.reservedCap]
        case .merchant(let one): [one.account, UInt64(one.category)]
        case .profile(let one): [UInt64(one.name) ?? 0, UInt64(one.repairURL.dropFirst(site.count)) ?? 0]
        default: preconditionFailure("the editors share no such row")
        }
    }

    /// The row after an editor has raised its counter.
    static func raised(_ row: DirectoryChange, by editor: Int) -> DirectoryChange {
        var values = counters(of: row)
        values[editor] += 1
        switch row {
        case .participant(var one):
            (one.netDebitCap, one.responseTimeout) = (values[0], UInt16(values[1]))
            return .participant(one)
        case .permission(var one):
            (one.dailyCap, one.reservedCap) = (values[0], values[1])
            return .permission(one)
        case .merchant(var one):
            (one.account, one.category) = (values[0], UInt16(values[1]))
            return .merchant(one)
        case .profile(var one):
            (one.name, one.repairURL) = ("\(values[0])", address(values[1]))
            return .profile(one)
        default: preconditionFailure("the editors share no such row")
        }
    }

    /// The directory has committed an entry that leads from one state to the next.
    mutating func committed(_ state: ReplayedDirectory, after before: ReplayedDirectory) -> String? {
        // A resync takes rows from the shards, which may have them from a lost history.
        guard !before.isResyncing, !state.isResyncing else { return nil }
        for subject in Self.subjects {
            let place = Self.firstRow(of: subject).placeInList
            guard let old = before.items(of: subject).first(where: { $0.placeInList == place }),
                let new = state.items(of: subject).first(where: { $0.placeInList == place })
            else { continue }
            tally.checks += 1
            if zip(Self.counters(of: old), Self.counters(of: new)).contains(where: >) {
                return "the directory has replaced \(old) with \(new)"
            }
        }
        return nil
    }
}
