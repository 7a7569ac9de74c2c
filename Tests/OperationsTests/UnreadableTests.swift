import Foundation
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanFiles
import SuanpanSupervisor
import SuanpanWorkspace
import Testing

/// Files that cannot be read are neither missing nor damaged, and a workspace that is gone stays gone.
struct UnreadableTests {
    /// The test has a process of its own, because it changes its user.
    @Test(.enabled(if: geteuid() == 0, "only root can be another user"))
    func filesOfRootNameTheirOwnerAndAreNotLost() async {
        await #expect(processExitsWith: .success) {
            let cluster = try StandInCluster()
            let workspace = cluster.workspace
            try await workspace.create(StandInCluster.new())
            try cluster.pretendBootstrapped()
            let backup = "\(cluster.temporary.path)/backup"
            try FileStore.makeDirectory(backup)
            try FileStore.replace("\(backup)/map-1", with: "")
            let nobody = getpwnam("nobody").pointee.pw_uid
            let all = try FileManager.default.subpathsOfDirectory(atPath: cluster.temporary.path)
            for path in all + [""] { chown("\(cluster.temporary.path)/\(path)", nobody, .max) }
            let nodes = try workspace.state().nodes
            let taken = [
                "\(workspace.dataDirectory(nodes[0].id))/identity", workspace.dataDirectory(nodes[1].id),
                workspace.nodeDirectory(nodes[2].id), workspace.centralBankRevisionFile, "\(backup)/map-1",
            ]
            for path in taken { try #require(chown(path, 0, 0) == 0 && chmod(path, 0o700) == 0) }
            try #require(seteuid(nobody) == 0)
            defer { _ = seteuid(0) }

            let advice = "sudo chown -R nobody \(workspace.root)"
            for (node, path) in zip(nodes, taken) {
                #expect(workspace.hasData(node.id))
                #expect(
                    workspace.refusal(of: node)?.message
                        == "node \(node.id) cannot start, because \(path) belongs to root, and not to nobody: \(advice)"
                )
            }
            try workspace.requireData()
            #expect(workspace.foreignFile?.advice == advice)
            #expect(#expect(throws: Failure.self) { try workspace.centralBank() }?.systemError == EACCES)
            let recovery = await #expect(throws: Failure.self) { try await Recoverer(workspace.admin).run { _ in } }
            #expect(recovery?.message.hasSuffix(advice) == true)
            let listing = #expect(throws: (any Error).self) { try BackupDirectory(backup).names() }
            #expect("\(listing!)".contains("map-1 belongs to root"))
        }
    }

    @Test func anIdentityThatFailsToBeReadIsNotCalledDamaged() async throws {
        let cluster = try StandInCluster()
        try await cluster.workspace.create(StandInCluster.new())
        let node = try cluster.workspace.state().nodes[0]
        // Reading this file at offset 0 fails with EIO.
        #expect(symlink("/proc/self/mem", "\(cluster.workspace.dataDirectory(node.id))/identity") == 0)
        let refusal = try #require(cluster.workspace.refusal(of: node)).message
        #expect(refusal.contains("Input/output error") && !refusal.contains("move"), "\(refusal)")
    }

    @Test func aRemovedWorkspaceIsNotMadeAgain() async throws {
        let cluster = try StandInCluster()
        let workspace = cluster.workspace
        try await workspace.create(StandInCluster.new())
        try FileStore.removeAll(workspace.root)
        await #expect(throws: Failure.self) { try await GatewayLock(workspace, number: 1) }
        #expect(throws: Failure.self) { try workspace.gatewayFaults.begin("fault", number: 1) }
        #expect(!FileStore.exists(workspace.root))
    }
}
