import Foundation
import SuanpanTestKit
import SuanpanToolTestKit
import Testing

/// The references of ISO 20022 in a full message, against a real clock.
@Suite(.needsCluster)
struct GatewayReferenceTests {
    /// The creditor has the usual response timeout of one second.
    @Test func aThousandTransactionsAreApproved() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 2, gateways: 1, "--replicas", "1")
        defer { cluster.end() }
        let (payer, payee) = try (
            XMLBank(caller: cluster.gateway(as: 3001)), XMLBank(caller: cluster.addToGateway(3002))
        )
        let message = payer.pacs008((1...1_000).map { payer.transfer("T\($0)", uetr: $0, to: 3002) })
        #expect(try payer.caller.post("/v1/iso20022?wait=0", message).status == 202)
        var reader = EventReader(payee.caller)
        _ = try reader.next(1_000)
        let approvals = (1...1_000).map {
            "<TxInfAndSts><OrgnlTxId>T\($0)</OrgnlTxId><TxSts>ACCP</TxSts></TxInfAndSts>"
        }
        let replies = try [
            payee.post(payee.message("pacs.002.001.10", "FIToFIPmtStsRpt", approvals)), payer.post(message),
        ]
        #expect(replies.map { $0.body.ranges(of: ">ACSP<").count } == [1_000, 1_000])
    }
}
