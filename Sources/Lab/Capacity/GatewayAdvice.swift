import SuanpanGatewayStore
import SuanpanText

/// What today's payments over HTTPS need, beside the nodes.
///
/// A gateway stores all events of its participants, whichever gateway took the payment. So the gateways of a *set*
/// divide the participants among them, and a further set takes over after a loss.
package struct GatewayAdvice: Codable, Hashable, Sendable {
    /// Today is kept too.
    private static let days = MessageStore.keptDays + 1

    package let sets: Int
    /// The gateways of one set. Each is planned for one core, because one thread serves a caller.
    package let gateways: Int
    /// What one set needs, with headroom.
    package let sizes: [Resource: Double]
    /// The machines of all sets. `nil` = `--machine` does not say how large they are.
    package let machines: Int?
    /// The cores of all sets. Those of whole machines count, if `--machine` names them.
    package let cores: Int
    /// What the message store holds when it begins to delete. All gateways share it.
    package let storeBytes: Double

    /// `nil` if no payment comes over HTTPS.
    init?(_ cost: GatewayCost, _ requirements: PlanRequirements, _ survival: PlanRequirements.Survival) {
        let (share, bulk) = (requirements.httpsShare, requirements.bulkShare)
        guard share > 0 else { return nil }
        let cores = share * requirements.highestRate * (bulk * cost.bulk + (1 - bulk) * cost.single)
        let kept = share * requirements.meanRate * 86_400 * Double(Self.days)
        let count = max(1, (cores / Sizing.usable).rounded(.up))
        let (memory, disk) = (count * cost.residentBytes, kept * cost.eventBytes)
        let used: [Resource: Double] = [.cores: cores, .memory: memory, .disk: disk]
        let filled = requirements.machine.sizes.reduce(0.0) { max($0, (used[$1.key] ?? 0) / $1.value) }
        sets = survival == .nothing ? 1 : survival == .both ? 3 : 2
        gateways = Int(count)
        sizes = [.cores: count, .memory: Resource.memory.size(for: memory), .disk: Resource.disk.size(for: disk)]
        let forSet = max(1, Int((filled / Sizing.usable).rounded(.up)))
        machines = requirements.machine.sizes.isEmpty ? nil : sets * forSet
        self.cores = sets * (requirements.machine.cores.map { $0 * forSet } ?? Int(count))
        storeBytes = kept * cost.messageBytes
    }

    /// The gateways' part of the order.
    var text: String {
        (machines.map { "\($0.counted("more such machine")) for " } ?? "")
            + "\(sets.counted("set")) of \(gateways.counted("gateway")), a set with \(sizes.text); and "
            + "\(storeBytes.bytes) for \(Self.days) days of their messages"
    }
}
