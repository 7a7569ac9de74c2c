import NIOCore
import SuanpanClearingModel
import SuanpanClient
import SuanpanClientCore
import SuanpanSimulatedBanks
import SuanpanTestKit
import SuanpanWorkload
import SuanpanWorkspace
import Testing

@Suite("Signings whose outcome no bank has received", .serialized)
struct OpenSigningTests {
    private let directory = TemporaryDirectory()

    /// The program of bank 17 has stored an agreement, and is gone. The cluster decides the signing a little later.
    @Test("new banks query the cluster whether there is an agreement", arguments: [nil, .debitDeclined] as [Outcome?])
    func ends(refusal: Outcome?) async throws {
        let cluster = try LoopbackCluster(
            nodes: 1, shards: 1, behaviour: .init(bankTime: .milliseconds(500), firstAnswer: refusal))
        defer { try? cluster.stop() }
        let client = try cluster.client()
        defer { client.close() }
        let signing = Instruction.sign(
            payment(17, 1, 0, sequence: 42, instructing: 1).id, paying: 0, currency: 156, to: ParticipantID(1),
            maximumAmount: 0, validUntil: .none, timeout: .tenths(30))
        guard case .decided(let authorisation) = try await client.submit([signing])[0].result else {
            return #expect(Bool(false), "the signing was not decided")
        }
        let path = directory.path + "/agreements.csv"
        let agreement = Agreement(signing: signing, at: authorisation)
        try AgreementBook(path: path).add(agreement)

        let bank = ClientIdentity(
            credentials: try cluster.credentials([.participant(ParticipantID(17))]), participants: [ParticipantID(17)])
        let configuration = BankConfiguration(topology: cluster.topology, identities: [bank], agreementFile: path)
        let banks = Task { try await BankRunner.run(configuration) }
        try await waitUntil(for: .seconds(20)) {
            try AgreementBook(path: path).find(agreement.number)?.status != .signing
        }
        banks.cancel()
        #expect(try await banks.value.interrupted)
        #expect(try AgreementBook(path: path).find(agreement.number)?.status == (refusal == nil ? .active : nil))
    }
}
