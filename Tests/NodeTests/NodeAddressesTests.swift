import SuanpanClearingModel
import SuanpanNode
import Testing

struct NodeAddressesTests {
    @Test func aNodeIsKnownByItsNameAndByItsLastProof() {
        let node = NodeID(2)
        var addresses = NodeAddresses()
        #expect(addresses.node(at: "192.0.2.1") == nil && addresses.node(at: nil) == nil)
        addresses.found(node, at: ["2001:db8::1", "192.0.2.1"])
        #expect(addresses.node(at: "2001:db8::1") == node && addresses.node(at: "192.0.2.1") == node)
        // It calls from an address that its name does not have.
        addresses.learn(node, at: "192.0.2.7")
        #expect(addresses.node(at: "192.0.2.7") == node && addresses.node(at: "192.0.2.1") == node)
        // It has moved, and has not called yet.
        addresses.found(node, at: ["192.0.2.3"])
        #expect(addresses.node(at: "192.0.2.3") == node && addresses.node(at: "192.0.2.1") == nil)
        addresses.learn(node, at: "192.0.2.3")
        #expect(addresses.node(at: "192.0.2.7") == nil)
    }
}
