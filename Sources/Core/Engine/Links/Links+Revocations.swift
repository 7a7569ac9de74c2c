import SuanpanClearingModel
import SuanpanWire

/// Spreads the revocation lists, so that a node or gateway with older files refuses a revoked certificate too. The
/// engine only carries them. The process checks their signatures, and merges them with its own.
extension Links {
    /// Sends the lists to the peers that have not got them on their present connection.
    func spreadRevocations() {
        let lists = context.sharedRevocations
        guard !lists.pem.isEmpty else { return }
        for peer in peers where peer.isConnected && !peer.hasRevocations {
            peer.hasRevocations = true
            sendFrame(.revocationsReply, to: peer.node) { lists.encode(into: &$0) }
        }
    }
}

extension NodeContext {
    /// Under version 1, each process has only the lists in its own file.
    var sharedRevocations: RevocationLists { map.activeVersion >= .second ? revocations : .blank }
}
