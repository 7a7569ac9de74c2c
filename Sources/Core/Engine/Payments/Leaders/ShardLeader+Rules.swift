import SuanpanClearingModel
import SuanpanWire

/// Whether a shard may take new payments by the participants, permissions and blocks that it has.
struct RulesWatch {
    /// A shard that has had no paying leader for this long was *away*. An ordinary failover is much shorter.
    static let absence = MonotonicTime.Span.seconds(1)
    /// How long a shard that was away waits for a directory that does not respond.
    static let patience = MonotonicTime.Span.milliseconds(1_800)

    /// A paying leader moves this on in every tick, and its followers with each of its notices.
    var paysUntil = MonotonicTime(0)
    /// While a leader learns the rules: since when, and the version that the directory has named since then.
    var learning: (since: MonotonicTime, version: DirectoryVersion?)?
}

/// A shard that was away may have missed a suspension or a block. So it takes the directory's changes before it takes
/// new payments. It serves everything else meanwhile, because after a recovery the directory waits for the shards.
extension ClearingShard {
    /// A ready leader calls this in every tick.
    func learnRules(newest: DirectoryVersion, in engine: Engine) {
        let now = engine.now
        if now >= rules.paysUntil, rules.learning.map({ $0.since < rules.paysUntil }) ?? true {
            rules.learning = (now, nil)
        }
        if let (since, named) = rules.learning {
            let version = named ?? (engine.hasHeardDirectory(since: since) ? newest : nil)
            rules.learning = version.map { ledger.directoryVersion >= $0 } == true ? nil : (since, version)
            let givesUp =
                now - since >= RulesWatch.patience && ledger.directoryCursor >= newest
                && ledger.directoryVersion.epoch >= engine.map.epoch
            guard rules.learning == nil || givesUp || now < rules.paysUntil else { return }
        }
        rules.paysUntil = now + RulesWatch.absence
    }

    func rulesBlocker(now: MonotonicTime) -> Blocker? {
        guard let since = rules.learning?.since, now - since >= RulesWatch.patience else { return nil }
        let advice = "start the nodes of the directory"
        guard now >= rules.paysUntil else {
            let why = "the directory has not responded, so payments may miss its last suspensions and blocks"
            return Blocker(.rulesUnconfirmed, why, do: advice)
        }
        return Blocker(
            .rulesAwaited, "new payments wait for the rules of the directory",
            do: "\(advice); or, to pay by the old rules: suanpan cluster pay-without-directory")
    }
}

extension Engine {
    /// Whether a ready leader of the directory has named its version since about this time.
    fileprivate func hasHeardDirectory(since: MonotonicTime) -> Bool {
        if directory?.group.isReady == true { return servedDirectory != nil }
        return peers.contains { peer in
            // After a pause, the sockets have old notices. The echo shows their age.
            guard let notice = peer.notice, let sentAt = notice.echo, since - sentAt <= Limits.heartbeatInterval * 2
            else { return false }
            return notice.directoryVersion.epoch == map.epoch
                && notice.leads.contains { $0.shard.isDirectory && $0.commit != nil }
        }
    }
}
