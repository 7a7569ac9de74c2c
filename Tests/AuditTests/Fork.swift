import SuanpanClearingModel

/// What is left where disks were lost, or brought back from an old image, and went on in a history of their own.
struct Fork {
    /// The cluster as it was. Only the nodes in `kept` still have its disks.
    let old: AuditedCluster
    /// What all other nodes went on to be; the disks that were kept are among its own.
    let new: AuditedCluster
    let kept: [Int]
    let others: [Int]
    /// Lines of the journal that both have.
    private let common: Int

    /// - Parameter rounds: what both share; `nil`: the others began with nothing.
    init(nodes: Int = 3, kept: [Int] = [0], after rounds: Int? = nil, seed: UInt64 = 21) {
        old = AuditedCluster(nodes: nodes, seed: seed, rounds: rounds)
        new = AuditedCluster(nodes: nodes, seed: seed, rounds: rounds)
        self.kept = kept
        others = (0..<nodes).filter { !kept.contains($0) }
        common = new.journal.count
        new.random = SeededRandom(seed: seed + 1_000)
        new.nextSequence += 1_000_000
        new.term = Term(2)
        if rounds == nil {
            old.prepare()
            new.prepare()
        }
        new.settle()
        for node in kept { new.nodes[node] = old.nodes[node] }
    }

    /// Both go on for some rounds, and say what is committed.
    func extendBothHistories(old oldRounds: Int = 10, new newRounds: Int = 10) {
        for _ in 0..<oldRounds { old.round() }
        old.hint(kept)
        for _ in 0..<newRounds { new.round(to: others) }
        new.hint(others)
    }

    /// What only the old history decided, as its clients heard it.
    var oldLines: [String] { Array(old.journal.dropFirst(common)) }
    var newLines: [String] { Array(new.journal.dropFirst(common)) }
    /// What every client heard.
    var allLines: [String] { new.journal + oldLines }
}
