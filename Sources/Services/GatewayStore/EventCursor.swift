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
        var epoch = EpochID.initial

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
        let fields = Array(text.split(separator: ".").dropFirst(2))
        guard fields.count == 3 * marks.count else { return nil }
        // A field that cannot be read gives another text, which is refused below.
        func number(_ digits: Substring?) -> UInt64 { digits.flatMap { Int64($0, radix: 36) }?.magnitude ?? 0 }
        marks = marks.indices.map { at in
            let halves = fields[3 * at + 2].split(separator: "-")
            return Mark(
                position: number(fields[3 * at]), time: number(fields[3 * at + 1]), ordinal: number(halves.last),
                epoch: halves.dropLast().first.flatMap { EpochID($0) } ?? .initial)
        }
        guard description == text else { return nil }
    }

    package var description: String {
        func digits(_ number: UInt64) -> String { String(number, radix: 36) }
        let fields = marks.map { mark in
            let epoch = mark.epoch == .initial ? "" : "\(mark.epoch)-"
            return "\(digits(mark.position)).\(digits(mark.time)).\(epoch)\(digits(mark.ordinal))"
        }
        return "\(cluster).\(participant)." + fields.joined(separator: ".")
    }
}

extension PaymentNotification {
    /// Log index and slot, in one number.
    var position: UInt64 { decision.index << 16 | UInt64(decision.slot) }

    /// The participants to whom a node sends this line, with all filters (docs/reference/protocol.md, "Subscriptions").
    func forEachRecipient(_ body: (ParticipantID) throws -> Void) rethrows {
        let debtor = payment.id.debtor
        let sender = payment.id.instructing
        let (first, second, third) =
            switch decision.outcome {
            case .accepted: (debtor, payment.creditor, sender)
            case .noted where payment.kind == .notice: (sender, payment.creditor, sender)
            case .reserved: (debtor, payment.authoriser ?? debtor, debtor)
            case _ where payment.act?.isEnd == true: (debtor, payment.authoriser ?? debtor, sender)
            default: (sender, sender, sender)
            }
        try body(first)
        if second != first { try body(second) }
        if third != first, third != second { try body(third) }
    }
}
