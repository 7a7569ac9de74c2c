import SuanpanClearingModel
import SuanpanConfiguration
import Testing

/// `node.yaml`: the address of the metrics, and complaints with their line.
struct NodeFileTests {
    private let temporary: TemporaryDirectory

    init() throws { temporary = try TemporaryDirectory() }

    private func read(_ line: String) throws(ConfigurationError) -> NodeFile {
        let text = """
            version: 1
            node: 3
            listen: 10.77.0.3:7403
            adminPort: 7413
            data: data
            certificate: node-3.pem
            key: node-3.key
            authority: ca.pem
            \(line)

            """
        return try NodeFile(path: temporary.write("node.yaml", text))
    }

    @Test func onlyAnAddressTurnsMetricsOn() throws {
        #expect(try read("").metrics == nil)
        #expect(try read("metrics: 0.0.0.0:7421").metrics?.description == "0.0.0.0:7421")
        let metrics = try #require(try read("metrics: \"[::1]:7421\"").metrics)
        #expect(metrics.address == "::1" && metrics.port == 7_421)
    }

    @Test(arguments: [("10.77.0.9", "10.77.0.9"), ("::1", "::1"), ("node-3", "0.0.0.0")])
    func aNodeGetsAnotherAddress(address: String, listen: String) throws {
        var node = TopologyNode(id: NodeID(3), city: "A", dataCentre: "A", address: "10.77.0.3", port: 1, adminPort: 2)
        let text = NodeFile.text(node, logLevel: "debug")
        (node.address, node.port, node.adminPort) = (address, 7_403, 7_413)
        let file = try NodeFile(path: temporary.write("node.yaml", NodeFile.readdress(text, to: node)))
        #expect(file.listen == Listener(address: listen, port: 7_403) && file.adminPort == 7_413)
        #expect(file.logLevel == "debug")
    }

    @Test func aRevocationListIsAFileBesideIt() throws {
        #expect(try read("").revoked == nil)
        #expect(try read("revoked: ../revoked.pem").revoked?.hasSuffix("/revoked.pem") == true)
    }

    @Test(arguments: ["7421", "localhost:7421", "0.0.0.0", "0.0.0.0:0", "0.0.0.0:70000", "1.2.3:7421"])
    func whatIsNoAddress(text: String) {
        let error = #expect(throws: ConfigurationError.self) { try read("metrics: \(text)") }
        #expect(error?.line == 9 && error?.problem == "metrics is '\(text)'")
        #expect(error?.remedy.contains("0.0.0.0:7421") == true)
    }
}
