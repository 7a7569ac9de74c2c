import SuanpanClearingModel

/// The IP addresses of the nodes. With them, a node recognises a caller that is not authenticated yet.
package struct NodeAddresses: Sendable {
    private var listed: [NodeID: [String]] = [:]
    /// The addresses of nodes that have shown their certificate. A node may connect from an address that a lookup of
    /// its name does not give.
    private var proved: [NodeID: String] = [:]

    package init() {}

    /// A node has these addresses now, according to the map or to a lookup of the node's name.
    package mutating func found(_ node: NodeID, at addresses: [String]) { listed[node] = addresses }

    /// A node has shown its certificate, and this is its address.
    package mutating func learn(_ node: NodeID, at address: String) { proved[node] = address }

    /// A node has left the map, or has another address there.
    package mutating func forget(_ node: NodeID) {
        listed[node] = nil
        proved[node] = nil
    }

    /// The node at this IP address; `nil` = not known.
    package func node(at address: String?) -> NodeID? {
        guard let address else { return nil }
        let known = listed.first { $0.value.contains(address) }?.key
        return known ?? proved.first { $0.value == address }?.key
    }
}
