import SuanpanClearingModel
import SuanpanWire

/// Subscriptions: follows every shard, keeps the cursors, and goes to another replica when one ends or falls silent.
///
/// ```
///   subscribe ──▶ one stream a shard ──▶ a replica ──frames──▶ FeedEvent, cursor moves
///                        ▲                   │
///                        └── next replica ◀──┴── connection lost, silent, `unavailable`
/// ```
extension ClientCore {
    /// Requests of payments have smaller ids.
    private static let feedBit: UInt64 = 1 << 63
    /// How long a feed stays at a replica that serves it. While nodes keep failing, moves would only add to the load.
    private static let shortestStay: MonotonicTime.Span = .seconds(10)
    /// A feed that moves has to catch up, and banks get no request meanwhile. At a busy leader that may take long. So
    /// a feed moves only if, for the last `time`, no reply has waited longer than `queue` beyond its distance.
    private static let calm: (queue: MonotonicTime.Span, time: MonotonicTime.Span) = (.milliseconds(25), .seconds(1))

    /// Subscribes to a participant's notifications. The events come in `ClientOutput.feeds` with this token.
    ///
    /// - Parameters:
    ///   - participant: `none` = all participants that the certificate names; for a regulator, everybody.
    ///   - cursor: where to begin.
    ///   - identity: the certificate with which to subscribe.
    package mutating func subscribe(
        to participant: ParticipantID, filter: FeedFilter = .results, from cursor: FeedCursor, identity: Int = 0,
        token: UInt64, now: MonotonicTime, _ out: inout ClientOutput
    ) {
        precondition(identity >= 0 && identity < identityCount, "an identity of this client")
        for placement in topology.placements where !placement.shard.isDirectory {
            let subscription = Subscribe(
                shard: placement.shard, filter: filter, participant: participant, cluster: cursor.cluster,
                next: cursor[placement.shard], epoch: cursor.epochID(of: placement.shard))
            streams.append(FeedStream(subscription: subscription, identity: identity, token: token, retryAt: now))
        }
        followFeeds(now, &out)
    }

    /// Subscribes where a shard has no active stream.
    mutating func followFeeds(_ now: MonotonicTime, _ out: inout ClientOutput) {
        for at in streams.indices where !streams[at].isOver {
            if let connection = streams[at].connection {
                keepWitness(of: at, beside: connections[connection].node, now, &out)
                returnToLeader(at, from: connection, now, &out)
            } else if now >= streams[at].retryAt {
                subscribeAtReplica(at, now, &out)
            }
        }
    }

    /// Notes whether a reply has waited for more than the ways to the leader and to its quorum.
    @inline(__always)
    mutating func noteQueue(of slot: Int32, _ decisions: Decisions, from node: Int, _ now: MonotonicTime) {
        let distance: MonotonicTime.Span = nodes[node].distance + .milliseconds(UInt64(decisions.quorumRoundTrip))
        guard now - slab.entries[Int(slot)].sentAt > distance + Self.calm.queue else { return }
        routes[Int(slab.entries[Int(slot)].route)].busyAt = now
    }

    /// A follower learns of a commit one way later than its leader. So a feed that a failover has left at a follower
    /// would delay each authorisation twice: the bank's request, and the payer's outcome.
    private mutating func returnToLeader(_ at: Int, from old: Int, _ now: MonotonicTime, _ out: inout ClientOutput) {
        let route: Int = Int(streams[at].subscription.shard.rawValue)
        let leader: Int = routes[route].leader
        guard leader != connections[old].node, leader != Route.unknown, outputs[old].version >= .second,
            streams[at].failures == 0, routes[route].confirmedAt > streams[at].subscribedAt + Self.shortestStay,
            routes[route].confirmedAt > routes[route].busyAt + Self.calm.time,
            now - routes[route].confirmedAt < configuration.silence, !nodes[leader].isMissed,
            room(identity: streams[at].identity, node: leader) != nil
        else { return }
        let request: UInt64 = request(of: at)
        outputs[old].frame(.unsubscribe, request: request) { _ in }
        markDirty(old)
        (streams[at].connection, streams[at].leader) = (nil, leader)
        subscribeAtReplica(at, now, &out)
    }

    /// A bank keeps a connection to a second replica, which tells it when the first one falls silent.
    private mutating func keepWitness(of at: Int, beside node: Int, _ now: MonotonicTime, _ out: inout ClientOutput) {
        guard !configuration.keepAllConnected, streams[at].subscription.filter.contains(.authorisations),
            let other = routes[Int(streams[at].subscription.shard.rawValue)].replicas.first(where: { $0 != node })
        else { return }
        want(bundles[bundleIndex(streams[at].identity, other)].lowerBound, now, &out)
    }

    private mutating func subscribeAtReplica(_ at: Int, _ now: MonotonicTime, _ out: inout ClientOutput) {
        let route = Int(streams[at].subscription.shard.rawValue)
        let replicas = routes[route].replicas
        let node = streams[at].leader ?? replicas[streams[at].replica % replicas.count]
        guard !nodes[node].isAbsent, !nodes[node].isNewcomer else { return leaveReplica(at, now) }
        let bundle = bundles[bundleIndex(streams[at].identity, node)]
        guard let index = bundle.first(where: { connections[$0].phase == .ready && !connections[$0].isSuspect }) else {
            for index in bundle { want(index, now, &out) }
            if let refusal = mismatch(of: route) { return feedRefused(at, refusal, now, &out) }
            let isFailing = bundle.contains {
                connections[$0].failures > 0 || connections[$0].phase == .draining || connections[$0].isSuspect
            }
            if isFailing || isOvertaken(node, for: at, now, &out) { leaveReplica(at, now) }
            return
        }
        if connections[index].inflight == 0 { connections[index].lastProgress = now }
        // An idle connection to a machine without power still looks ready. A live node replies to the ping at once.
        if now - nodes[node].lastHeard > configuration.silentFeed {
            if !nodes[node].isMissed { nodes[node].missedAt = now }
            ping(on: index, now)
        }
        streams[at].connection = index
        streams[at].subscribedAt = now
        streams[at].attempt += 1
        let subscription = streams[at].subscription
        let request = request(of: at)
        subscription.encode(request: request, into: &outputs[index])
        markDirty(index)
    }

    /// Whether a node is silent during the handshake, and another replica has connected much sooner. A client that is
    /// far from all replicas stays with its first choice.
    private mutating func isOvertaken(_ node: Int, for at: Int, _ now: MonotonicTime, _ out: inout ClientOutput) -> Bool
    {
        guard nodes[node].isSuspect else { return false }
        let identity = streams[at].identity
        let wait = now - connections[bundles[bundleIndex(identity, node)].lowerBound].lastProgress
        for other in routes[Int(streams[at].subscription.shard.rawValue)].replicas where other != node {
            let index = bundles[bundleIndex(identity, other)].lowerBound
            want(index, now, &out)
            if connections[index].phase == .ready, wait > configuration.silence + nodes[other].distance { return true }
        }
        return false
    }

    /// The request id of a stream's present attempt: attempt (31 bits), then the stream's position (32).
    private mutating func request(of stream: Int) -> UInt64 {
        Self.feedBit | (streams[stream].attempt & 0x7FFF_FFFF) << 32 | UInt64(stream)
    }

    private mutating func leaveReplica(_ at: Int, _ now: MonotonicTime) {
        streams[at].connection = nil
        streams[at].replica += 1
        streams[at].leader = nil
        streams[at].failures += 1
        let hasTriedAll = streams[at].failures >= routes[Int(streams[at].subscription.shard.rawValue)].replicas.count
        doubtMap(now, after: hasTriedAll ? .zero : MapWatch.leisure)
        // Thousands of subscribers may wait for a shard that has no leader.
        streams[at].retryAt = now + backoff(streams[at].failures, atMost: configuration.reconnectMaximum)
    }

    /// A connection has ended, or its node is about to stop.
    mutating func leaveFeeds(of connection: Int, _ now: MonotonicTime) {
        for at in streams.indices where streams[at].connection == connection { leaveReplica(at, now) }
    }

    /// The stream whose present attempt has this request id.
    mutating func stream(of request: UInt64, on connection: Int) -> Int? {
        let at = Int(request & 0xFFFF_FFFF)
        guard request & Self.feedBit != 0, at < streams.count, streams[at].connection == connection,
            self.request(of: at) == request
        else { return nil }
        return at
    }

    /// Handles a `feed` frame.
    mutating func receiveFeed(
        _ request: UInt64, _ body: UnsafeRawBufferPointer, on connection: Int, _ out: inout ClientOutput
    ) {
        // No stream: the client has subscribed at another replica since then.
        guard let at = stream(of: request, on: connection) else { return }
        let subscription = streams[at].subscription
        guard let frame = try? FeedFrame.decode(body), frame.shard == subscription.shard,
            subscription.next == Subscribe.now || frame.next >= subscription.next || frame.lostAfter != nil
        else { return fail(connection) }
        streams[at].subscription.next = frame.next
        // A connection ends with its epoch, so its hello has named the epoch of the frame.
        let epoch = lineage.epochs.last { $0.number == frame.epoch } ?? .initial
        streams[at].subscription.epoch = epoch
        streams[at].failures = 0
        let part = NotificationBatch(
            shard: frame.shard, lines: frame.lines, next: frame.next, isExpired: frame.isExpired, epoch: epoch,
            lostAfter: frame.lostAfter)
        out.feeds.append((streams[at].token, .received(part)))
    }

    /// A node has refused a subscription, or has ended it.
    mutating func feedRefused(_ at: Int, _ refusal: Refusal, _ now: MonotonicTime, _ out: inout ClientOutput) {
        guard refusal.code.isTransient else {
            let token = streams[at].token
            for other in streams.indices where streams[other].token == token {
                streams[other].isOver = true
                // Nodes may still send the feeds of other shards. They are ignored.
                streams[other].connection = nil
            }
            out.feeds.append((token, .refused(refusal)))
            return
        }
        let refuser = streams[at].connection.map { connections[$0].node }
        leaveReplica(at, now)
        guard let named = refusal.leader else { return }
        let route = Int(streams[at].subscription.shard.rawValue)
        let leader = position(of: named)
        let isUnexpected = !routes[route].replicas.contains(leader ?? Route.unknown)
        if isUnexpected { doubtMap(now) }
        // A cursor that is ahead of a replica can only be judged by the leader. During a move, the replicas that the
        // map wants may all be unable to serve. And the leader serves a feed also when the followers lag.
        if refusal.code == .notLeader || isUnexpected || streams[at].failures == 1 && leader != refuser {
            streams[at].leader = leader
        }
    }
}
