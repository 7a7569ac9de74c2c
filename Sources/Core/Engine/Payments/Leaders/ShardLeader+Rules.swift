import SuanpanClearingModel
import SuanpanWire

/// A shard that was away may have missed a suspension or a block. So it takes the directory's changes before it takes
/// new payments. It serves everything else meanwhile, because after a recovery the directory waits for the shards.
extension ShardLeader {
    /// A ready leader calls this in every tick.
    func learnRules(newest: DirectoryVersion) {
        if now >= replica.rules.paysUntil, replica.rules.learning.map({ $0.since < replica.rules.paysUntil }) ?? true {
            replica.rules.learning = (now, nil)
        }
        if let (since, named) = replica.rules.learning {
            let version = named ?? (hasHeardDirectory(since: since) ? newest : nil)
            replica.rules.learning = version.map { ledger.directoryVersion >= $0 } == true ? nil : (since, version)
            var givesUp: Bool {
                now - since >= patience && ledger.directoryCursor >= newest
                    && ledger.directoryVersion.epoch >= context.map.epoch
            }
            guard replica.rules.learning == nil || now < replica.rules.paysUntil || givesUp else { return }
        }
        replica.rules.paysUntil = now + RulesWatch.absence
    }

    /// A slow directory gets the time for its election and its reply. Its disks are probably as slow as this shard's.
    /// A very long commit says nothing about them: it was a stall, or the replay after a start.
    private var patience: MonotonicTime.Span {
        let delay = context.map.wanted(.directory).map(links.expectedDelay).max() ?? .zero
        return RulesWatch.patience + (delay + min(commitTime, Limits.longestExpectedSync)) * 4
    }

    var rulesBlocker: Blocker? {
        guard let since = replica.rules.learning?.since, now - since >= patience else { return nil }
        let advice = "start the nodes of the directory"
        guard now >= replica.rules.paysUntil else {
            let why = "the directory has not responded, so payments may miss its last suspensions and blocks"
            return Blocker(.rulesUnconfirmed, why, do: advice)
        }
        return Blocker(
            .rulesAwaited, "new payments wait for the rules of the directory",
            do: "\(advice); or, to pay by the old rules: suanpan admin reopen --force")
    }

    /// Whether a ready leader of the directory has named its version since about this time.
    private func hasHeardDirectory(since: MonotonicTime) -> Bool {
        if replicas.directory?.group.isReady == true { return replicas.servedDirectory != nil }
        return links.peers.contains { peer in
            // After a pause, the sockets have old heartbeats. The echo shows their age.
            guard let heartbeat = peer.heartbeat, let sentAt = heartbeat.echo,
                since - sentAt <= Limits.heartbeatInterval * 2
            else { return false }
            return heartbeat.directoryVersion.epoch == context.map.epoch
                && heartbeat.leads.contains { $0.shard.isDirectory && $0.commit != nil }
        }
    }
}
