import Foundation
import SuanpanClearingModel
import SuanpanClient
import Testing

/// The public client library, and the programs in docs/examples.
/// They run alone, because their payments have deadlines.
extension TimedProcesses {
    @Test func theExamplesPayAndAuthorise() async throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2)
        defer { cluster.end() }
        try cluster.giveTimeToAnswer(17...17)
        for bank in ["17", "18"] { try cluster.mustRun(["participants", "certify", bank]) }
        func example(_ name: String, _ arguments: String..., as participant: Int) throws -> Child {
            let program = try URL(fileURLWithPath: LocalCluster.binary()).deletingLastPathComponent().path + "/\(name)"
            let files = zip(["CA", "CERT", "KEY"], cluster.files(of: participant)).map { "SUANPAN_\($0)=\($1)" }
            let others = ["SUANPAN_NODES=\(try cluster.address(of: 1))", "SUANPAN_COUNTERPARTY=17"]
            return try cluster.launch(["env"] + files + others + [program] + arguments)
        }
        let bank = try example("example-bank", as: 17)
        let paid = try example("example-payer", "1", as: 18).wait()
        let credit = try #require(paid.out.firstMatch(of: /"id": ("\S+"), "outcome": "accepted"/), "\(paid)").1
        try eventually("the bank books it") { bank.out.contains("\"booking\": \(credit)") }
        var debit = Instruction(
            id: Payment(sequence: 2).id, kind: .gatewayPayment, amount: 5_200, currency: 156, creditor: ParticipantID(2)
        )
        debit.requestAuthorisation()
        #expect(try await cluster.connect(as: 1).pay(debit).outcome == .accepted)
        let id = "\(debit.id)"
        let large = Payment(sequence: 1, creditor: 2, amount: 100_001)
        let declined = try cluster.run(["pay", "--authorise", "--timeout", "20s"] + large.arguments)
        #expect(declined.code == 1 && declined.out.contains("accountLimitExceeded"), "\(declined)")

        // The creditor sees the whole payment, and a stranger nothing.
        let shown = try cluster.mustRun(["payment", id, "--as", "2"])
        for text in ["CNY 52.00\n", "gatewayPayment\n", "approved; authoriser ", "window 1 is not settled yet"] {
            #expect(shown.out.contains(text), "\(shown)")
        }
        let fields = try cluster.mustRun(["payment", id, "--json"]).json
        #expect(fields["amount"] as? Int == 5_200 && fields["creditor"] as? Int == 2, "\(fields)")
        #expect(fields["outcome"] as? String == "accepted" && fields["authorisation"] as? String == "approved")
        let stranger = try cluster.run("payment", id, "--as", "3")
        #expect(
            stranger.code == 2 && stranger.out.contains("not found") && !stranger.out.contains("CNY"), "\(stranger)")
    }

    @Test func concurrentPaymentsSurviveAFailoverAndArriveOnce() async throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2)
        defer { cluster.end() }
        let payer = try await cluster.connect(as: 1)
        let payments = (1...2_000).map {
            Instruction(
                id: Payment(sequence: $0).id, kind: .gatewayPayment, amount: 1, currency: 156,
                creditor: ParticipantID(2))
        }
        let accepted = try await withThrowingTaskGroup { group in
            for (index, payment) in payments.enumerated() {
                group.addTask { try await payer.pay(payment).outcome == .accepted }
                if index == 1_000 {
                    try cluster.kill(.leader(of: Int(payer.topology.slots.route(payment.id).rawValue)))
                }
            }
            return try await group.reduce(0) { $0 + ($1 ? 1 : 0) }
        }
        #expect(accepted == payments.count)
        var other = payments[0]
        other.amount = 2
        let conflict = await #expect(throws: ClientError.self) { try await payer.pay(other) }
        guard case .idConflict = conflict else { throw Failure("\(String(describing: conflict))") }

        // The payee stops after each batch with events, and continues from the stored text.
        let payee = try await cluster.connect(as: 2)
        var (stored, received) = ("\(FeedCursor.start(of: payee.topology))", [TransactionID]())
        while received.count < payments.count {
            let batch = try #require(
                try await payee.events(from: FeedCursor(stored)).first { !$0.events.isEmpty })
            received += batch.events.map(\.payment.id)
            stored = "\(batch.cursor)"
        }
        #expect(received.count == payments.count && Set(received) == Set(payments.map(\.id)))
        #expect(try await payee.payment(payments[7].id)?.instruction == payments[7])
        #expect(try await payee.windows().open == WindowID(1))
        #expect(try await payer.void(Payment(sequence: 9_999).id).outcome == .voided)
    }
}

extension LocalCluster {
    fileprivate func address(of number: Int) throws -> String {
        let listener = try node(number).listener
        return "\(listener.address):\(listener.port)"
    }

    /// The authority, the certificate and the key.
    fileprivate func files(of participant: Int) -> [String] {
        ["ca.pem", "participant-\(participant).pem", "participant-\(participant).key"].map {
            "\(path)/certificates/\($0)"
        }
    }

    func connect(as participant: Int) async throws -> SuanpanClient {
        let files = files(of: participant)
        return try await SuanpanClient.connect(
            to: (1...3).map(address), authority: files[0], certificate: files[1], key: files[2], timeout: .seconds(30))
    }
}
