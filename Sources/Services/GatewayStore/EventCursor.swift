import SuanpanClearingModel
import SuanpanWire

/// How far a participant has read its events. It holds only facts of the cluster's log, so every gateway takes it.
package struct EventCursor: Hashable, Sendable, CustomStringConvertible {
    struct Mark: Hashable {
        /// The log position of the last event that the participant has got, and its ledger time. After a loss, only
        /// both together name an event.
        var position: UInt64 = 0
        var time: UInt64 = 0
        /// The participant has received all events below this ordinal, or knows that some are lost. Nodes report gaps
        /// in ordinals. The ordinal also advances without events, so a quiet participant is not behind the gap of a
        /// refilled inbox.
        var ordinal: UInt64 = 0
        /// The epoch in which the shard had all this.
        var epoch = Epoch.zero

        /// - Parameter line: `nil` = before all events.
        mutating func move(to line: PaymentNotification?) {
            position = line?.position ?? 0
            time = line?.decision.ledgerTime.rawValue ?? 0
        }
    }

    let cluster: ClusterID
    package let participant: ParticipantID
    /// For each shard, from shard 1.
    var marks: [Mark]

    init(of participant: ParticipantID, in topology: ClusterTopology) {
        cluster = topology.cluster
        self.participant = participant
        marks = Array(repeating: Mark(), count: topology.shardCount)
    }

    /// `nil` if the text is no cursor of this participant in this cluster.
    package init?(_ text: String, of participant: ParticipantID, in topology: ClusterTopology) {
        self.init(of: participant, in: topology)
        let numbers = text.split(separator: ".").dropFirst(2).compactMap { Int64($0, radix: 36)?.magnitude }
        guard numbers.count == 3 * marks.count else { return nil }
        marks = marks.indices.map { at in
            let (epoch, ordinal) = Epoch.split(numbers[3 * at + 2])
            return Mark(position: numbers[3 * at], time: numbers[3 * at + 1], ordinal: ordinal, epoch: epoch)
        }
        guard description == text else { return nil }
    }

    package var description: String {
        let numbers = marks.flatMap { [$0.position, $0.time, $0.epoch.joined(with: $0.ordinal)] }.map {
            String($0, radix: 36)
        }
        return "\(cluster).\(participant)." + numbers.joined(separator: ".")
    }
}

extension Epoch {
    /// The epoch and an ordinal of it, in one number.
    func joined(with ordinal: UInt64) -> UInt64 { UInt64(rawValue) << 49 | ordinal }

    static func split(_ number: UInt64) -> (epoch: Epoch, ordinal: UInt64) {
        (Epoch(UInt16(number >> 49)), number & (1 << 49 - 1))
    }
}

extension PaymentNotification {
    /// Log index and slot, in one number.
    var position: UInt64 { decision.index << 16 | UInt64(decision.slot) }

    /// The participants to whom a node sends this line, with all filters (docs/reference/protocol.md, "Subscriptions").
    var recipients: Set<ParticipantID> {
        let debtor = payment.id.debtor
        let instructing = payment.id.instructing
        switch decision.outcome {
        case .accepted: return [debtor, payment.creditor, instructing]
        case .reserved: return [debtor, payment.authoriser ?? debtor]
        default:
            return payment.act?.isEnd == true ? [debtor, payment.authoriser ?? debtor, instructing] : [instructing]
        }
    }
}
