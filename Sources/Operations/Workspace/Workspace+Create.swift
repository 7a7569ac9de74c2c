import Glibc
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanConfiguration
import SuanpanFiles
import SuanpanText

/// Creates and removes the files of a cluster.
extension Workspace {
    /// Writes topology, certificates and node files. The caller holds the lock of the workspace.
    ///
    /// - Parameter isForHere: whether the nodes will run on this machine. Then nothing is created if they could not
    ///   listen on their ports.
    package func create(
        _ new: NewCluster, isForHere: Bool = true, ports: PortReservation, progress: (String) -> Void
    ) throws(Failure) {
        guard !hasCluster else {
            throw .configuration("there is a cluster in \(root) already: 'suanpan cluster purge' removes it")
        }
        try removeUnfinished()
        let names = FileStore.names(root) ?? []
        // `purge` would remove these, whoever has made them.
        let others = [
            "certificates", "topology.yaml", "central-bank.json", "agreements.csv", "codes", "logs", "gateway",
            "gateway.yaml", "rates.csv",
        ]
        if let rest = names.first(where: { $0.hasPrefix("node-") || others.contains($0) }) {
            throw .configuration(
                "\(root) has '\(rest)' but no cluster.json: restore that file, remove the workspace, "
                    + "or name another with --dir")
        }
        do {
            try make(new, isForHere: isForHere, ports: ports, progress: progress)
        } catch {
            _ = try? removeUnfinished()
            throw error
        }
    }

    /// Removes the files of a cluster whose creation was interrupted. Its nodes have never run. Returns whether there
    /// was one.
    @discardableResult
    private func removeUnfinished() throws(Failure) -> Bool {
        guard !hasCluster, FileStore.exists(unfinishedFile) else { return false }
        for name in FileStore.names(root) ?? []
        where name.hasPrefix("node-") || name.hasPrefix("topology.yaml") || name.hasPrefix("gateway.yaml")
            || name.hasPrefix("rates.csv") || name == "certificates" || name == "gateway"
        {
            try FileStore.removeAll("\(root)/\(name)")
        }
        try FileStore.removeAll(centralBankRevisionFile)
        try removeIgnoreFile()
        // Remove this file last, so that an interrupted removal can be repeated.
        try FileStore.removeAll(unfinishedFile)
        return true
    }

    private func make(_ new: NewCluster, isForHere: Bool, ports: PortReservation, progress: (String) -> Void)
        throws(Failure)
    {
        var topology = try new.topology()
        // Which ports are free here means nothing to other machines.
        var base = PortBlock.firstBase
        if isForHere || topology.isOneMachine {
            base = try ports.reserveBlock(nodes: topology.nodes.count, gateways: new.gateways)
            topology = try new.topology(base: base)
        }
        let nodes = topology.nodes.map { ClusterState.Node($0) }
        if isForHere { try checkPorts(of: nodes) }
        if let warning = topology.warning { progress("warning: \(warning)") }
        var state = ClusterState(
            cluster: topology.cluster.description, nodes: nodes, allowFaults: new.allowFaults,
            participants: new.population?.participants.count ?? 0)
        state.bootstrap = .pending
        state.hasBanks = new.banksAuthorise
        state.hasCardLink = new.hasCardLink
        state.isTemporary = new.isTemporary
        state.flags = new.flags
        state.gateways = PortBlock(base: new.base ?? base, nodes: nodes.count).gateways(new.gateways)
        let gatewayBanks = new.gateways > 0 ? new.gatewayBanks(in: topology) : []
        state.foreign = gatewayBanks.last.map(ForeignParticipants.init)
        if new.hasCardLink, state.foreign == nil { throw .noCardNetwork }
        try ignoreInGit()
        try FileStore.replace(unfinishedFile, with: JSON.text(state), mode: 0o600)
        let participants = new.population?.certified ?? []
        progress("issuing certificates for every node and \(participants.count) participants")
        try certificates.make(cluster: topology.cluster, nodes: topology.nodes.map(\.id), participants: participants)
        if new.gateways > 0 {
            var file = GatewayFile()
            file.logFormat = new.logFormat
            if let foreign = state.foreign {
                file.cardNetworks = [foreign.cardNetwork]
                for id in foreign.ids { try certificates.issue(participant: id, cluster: topology.cluster) }
                try FileStore.replace(ratesFile, with: ForeignParticipants.rates.csv)
                let exchange = GatewayFile.Exchange(participants: [foreign.foreignProvider, foreign.domesticProvider])
                file.exchange = exchange
                // The provider runs where its file is. So the operator of several machines makes it, on one of them.
                if isForHere || topology.isOneMachine {
                    try FileStore.makeDirectory(gatewayDirectory, mode: 0o700)
                    try FileStore.replace(path(exchange.file), with: "", mode: 0o600)
                }
            }
            let members = gatewayBanks + [state.foreign?.wallet].compactMap { $0 }
            let others = (file.exchange?.participants ?? []).map { GatewayFile.Participant(id: $0, standsIn: false) }
            file.participants = members.map { GatewayFile.Participant(id: $0, standsIn: true) } + others
            try write(file, adding: members, standsIn: true, cluster: topology.cluster)
        }
        try FileStore.replace(topologyFile, with: TopologyFile.text(topology))
        for node in topology.nodes {
            try FileStore.makeDirectory(nodeDirectory(node.id))
            try FileStore.replace(
                nodeFile(node.id),
                with: NodeFile.text(
                    node, allowFaults: new.allowFaults, logLevel: new.logLevel, logFormat: new.logFormat,
                    metrics: isForHere ? nil : topology.metricsAddress(of: node), hasSmallDisk: new.hasSmallDisks))
            try FileStore.makeDirectory(dataDirectory(node.id), mode: 0o700)
        }
        try FileStore.replace(centralBankRevisionFile, with: "0\n", mode: 0o600)
        // Release 0.1.0 leaves this file when it purges, and a topology may give the new cluster the same id.
        try FileStore.removeAll(witnessFile)
        // Do this last. It marks the cluster as complete.
        try FileStore.move(unfinishedFile, to: stateFile)
        KnownClusters.add(self, topology.cluster)
    }

    /// Deletes a stopped cluster with its data, also if its creation was interrupted. The caller holds the lock.
    ///
    /// - Parameter keepsDirectory: whether the workspace stays, even if it is empty.
    package func delete(keepsDirectory: Bool) async throws {
        if try !removeUnfinished() {
            try await requireUnusedDisks(of: nodesWithFolder)
            guard try await waitUntil(for: .seconds(2), { runningGateways().isEmpty }) else {
                throw Failure(.alreadyRunning, "a gateway still runs in \(root): stop it first. Nothing was removed")
            }
            try removeFiles()
        }
        // This removes the workspace only if it is empty. Other files of the user stay, for example journals.
        if !keepsDirectory { rmdir(root) }
    }

    /// Writes nothing, because the disk may be full.
    private func removeFiles() throws(Failure) {
        let paths = [
            certificates.directory, topologyFile, logDirectory, centralBankFile, targetFile, agreementFile,
            settlementRefusalFile, centralBankRevisionFile, gatewayPath, gatewayDirectory, ratesFile, witnessFile,
        ]
        for path in nodesWithFolder.map(nodeDirectory) + paths { try FileStore.removeAll(path) }
        // What killed commands have half written.
        let temporary =
            #/((cluster|central-bank|prometheus-targets|witness)\.json|(topology|gateway)\.yaml)\.[0-9]+\.tmp/#
        for name in FileStore.names(root) ?? [] where name.wholeMatch(of: temporary) != nil {
            try FileStore.removeAll("\(root)/\(name)")
        }
        try FileStore.removeAll(lockFile)
        if !FileStore.isLocked(runLockFile) { try FileStore.removeAll(runLockFile) }
        try removeIgnoreFile()
        // Remove this file last. If the command is interrupted before this point, the user can repeat it.
        try FileStore.removeAll(stateFile)
    }
}
