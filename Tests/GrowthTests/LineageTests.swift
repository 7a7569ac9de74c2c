import SuanpanClearingModel
import SuanpanGrowth
import SuanpanWire
import Testing

@Suite("The disks that a restore takes")
struct LineageTests {
    enum Record: CaseIterable { case nowhere, backup, workspace }

    @Test("are those of an epoch that it has recorded itself", arguments: Record.allCases, [false, true])
    func interruptedRestore(record: Record, isReadOnly: Bool) throws {
        let first = ClusterMap(try topology(), bootstrapID: 1)
        let epoch = EpochID(Epoch(1), random: 7)
        var restored = first
        restored.number = Term.start(of: epoch.number).next.rawValue
        restored.lineage = Lineage([epoch])
        restored.restoredIn = epoch.number
        var backup = DisasterRecovery.Backup(map: record == .backup ? restored : first, ends: [])
        backup.epochs = [backup.map.lineage.newest]
        backup.isReadOnly = isReadOnly
        var recovery = DisasterRecovery(
            nodes: first.topology.nodes, lost: [], backup: backup, recorded: .zero, number: 8, now: .zero)
        // With `nowhere`, this workspace has rehearsed with a copy of the backup.
        recovery.earlier.begin(restored.lineage, isInBackup: record != .workspace)
        while case .send(let request, _) = recovery.step {
            let disk = ReplicaID(node: request.node, incarnation: .first)
            recovery.heard(request.node == NodeID(1) ? RecoveryReply(disk, map: restored) : nil)
        }
        // If it takes the disk, it waits for the silent nodes.
        let isTaken = record == .backup || record == .workspace && isReadOnly
        #expect(recovery.step == (isTaken ? .pause : .refused(.otherHistory(NodeID(1), epoch))))
    }
}
