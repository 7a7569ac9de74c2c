import SuanpanText

/// What can run out on a machine when payments grow. Amounts are in cores, bytes, or bytes per second. That of `node`
/// is the TPS that a node would lead if it were as full, and followed no shard.
package enum Resource: String, CaseIterable, Codable, CodingKeyRepresentable, Sendable {
    case node, cores, memory, disk, network, diskSpeed

    /// Those of which a buyer chooses the size. The others are as measured.
    static let forSale = [cores, memory, disk, network]

    var name: String {
        switch self {
        case .node: "a node's capacity"
        case .cores: "CPU"
        case .memory: "memory"
        case .disk: "disk space"
        case .network: "the network"
        case .diskSpeed: "the disk's speed"
        }
    }

    /// An amount in a table.
    func cell(_ amount: Double) -> String {
        switch self {
        case .node: amount.rate
        case .cores: amount.rounded(places: amount < 1 ? 2 : 1).plain
        case .memory, .disk: amount.bytes
        case .network: "\((amount * 8 / 1e6).rate) Mbit/s"
        case .diskSpeed: "\((amount / 1e6).rate) MB/s"
        }
    }

    /// An amount in a sentence.
    func text(_ amount: Double) -> String {
        self == .cores ? Int(amount).counted("core") : "\(cell(amount)) of \(rawValue)"
    }

    /// The smallest usual size that holds this amount with headroom.
    func size(for amount: Double) -> Double {
        // A node's log has a thread of its own.
        if self == .cores { return max(2, (amount / Sizing.usable).rounded(.up)) }
        let (steps, base): ([Double], Double) =
            self == .memory ? ([1, 1.5], 2) : ([1, 1.5, 2, 2.5, 3, 4, 5, 6, 8], 10)
        // Hardly anything smaller is sold.
        var unit = self == .network ? 100e6 / 8 : self == .memory ? 2e9 : 10e9
        while true {
            if let step = steps.first(where: { $0 * unit * Sizing.usable >= amount }) {
                return step * unit
            }
            unit *= base
        }
    }
}

extension [Resource: Double] {
    /// `2 cores, 4 GB of memory and 1 TB of disk`.
    var text: String {
        let parts = Resource.forSale.compactMap { self[$0].map($0.text) }
        return ([parts.dropLast().joined(separator: ", ")] + parts.suffix(1)).filter { !$0.isEmpty }
            .joined(separator: " and ")
    }
}
