import Glibc
import SuanpanClearingModel
import SuanpanFiles
import SuanpanText

/// Ends the load before a disk is full, in two steps. First the faults end, and the cluster recovers under load as
/// usual. If there is no room even for that, the load ends at once.
extension Run {
    func watchDisks() {
        guard let budget = experiment.budget else { return }
        var missed: [NodeID: Double] = [:]
        for fault in faults.injected where !fault.isOver {
            for node in fault.record.nodes { missed[node] = max(missed[node] ?? 0, clock.now - fault.record.begin) }
        }
        for var disk in budget.disks {
            guard let free = freeBytes(of: disk) else { continue }
            disk.free = Double(free)
            let seconds = budget.secondsLeft(on: disk, payments: load[\.accepted], missed: missed)
            guard seconds < 0 || seconds < RunBudget.recovery * 2 / 3 && !hasDoneItsPlan else { continue }
            if seconds < 0 { context.record.unchecked = [.recovery] }
            guard context.record.lowDisk == nil else { continue }
            let skipped: Int = faults.cutShort()
            context.record.lowDisk =
                "the load was ended early, after \(Int(clock.now)) s, because the disk for \(disk.name) had only "
                + "\(disk.free.bytes) left" + (skipped == 0 ? "" : "; \(skipped.counted("fault")) never began")
            experiment.log("    \(Int(clock.now)) s: the disk runs low, so the load ends early")
        }
    }

    private var hasDoneItsPlan: Bool {
        let wanted = experiment.scenario.load
        return faults.timeline.isOver && clock.now - faults.timeline.origin >= length ?? wanted.steady
            && load[\.accepted] >= wanted.payments ?? 0
    }

    /// `nil` = not known. An injected fault makes a node report 0, also for a moment after its end.
    private func freeBytes(of disk: RunBudget.Disk) -> UInt64? {
        if let directory = disk.directory { return FileStore.freeBytes(directory) }
        let node = disk.nodes[0]
        let free = context.sampler.last.status.nodes.first { $0.id == node }?.freeBytes
        return free == 0 && faults.injected.map(\.active).faults(of: node).disk.isFull ? nil : free
    }
}

/// Keeps `RunBudget.spare` bytes of a disk in a file without a name, for the case that something else fills the disk.
package final class SpareSpace: Sendable {
    private let file: Int32

    package init(in directory: String) {
        file = open("\(directory)/spare", O_WRONLY | O_CREAT | O_CLOEXEC, 0o600)
        unlink("\(directory)/spare")
        posix_fallocate(file, 0, Int(RunBudget.spare))
    }

    deinit { close(file) }

    /// Gives all but this part of the bytes back to the disk.
    package func release(keeping part: Double = 0) { ftruncate(file, Int(RunBudget.spare * part)) }
}
