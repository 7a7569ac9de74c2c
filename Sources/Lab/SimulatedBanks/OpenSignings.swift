import SuanpanClearingModel
import SuanpanClient
import SuanpanClientCore
import SuanpanCommandSupport
import SuanpanWire

/// Signings whose outcome no bank has received, because the program that has approved is gone. New banks query the
/// cluster for it. Otherwise an agreement could stay although its signing has failed.
struct OpenSignings {
    private let book: AgreementBook
    /// The open signings, each with the position of a certificate that may query it.
    private var open: [(agreement: Agreement, identity: Int)] = []

    init(in book: AgreementBook, of identities: [ClientIdentity]) throws(Failure) {
        self.book = book
        for agreement in try book.all() where agreement.status == .signing {
            let bank = agreement.signing.debtor
            guard let identity = identities.firstIndex(where: { $0.participants.contains(bank) }) else { continue }
            open.append((agreement, identity))
        }
    }

    /// Queries all open signings. Call this once a second, because some have no final outcome yet.
    func query(_ driver: ClientDriver, now: MonotonicTime) {
        for (agreement, identity) in open {
            let query = Query(agreement.signing, in: driver.core.topology.slots)
            _ = driver.call(query, identity: identity, deadline: now + .seconds(1), token: agreement.number, now: now)
        }
    }

    /// Receives the replies to `query`. Without a reply, the next query may get one.
    mutating func receive(_ calls: [CallCompletion]) throws(Failure) {
        for call in calls {
            guard let decision = call.result.reply(as: QueryReply.self)?.decisions[0],
                decision.status != .decided || decision.outcome != .reserved
            else { continue }
            // If the cluster does not know the signing any more, the payer can sign again.
            try book.conclude(call.token, isSigned: decision.status == .decided && decision.outcome == .accepted)
            open.removeAll { $0.agreement.number == call.token }
        }
    }
}
