import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanLogStore
import SuanpanWire

/// The incarnation and the map with which a newcomer starts. Only the connection that asked for it gets it.
struct Admission: WireStruct {
    var replica: ReplicaID
    var map: ClusterMap
    /// The newcomer may have been set up from older files.
    var revocations = RevocationLists.blank

    static let blank = Admission(replica: .blank, map: .blank)

    mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&replica)
        try coder.field(&map)
        if coder.version >= .second { try coder.field(&revocations) }
    }
}

/// A node until it has an incarnation and a map. Then its engine can start. Like the engine, it is sans-IO.
///
/// ```
///   identity and map on disk ───────────────────────────────────────────▶ result
///   empty disk ──┬── cluster init: prepare ──▶ prepared ──▶ start ───────▶ incarnation 1
///                ├── the directory's leader dials, and sends `Admission` ▶ the next incarnation
///                └── a restore sends the first map of an epoch ───────────▶ the incarnation in that map
///   no map ── a peer of the disk's history dials, and sends `Admission` ─▶ the same incarnation
/// ```
/// It never bootstraps a cluster by itself: only a person can tell a new cluster from one that has lost all disks.
package final class Newcomer {
    package let cluster: ClusterID
    package let node: NodeID
    /// Both are durable. The caller carries out the last effects, closes the connections, and starts an engine.
    package private(set) var result: (replica: ReplicaID, map: ClusterMap)?

    private let files = SmallFiles()
    private var effects = EngineEffects()
    private let connections: ConnectionTable = ConnectionTable()
    private var identity: ReplicaID?
    private var stored: MapFile?
    /// The map in the file `epoch`, if the disk has data, and has lost its file `map`.
    private var history: ClusterMap?
    private var isRead = false
    private var hasFailed = false

    package init(cluster: ClusterID, node: NodeID) {
        self.cluster = cluster
        self.node = node
    }

    /// What the node waits for, and what to do about it.
    package var waiting: String {
        if !isRead || result != nil { return "it is starting" }
        if identity != nil {
            return "its file 'map' is missing or damaged; do: wait until a peer has sent the map. If the peers run, "
                + "and none does, a recovery has left this disk out: \(Replicas.newDisk(for: node))"
        }
        if stored != nil { return "the bootstrap of the cluster was interrupted; do: suanpan cluster init" }
        return "its disk is empty; do: for a new cluster, suanpan cluster init; otherwise it joins by itself as soon "
            + "as the cluster has it in its map, and all its shards have a leader"
    }

    private var isBusy: Bool { !isRead || !files.isIdle || result != nil || hasFailed }

    // MARK: The disk

    package func start() {
        files.perform(.list) { [unowned self] listed in
            guard case .names(let entries) = listed else { return fail(listed, doing: "listing the files") }
            let names = entries.map(\.name)
            read(.identity, among: names) { [unowned self] identityFile in
                read(.map, among: names) { [unowned self] mapFile in
                    read(.epoch, among: names) { [unowned self] epochFile in
                        found(identityFile, map: mapFile, epoch: epochFile, among: names)
                    }
                }
            }
        }
    }

    package func completed(_ completion: DiskCompletion) { _ = files.complete(completion) }

    /// A file that is missing, or that the device cannot read, has no bytes.
    private func read(_ file: FileName, among names: [FileName], then: @escaping (Slab) -> Void) {
        guard names.contains(file) else { return then(.empty) }
        files.perform(.read(file, offset: 0, count: MapFile.maximumBytes)) { [unowned self] result in
            if case .failed(let error) = result, error.code != DiskError.unreadableCode {
                return fail(result, doing: "reading '\(file)'")
            }
            files.perform(.close(file)) { _ in
                if case .bytes(let slab) = result { then(slab) } else { then(.empty) }
            }
        }
    }

    private func found(_ identityFile: Slab, map: Slab, epoch: Slab, among names: [FileName]) {
        defer { withExtendedLifetime((identityFile, map, epoch)) {} }
        let mapFile = MapFile(map.bytes)
        let epochFile = MapFile(epoch.bytes)
        do throws(RecoveryError) {
            identity = try NodeIdentity.replica(in: identityFile.bytes, cluster: cluster, node: node)
            try RecoveryError.check(MapFile.neededVersion(map.bytes), of: .map)
            try RecoveryError.check(MapFile.neededVersion(epoch.bytes), of: .epoch)
        } catch {
            return fail("\(error)")
        }
        let small: [FileName] = [.map, .mapTemporary, .epoch, .identityTemporary]
        let others = names.filter { !small.contains($0) }
        if identity == nil, !others.isEmpty {
            return fail(
                "the data directory has files, and its file 'identity' is missing or damaged: check the disk, and "
                    + "empty the directory. The node then joins with a new incarnation")
        }
        if let other = mapFile?.map.topology.cluster, other != cluster {
            return fail("\(RecoveryError.foreignCluster(found: other, configured: cluster, file: .map))")
        }
        if mapFile == nil, others.contains(where: { $0 != .identity }) {
            guard let epochFile else {
                return fail(
                    "the files 'map' and 'epoch' are both missing or damaged, so nobody knows to which history this "
                        + "disk belongs: \(Replicas.newDisk(for: node))")
            }
            history = epochFile.map
        }
        isRead = true
        // Without an identity, any other map is left over from a disk that has lost its log.
        stored = identity != nil || mapFile?.isPrepared == true ? mapFile : nil
        guard let identity, let stored else { return emitWaiting() }
        // The process before may have died between a rename and its sync.
        files.perform(.syncDirectory) { [unowned self] synced in
            guard case .done = synced else { return fail(synced, doing: "syncing the data directory") }
            if stored.isPrepared { begin(as: identity, stored.map) } else { result = (identity, stored.map) }
        }
    }

    private func emitWaiting() {
        let kind = EngineEvent.Kind.nodeWaiting
        effects.events.append(
            EngineEvent(kind: kind, severity: kind.definition.severity, shard: nil, details: ["reason": waiting]))
    }

    /// Stores the identity first. A node that has only that gets its map from any peer.
    private func begin(as replica: ReplicaID, _ map: ClusterMap, then: @escaping () -> Void = {}) {
        if let error = map.versionError { return fail("\(error)") }
        guard identity == nil else {
            return store(MapFile(map)) { [unowned self] in
                result = (replica, map)
                then()
            }
        }
        let owner = NodeIdentity(cluster: cluster, replica: replica)
        let bytes = owner.identityFile(generation: 0, version: map.requiredVersion)
        files.replace(.identity, through: .identityTemporary, with: bytes) { [unowned self] error in
            if let error { return fail(.failed(error), doing: "writing 'identity'") }
            identity = replica
            begin(as: replica, map, then: then)
        }
    }

    private func store(_ file: MapFile, then: @escaping () -> Void) {
        files.store(file, beginsEpoch: !file.isPrepared) { [unowned self] error in
            if let error { return fail(.failed(error), doing: "writing 'map'") }
            stored = file
            then()
        }
    }

    private func fail(_ result: DiskCompletion.Result, doing: String) {
        guard case .failed(let cause) = result else { preconditionFailure("a wrong result of \(doing)") }
        let error = RecoveryError.disk(cause, doing: doing)
        fail("\(error)", isConfiguration: !error.mayPass)
    }

    private func fail(_ text: String, isConfiguration: Bool = true) {
        hasFailed = true
        effects.fatal = EngineFailure(isConfiguration: isConfiguration, text: text)
    }

    // MARK: Connections

    /// A TLS connection that the other side has opened is ready.
    package func opened(authority: Authority) -> ConnectionID {
        connections.add(authority: authority, dialled: nil, now: .zero).id
    }

    package func closed(_ id: ConnectionID) { if let connection = connections[id] { connections.remove(connection) } }

    package func takeOutput(_ id: ConnectionID) -> [OutputQueue.Part] { connections[id]?.output.drain() ?? [] }

    package func takeEffects() -> EngineEffects {
        files.drain(to: &effects.disk)
        defer { effects = EngineEffects() }
        return effects
    }

    package func received(_ bytes: UnsafeRawBufferPointer, on id: ConnectionID) {
        guard let connection = connections[id], !connection.isClosing else { return }
        let error = connection.decoder.feed(bytes) { header, body in
            guard !connection.isClosing else { return }
            do throws(WireError) { try dispatch(header, body, connection) } catch {
                close(connection, Refusal(.malformed, message: "\(header.type): \(error)"))
            }
        }
        if let error { close(connection, Refusal(error.refusal, message: "\(error)")) }
    }

    private func send(_ message: some ClientMessage, request: UInt64 = 0, on connection: Connection) {
        guard connections[connection.id] != nil else { return }
        message.encode(request: request, into: &connection.output)
        effects.dirty.append(connection.id)
    }

    private func close(_ connection: Connection, _ refusal: Refusal? = nil) {
        guard !connection.isClosing else { return }
        connection.isClosing = true
        if let refusal { send(refusal, on: connection) }
        effects.close.append(connection.id)
    }

    private var unavailable: Refusal {
        var refusal = Refusal(.unavailable, message: "node \(node) does not serve yet: \(waiting)")
        refusal.retryAfterMilliseconds = 100
        return refusal
    }

    private func dispatch(
        _ header: FrameHeader, _ body: UnsafeRawBufferPointer, _ connection: Connection
    ) throws(WireError) {
        switch (connection.kind, header.type) {
        case (.handshake, .hello): greet(try Hello.decode(body), connection)
        case (.outsider, .admission):
            let admission = try Admission.decode(body, version: header.version)
            close(connection)
            guard !isBusy, admission.replica.node == node, identity ?? admission.replica == admission.replica,
                admission.map.topology.cluster == cluster, continuesHistory(admission)
            else { return }
            effects.revocations.append(admission.revocations)
            begin(as: admission.replica, admission.map)
        case (.client, .bootstrap) where !isBusy: serve(try BootstrapRequest.decode(body), header.request, connection)
        case (.client, .recovery) where !isBusy && identity == nil:
            serve(try RecoveryRequest.decode(body), header.request, connection)
        case (.client, _) where header.type != .goodbye: send(unavailable, request: header.request, on: connection)
        default: close(connection)
        }
    }

    /// Whether the node would also have taken this map if it had not lost its own.
    private func continuesHistory(_ admission: Admission) -> Bool {
        guard let history else { return true }
        let map = admission.map
        return map.bootstrapID == history.bootstrapID && map.lineage.continues(history.lineage)
            && map.admits(admission.replica, from: history.epoch)
    }

    private func greet(_ hello: Hello, _ connection: Connection) {
        guard hello.cluster == cluster else {
            return close(
                connection, Refusal(.wrongCluster, message: "hello of cluster \(hello.cluster); this is \(cluster)"))
        }
        if let error = hello.versionError { return close(connection, Refusal(.unsupportedVersion, message: error)) }
        connection.output.version = hello.commonVersion
        if hello.side == .client {
            // Others would only keep their connection to a node that cannot serve them.
            guard connection.authority.operatorName != nil else { return close(connection) }
            connection.kind = .client
        } else {
            guard hello.side == .peer, let sender = hello.replica?.node, connection.authority.node == sender, !isBusy
            else { return close(connection) }
            if let stored {
                guard hello.digest == TopologyDigest(stored.map) else {
                    let advice = "node \(node) is from another bootstrap: empty its data directory"
                    return close(connection, Refusal(.wrongCluster, message: advice))
                }
                // A node has started, so all were prepared.
                close(connection)
                return begin(as: ReplicaID(node: node, incarnation: .first), stored.map)
            }
            // Otherwise each start of an old program would use up an incarnation.
            if identity == nil, let error = hello.requiredVersion.error(in: "the cluster") { return fail("\(error)") }
            connection.kind = .outsider
        }
        send(Hello(cluster: cluster, side: .newcomer, replica: identity, name: "suanpan node \(node)"), on: connection)
    }

    private func serve(_ request: RecoveryRequest, _ id: UInt64, _ connection: Connection) {
        guard request.node == node, request.map?.topology.cluster ?? cluster == cluster else {
            return send(Refusal(.wrongCluster, message: stranger), request: id, on: connection)
        }
        // A request that names shards to lead is meant for a disk that was restored, and is lost again.
        if request.leads.isEmpty, let map = request.map,
            let survivor = map.survivors.first(where: { $0.replica.node == node }), survivor.since == map.epoch
        {
            begin(as: survivor.replica, map)
        }
        send(RecoveryReply(ReplicaID(node: node, incarnation: .zero)), request: id, on: connection)
    }

    private var stranger: String { "this is node \(node) of cluster \(cluster): check the addresses in the topology" }

    private func serve(_ request: BootstrapRequest, _ id: UInt64, _ connection: Connection) {
        func refuse(_ message: String) { send(Refusal(.wrongCluster, message: message), request: id, on: connection) }
        let reply = { [unowned self] in
            let state: BootstrapReply.State = identity != nil ? .started : stored != nil ? .prepared : .empty
            send(
                BootstrapReply(node: node, state: state, bootstrapID: stored?.map.bootstrapID ?? 0), request: id,
                on: connection)
        }
        guard let map = request.map, identity == nil else { return reply() }
        guard request.node == node, map.topology.node(node) != nil, map.topology.cluster == cluster else {
            return refuse(stranger)
        }
        if let error = map.versionError { return refuse("node \(node): \(error)") }
        guard map.fitsEntry else { return refuse("the topology is too large: pin fewer participants") }
        switch (request.step, stored?.map) {
        case (.prepare, nil): store(MapFile(map, isPrepared: true), then: reply)
        case (.start, map): begin(as: ReplicaID(node: node, incarnation: .first), map, then: reply)
        case (.start, let other?) where other.bootstrapID == map.bootstrapID:
            refuse("node \(node) was prepared with another topology: use that one, or empty its data directory")
        default: reply()
        }
    }
}
