import ArgumentParser
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanGatewayModel

/// Every command takes ids as a gateway does: with a number or a text as the reference.
extension PaymentID: ExpressibleByArgument {
    package init?(argument: String) { self.init(argument) }

    /// Throws an error if the cluster's record with this sequence is another payment.
    func require(_ record: Instruction?) throws(Failure) {
        guard let record, !names(record) else { return }
        throw Failure(
            .notFound, "there is no payment \(self): its sequence belongs to another reference, in \(transaction)")
    }
}

extension BusinessDay: ExpressibleByArgument {
    public init?(argument: String) { self.init(compactText: argument.filter { $0 != "-" }) }
}

extension NodeID: ExpressibleByArgument {}
extension ShardID: ExpressibleByArgument {}
extension MerchantID: ExpressibleByArgument {}
extension ParticipantID: ExpressibleByArgument {}
