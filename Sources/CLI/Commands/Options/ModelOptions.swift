import ArgumentParser
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanGatewayModel

extension TransactionID: ExpressibleByArgument {
    public init?(argument: String) { self.init(argument) }

    /// The syntax of an id, for the help of an option, which the argument parser also shows after a wrong value.
    static let form = "DEBTOR-INSTRUCTING-YYYYMMDD-SEQUENCE, as in 104-7-20261123-42"
}

/// The id of a payment that exists. It may have come through a gateway, with a text as its reference.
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
