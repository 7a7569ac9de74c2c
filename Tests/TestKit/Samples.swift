import SuanpanClearingModel

/// A day on which payments of these tests are made, and the middle of it in Beijing.
package let testDay = BusinessDay(20_780)
package let noon = WallTime(rawValue: testDay.start(offsetMinutes: 480).rawValue + 12 * 3_600_000_000)

/// The secret of clusters that tests make without leaders.
package let testSecret = ClusterSecret(high: 0x0F1E_2D3C_4B5A_6978, low: 0x8796_A5B4_C3D2_E1F0)

package func bank(_ id: UInt32, netDebitCap: UInt64 = 1_000_000, status: ParticipantStatus = .active) -> Participant {
    Participant(id: ParticipantID(id), kind: .bank, status: status, currency: 156, netDebitCap: netDebitCap)
}

/// Participant 1, 2, … of those that a sponsor has.
package func sponsored(
    _ number: UInt32, by sponsor: UInt32, netDebitCap: UInt64 = 1_000_000, currency: UInt16 = 156
) -> Participant {
    Participant(
        id: ParticipantID(sponsor | number << 20), kind: .indirect, currency: currency, netDebitCap: netDebitCap)
}

/// A merchant in the directory.
package func merchant(
    _ id: UInt64, of acquirer: UInt32 = 1, name: String = "Corner Bakery", status: MerchantStatus = .active
) -> Merchant {
    Merchant(
        id: MerchantID(id), acquirer: ParticipantID(acquirer), account: id + 1, category: 5_462, status: status,
        name: name, city: "Hangzhou")
}

package func payment(
    _ debtor: UInt32, _ creditor: UInt32, _ amount: UInt64, sequence: UInt64, instructing: UInt32? = nil,
    day: BusinessDay = testDay, kind: InstructionKind = .agreementDebit
) -> Instruction {
    Instruction(
        id: TransactionID(
            debtor: ParticipantID(debtor), instructing: ParticipantID(instructing ?? debtor), day: day,
            sequence: sequence),
        kind: kind, amount: amount, currency: 156, creditor: ParticipantID(creditor))
}

extension Instruction {
    /// The same payment, with an authorisation request.
    /// - Parameters:
    ///   - party: who authorises.
    ///   - timeout: the authorisation timeout, in units of 100 ms.
    package func withAuthorisation(_ party: AuthorisingSide = .debtor, timeout: UInt16 = 10) -> Instruction {
        var payment = self
        payment.authorisedBy = party
        payment.timeoutOrReason = timeout
        return payment
    }
}

extension ReplicaID {
    /// The first replica of a node.
    package init(_ node: UInt32) { self.init(node: NodeID(node), incarnation: Incarnation(1)) }
}

extension TopologyNode {
    /// Nodes 1, 4, 7, … share a city.
    package static func sample(_ n: Int) -> TopologyNode {
        TopologyNode(
            id: NodeID(UInt32(n)), city: "city\(n % 3)", dataCentre: "dc", address: "127.77.0.\(n)", port: 7400,
            adminPort: 7401)
    }
}

extension ClusterTopology {
    /// Nodes in three cities; every group is on three of them, or on as many as given.
    package static func sample(
        nodes count: Int = 3, shards: Int = 2, replicas: Int? = nil, seed: UInt64 = 1,
        calendar: ClearingCalendar = ClearingCalendar()
    ) -> ClusterTopology {
        let nodes = (1...count).map(TopologyNode.sample)
        let replicas = replicas ?? min(3, count)
        guard let placements = try? ShardPlacement.spread(shardCount: shards, replicas: replicas, nodes: nodes) else {
            preconditionFailure("\(replicas) replicas on \(count) nodes")
        }
        return ClusterTopology(
            cluster: ClusterID(high: 7, low: seed), nodes: nodes, placements: placements,
            slots: SlotMap(shardCount: shards), calendar: calendar)
    }
}
