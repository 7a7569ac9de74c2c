import SuanpanClearingModel

/// Asks one peer after the other for something that this node lacks: old entries, blocks of a sorted run, or records.
struct PeerFetch {
    /// How long a peer may take for its reply, beside the delay of its link.
    let timeout: MonotonicTime.Span
    /// The peers that did not have it, or did not reply.
    private(set) var tried: [NodeID] = []
    private var pending: (node: NodeID, at: MonotonicTime)?

    init(timeout: MonotonicTime.Span) { self.timeout = timeout }

    /// The peer whose reply is awaited.
    var asked: NodeID? { pending?.node }

    /// Chooses the peer that gets the next request; `nil` = all were tried. The leader has the most work, so it is
    /// last.
    mutating func ask(among nodes: [NodeID], leader: NodeID?, now: MonotonicTime) -> NodeID? {
        let untried = nodes.filter { !tried.contains($0) }
        pending = (untried.first { $0 != leader } ?? untried.first).map { ($0, now) }
        return asked
    }

    /// Whether a reply may still come: the asked peer is connected, and its time is not over.
    func awaitsReply(over links: Links) -> Bool {
        pending.map { links.now - $0.at < timeout + links.delay(to: $0.node) * 2 && links.isConnected(to: $0.node) }
            ?? false
    }

    /// The asked peer, if there is one, did not help. It is not asked again.
    mutating func skipAsked() { if let node = pending.take()?.node { tried.append(node) } }

    /// Something else is wanted now, so every peer may have it.
    mutating func reset() { self = PeerFetch(timeout: timeout) }
}
