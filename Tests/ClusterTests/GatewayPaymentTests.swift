import Foundation
import Testing

/// What a payment's route does only with a real server and real nodes. Tests/GatewayTests has the rest.
extension RealProcesses {
    @Test func aGatewayChecksItsCallersAndRejectsNothingWithoutAQuorum() throws {
        let cluster = try LocalCluster.up(shards: 2, gateways: 1)
        defer { cluster.end() }
        let sender = try cluster.gateway(as: 3001)
        #expect(try sender.transfer("first", 1, to: 3002).json["outcome"] as? String == "accepted")
        let path = "/v1/payments/\(sender.id("second"))"
        for name in ["participant-3002", "operator", "regulator", "node-1"] {
            var stranger = sender
            stranger.certificate = name
            #expect(try stranger.transfer("second", 1, to: 3002).status == 403, "\(name)")
        }
        let large = try sender.put(path, #"{"text": "\#(String(repeating: "x", count: 20_000))"}"#)
        #expect(large.status == 413 && large.json["code"] as? String == "tooLarge", "\(large)")
        #expect(large.headers["content-type"] == "application/problem+json")

        // Without a quorum, no response may look like a rejection.
        for node in 1...2 { try cluster.kill(.node(node)) }
        for reply in try [sender.transfer("second", 1, to: 3002, wait: 1), sender.put("\(path)/cancellation?wait=1")] {
            let isUnknown = reply.status == 202 && reply.json["status"] as? String == "unknown"
            #expect(isUnknown || reply.status == 503 && reply.headers["retry-after"] != nil, "\(reply)")
        }
    }
}
