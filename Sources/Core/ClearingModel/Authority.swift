/// The holder of a certificate: `suanpan://CLUSTER/node/3`, `/participant/104`, `/operator/NAME`, `/regulator/NAME`
/// or `/backup/NAME`.
public enum CertificateHolder: Hashable, Sendable, CustomStringConvertible {
    case node(NodeID)
    case participant(ParticipantID)
    case `operator`(String)
    case regulator(String)
    /// The only role that may read the logs, which contain the cluster's secret.
    case backup(String)

    public var description: String {
        switch self {
        case .node(let id): "node/\(id)"
        case .participant(let id): "participant/\(id)"
        case .operator(let name): "operator/\(name)"
        case .regulator(let name): "regulator/\(name)"
        case .backup(let name): "backup/\(name)"
        }
    }

    /// The URI of this role in a certificate of `cluster`.
    public func uri(cluster: ClusterID) -> String { "suanpan://\(cluster)/\(self)" }

    /// Reads the URI of a certificate. `nil` if the URI names another cluster or has another form.
    public init?(uri: String, cluster: ClusterID) {
        let prefix = "suanpan://\(cluster)/"
        guard uri.hasPrefix(prefix) else { return nil }
        let parts = uri.dropFirst(prefix.count).split(separator: "/", omittingEmptySubsequences: false)
        guard parts.count == 2, !parts[1].isEmpty else { return nil }
        let number = UInt32(parts[1]) ?? 0
        switch parts[0] {
        case "node" where number > 0: self = .node(NodeID(number))
        case "participant" where number > 0: self = .participant(ParticipantID(number))
        case "operator": self = .operator(String(parts[1]))
        case "regulator": self = .regulator(String(parts[1]))
        case "backup": self = .backup(String(parts[1]))
        default: return nil
        }
    }
}

/// Everything that one certificate proves. It names one role, or several participants of one sponsor.
public struct Authority: Hashable, Sendable {
    public var node: NodeID?
    /// In ascending order.
    public var participants: [ParticipantID] { named.members }
    @usableFromInline let named: ParticipantSet
    public var operatorName: String?
    public var regulatorName: String?
    public var backupName: String?

    public init(roles: [CertificateHolder]) {
        var participants: Set<ParticipantID> = []
        for role in roles {
            switch role {
            case .node(let id): node = id
            case .participant(let id): participants.insert(id)
            case .operator(let name): operatorName = name
            case .regulator(let name): regulatorName = name
            case .backup(let name): backupName = name
            }
        }
        named = ParticipantSet(participants.sorted())
    }

    /// The account that a node charges this holder's work to. The first participant stands for all of the certificate,
    /// and a sponsor for its indirect participants. `nil` stands for all operators together.
    public var account: CertificateHolder? {
        if let node { return .node(node) }
        if let first = participants.first { return .participant(first.direct) }
        return operatorName == nil ? regulatorName.map { .regulator($0) } ?? backupName.map { .backup($0) } : nil
    }

    /// Whether this holder may send instructions for `participant`. Operators move no money; regulators only read.
    ///
    /// O(1): a node checks this for each payment, and a certificate may name thousands of participants.
    @inlinable
    public func mayInstruct(_ participant: ParticipantID) -> Bool { named.contains(participant) }

    /// Whether this holder may see a payment's outcome: as debtor, instructing participant, operator or regulator.
    @inlinable
    public func maySee(_ id: TransactionID) -> Bool {
        operatorName != nil || regulatorName != nil || mayInstruct(id.instructing) || mayInstruct(id.debtor)
    }

    /// Whether this holder may see the outcome of a record: if it may see the id, or as the creditor.
    public func maySee(_ record: Instruction) -> Bool {
        maySee(record.id) || mayInstruct(record.creditor)
    }

    public var isEmpty: Bool { account == nil && operatorName == nil }
}
