import SuanpanWire

extension NodeFaults {
    /// A text for each fault, for the node's log.
    var texts: [String] {
        var texts: [String] = []
        for link in links {
            for (way, direction) in [(link.incoming, "from"), (link.outgoing, "to")] where !way.isClear {
                texts.append("\(direction) \(link.peer == 0 ? "clients" : "node \(link.peer)"): \(way.text)")
            }
        }
        if areClientsPartitioned { texts.append("clients are partitioned") }
        if !disk.isClear { texts.append("disk: \(disk.text)") }
        if clockMilliseconds != 0 {
            texts.append("clock: \(clockMilliseconds.magnitude) ms \(clockMilliseconds > 0 ? "ahead" : "behind")")
        }
        return texts
    }

    /// The kinds of the faults, as scenarios name them, for `/metrics`. `peer` is the other node of a link, or
    /// `clients`, or empty.
    var kinds: [(kind: String, peer: String)] {
        var kinds: [(kind: String, peer: String)] = []
        for link in links {
            let ways = [link.incoming, link.outgoing]
            let peer = link.peer == 0 ? "clients" : "\(link.peer)"
            if ways.contains(where: \.isPartitioned) { kinds.append(("partition", peer)) }
            if ways.contains(where: \.isSlow) { kinds.append(("slow", peer)) }
            if ways.contains(where: \.breaks) { kinds.append(("reset", peer)) }
        }
        if areClientsPartitioned { kinds.append(("partition", "clients")) }
        if !disk.isClear { kinds.append(("disk", "")) }
        if clockMilliseconds != 0 { kinds.append(("clock", "")) }
        return kinds
    }
}

extension NodeFaults.Way {
    fileprivate var isSlow: Bool { delayMilliseconds > 0 || bytesPerSecond != nil }

    fileprivate var text: String {
        var words: [String] = []
        if breaks { words.append("connection reset") }
        if isPartitioned { words.append("partitioned") }
        if delayMilliseconds > 0 { words.append("\(delayMilliseconds) ms delay") }
        if let bytesPerSecond { words.append("\(bytesPerSecond) bytes/s") }
        return words.joined(separator: ", ")
    }
}

extension NodeFaults.Disk {
    fileprivate var text: String {
        var words: [String] = []
        if stalls { words.append("stalls") }
        if syncDelayMilliseconds > 0 { words.append("syncs take \(syncDelayMilliseconds) ms longer") }
        if isFull { words.append("full") }
        if let failingWrite { words.append("write \(failingWrite) fails") }
        if let failingSync { words.append("sync \(failingSync) fails") }
        return words.joined(separator: ", ")
    }
}
