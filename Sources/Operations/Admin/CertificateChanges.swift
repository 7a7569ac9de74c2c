import Glibc
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanConfiguration
import SuanpanWire
import SuanpanWorkspace

/// Changes certificates while the cluster runs. After each change, the nodes reload their files.
package struct CertificateChanges: Sendable {
    private let admin: Admin
    private var workspace: Workspace { admin.workspace }
    private let progress: @Sendable (String) -> Void
    private var certificates: Certificates { workspace.certificates }

    package init(_ admin: Admin, progress: @escaping @Sendable (String) -> Void) {
        self.admin = admin
        self.progress = progress
    }

    /// Issues new certificates with new keys.
    ///
    /// - Parameter names: empty = all certificates that the nodes accept.
    /// - Returns: the names of the new certificates.
    package func renew(_ names: [String]) async throws -> [String] {
        let lock = try lockCertificates()
        defer { close(lock) }
        let cluster = try workspace.topology().cluster
        let entries =
            try names.isEmpty
            ? certificates.renewable(certificates.entries(cluster: cluster))
            : certificates.entries(names, cluster: cluster)
        try certificates.renew(entries, cluster: cluster)
        try await activate(files: "the new certificates and their keys")
        return entries.map(\.name)
    }

    /// Puts certificates on the revocation list. Their holders can connect again when they have new ones.
    package func revoke(_ names: [String]) async throws {
        let lock = try lockCertificates()
        defer { close(lock) }
        try requireLists()
        let cluster = try workspace.topology().cluster
        let entries = try certificates.entries(names, cluster: cluster)
        try certificates.revoke(entries)
        let all = try certificates.entries(cluster: cluster)
        try await reportConsequences(of: entries, in: all)
        if certificates.hasAuthorityWithoutKey(all) {
            progress(
                "certificates of the old authority cannot be revoked any more. The nodes accept them until "
                    + "'\(certificates.replacement)' is complete")
        }
        try await activate(files: "revoked.pem")
    }

    /// Replaces the certificate authority, and with it all certificates. An interrupted replacement continues where it
    /// has stopped.
    package func replaceAuthority() async throws {
        let lock = try lockCertificates()
        defer { close(lock) }
        let cluster = try workspace.topology().cluster
        var step = try workspace.state().newAuthority ?? .add
        while true {
            try workspace.update { $0.newAuthority = step }
            progress(step.progress)
            try certificates.carryOut(step, cluster: cluster)
            try await activate(files: step.files)
            try workspace.update { $0.newAuthority = step.next }
            guard let next = step.next else { return }
            if admin.processes == nil {
                return progress("then type 'suanpan admin certificates new-authority' again")
            }
            step = next
        }
    }

    /// Says which command continues a replacement of the authority that is half done. `nil` = there is none.
    package func unfinishedReplacement() throws(Failure) -> String? {
        guard let step = try workspace.state().newAuthority else { return nil }
        return "the authority is only half replaced: '\(certificates.replacement)' continues with step "
            + step.progress
    }

    /// Takes a file lock, so that only one command changes certificates at a time. The lock does not depend on a
    /// supervisor, because the nodes may run on other machines.
    private func lockCertificates() throws(Failure) -> Int32 {
        guard workspace.hasCluster else { throw .noCluster(workspace: workspace.root) }
        return try workspace.lock(certificates.lockFile)
    }

    // MARK: - Revoked certificates

    /// Throws an error if nodes would not read the revocation list. Their files may have been written by hand.
    private func requireLists() throws(Failure) {
        let nodes = try workspace.state().nodes.map(\.id).filter { node in
            guard let file = try? NodeFile(path: workspace.nodeFile(node)) else { return false }
            return file.revoked == nil
        }
        guard !nodes.isEmpty else { return }
        // Creates the revocation list first: once `node.yaml` names the list, the node does not start without it.
        if try certificates.lists() == nil { try certificates.writeLists(of: certificates.issuer()) }
        throw .configuration(
            "\(nodes.named) would not read the revocation list. Add this line to node.yaml of each, and restart them. "
                + "On other machines they also need a copy of the list:\nrevoked: ../certificates/revoked.pem")
    }

    /// Says what the cluster cannot do without these certificates.
    ///
    /// - Parameter all: all certificates, as they are now.
    private func reportConsequences(of revoked: [Certificates.Entry], in all: [Certificates.Entry]) async throws {
        func remedy(_ entries: [Certificates.Entry]) -> String {
            let names = entries.map(\.name).joined(separator: " ")
            return "'suanpan admin certificates renew \(names)' changes this"
        }
        if revoked.contains(where: { !$0.nodes.isEmpty }) {
            // Some may have been revoked before. Only all of them together show whether a quorum is left.
            let isolated = all.filter { $0.stored.status == .revoked && !$0.nodes.isEmpty }
            let nodes = isolated.flatMap(\.nodes)
            progress(
                "\(nodes.named) \(nodes.count == 1 ? "is" : "are") cut off from the other nodes and from new clients. "
                    + "Clients that run already keep their connections. \(remedy(isolated))")
            let status = try await admin.status()
            if let warning = status.warning(without: nodes) { progress(warning) }
        }
        let operators = revoked.filter(\.isOperator)
        if !operators.isEmpty, !all.contains(where: { $0.isOperator && $0.stored.status == .valid }) {
            progress("no operator is left, so nobody can change the cluster. \(remedy(operators))")
        }
    }

    // MARK: - Reload

    /// Waits until all nodes use the new files. If the nodes run on other machines, says what to do there.
    ///
    /// - Parameter files: what other machines need, for people.
    private func activate(files: String) async throws {
        guard let processes = admin.processes else {
            progress(
                "copy \(files) from \(certificates.directory) to the machines that use them. The nodes reload "
                    + "them by themselves. On Kubernetes, the operator's pod copies them within two minutes")
            return
        }
        try await reloadNodes(processes)
    }

    /// Nodes that do not run read the files when they start.
    private func reloadNodes(_ processes: any ProcessControl) async throws {
        var waiting = try processes.runningNodes()
        // Skips nodes whose new certificate is not acceptable, because they would refuse to load it.
        let refused = waiting.filter { certificates.refusal(of: $0) != nil }
        if !refused.isEmpty { progress("\(refused.named): nobody accepts the certificate, so the old files stay") }
        waiting.removeAll(where: refused.contains)
        var reloads: [NodeID: Int] = [:]
        var errors: [String] = []
        try await waitUntil(every: .milliseconds(5), for: .startTimeout) {
            waiting = waiting.filter(try processes.runningNodes().contains)
            for report in try await admin.reports() where waiting.contains(NodeID(report.node)) {
                guard let loaded = report.certificates else { continue }
                let node = NodeID(report.node)
                guard let before = reloads[node] else {
                    // A node that responds also handles the signal. It would end a node that has only begun to start.
                    reloads[node] = loaded.reloads
                    try await processes.reloadCertificates(on: node)
                    continue
                }
                guard loaded.reloads > before else { continue }
                if let error = loaded.error { errors.append("node \(node) keeps the old files: \(error)") }
                waiting.removeAll { $0 == node }
            }
            return waiting.isEmpty
        }
        guard waiting.isEmpty else {
            throw Failure.timeout(
                waitingFor: "the reload of the certificates on \(waiting.named)", .startTimeout,
                state: "see 'suanpan cluster status', then type the same command again")
        }
        guard errors.isEmpty else { throw Failure(.certificate, errors.joined(separator: "\n")) }
    }
}

extension Certificates.Entry {
    fileprivate var nodes: [NodeID] { holders.compactMap { if case .node(let node) = $0 { node } else { nil } } }
    fileprivate var isOperator: Bool { holders.contains { if case .operator = $0 { true } else { false } } }
}

extension AuthorityStep {
    /// What is being done, for people.
    fileprivate var progress: String {
        switch self {
        case .add: "1 of 3: the new authority is added to ca.pem"
        case .issue: "2 of 3: the new authority reissues all certificates"
        case .remove: "3 of 3: the old authority is removed from ca.pem"
        }
    }

    /// What other machines need after this step.
    fileprivate var files: String {
        switch self {
        case .add: "ca.pem"
        case .issue: "the new certificates and their keys"
        // The order matters: a node does not start if ca.pem lacks the authority of a revocation list.
        case .remove: "revoked.pem and then ca.pem"
        }
    }
}
