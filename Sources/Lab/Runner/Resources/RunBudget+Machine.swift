import Glibc
import SuanpanClearingModel
import SuanpanConfiguration
import SuanpanFiles
import SuanpanScenarios
import SuanpanSupervisor
import SuanpanWorkspace

/// Finds out what the machines have.
extension RunBudget {
    /// - Parameters:
    ///   - directory: that of the run. It need not exist yet.
    ///   - existing: the cluster for a scenario that has none of its own.
    package init(_ scenario: Scenario, in directory: String, existing: Workspace) async throws {
        var disks = [Disk(at: directory, hasJournals: true)]
        if let shape = scenario.cluster {
            disks[0].nodes = (1...shape.nodes + scenario.addedCities.count).map { NodeID(UInt32($0)) }
            self.init(scenario, shards: shape.shards, replicas: shape.replicas, disks: disks, freeMemory: Self.memory)
            if scenario.load.isIdle { layout = (NodeFile.smallDisk.reserveBytes, NodeFile.smallDisk.segmentBytes) }
            return
        }
        try existing.admin.requireRunning()
        let status = try await existing.survey()
        for node in status.nodes {
            let data = existing.dataDirectory(node.id)
            if status.isElsewhere == true {
                // A full disk may be a fault that was left behind. The run ends those before it watches the disks.
                let free = node.freeBytes.flatMap { $0 > 0 ? Double($0) : nil } ?? .infinity
                disks.append(Disk(directory: nil, nodes: [node.id], hasJournals: false, free: free))
            } else if let same = disks.firstIndex(where: { $0.directory.map(Self.device) == Self.device(of: data) }) {
                disks[same].nodes.append(node.id)
            } else {
                disks.append(Disk(at: data, nodes: [node.id]))
            }
        }
        let replicas: Int = status.shards.map(\.replicas.count).max() ?? 1
        self.init(scenario, shards: status.shards.count, replicas: replicas, disks: disks, freeMemory: Self.memory)
        if status.nodes.contains(where: { (try? NodeFile(path: existing.nodeFile($0.id)))?.hasSmallDisk == true }) {
            layout = (NodeFile.smallDisk.reserveBytes, NodeFile.smallDisk.segmentBytes)
        }
    }

    /// The bytes that a backup in this directory may have, if it is to be audited. Others may need that disk too.
    static func roomForBackup(in directory: String) -> Double {
        let disk = Disk(at: directory)
        let memoryPerByte = checkMemory / StorageCost.Log().perPayment + (disk.isInMemory ? 1 : 0)
        return min(max(disk.free / 2, disk.free - 2 * StorageCost.reserve), max(memory - ownMemory, 0) / memoryPerByte)
    }

    /// What the machine has available, or the limit of the cgroup if that is less.
    private static var memory: Double {
        let available = FileStore.read("/proc/meminfo")?.number(after: "MemAvailable:").map { $0 << 10 }
        return Double(min(available ?? .max, ResourceLimits().memoryBytes))
    }

    private static func device(of path: String) -> dev_t {
        var status = stat()
        stat(path.nearestExisting, &status)
        return status.st_dev
    }
}

extension RunBudget.Disk {
    /// The disk on which a directory is, or will be. One that does not tell its free bytes limits nothing.
    fileprivate init(at directory: String, nodes: [NodeID] = [], hasJournals: Bool = false) {
        let path = directory.nearestExisting
        self.init(
            directory: directory, nodes: nodes, hasJournals: hasJournals,
            free: FileStore.freeBytes(path).map { Double($0) } ?? .infinity)
        isInMemory = FileSystem.of(path)?.isInMemory ?? false
    }
}

extension String {
    /// This path, or the nearest directory above it that exists.
    fileprivate var nearestExisting: String {
        if FileStore.exists(self) { return self }
        guard let slash = lastIndex(of: "/") else { return "." }
        return slash == startIndex ? "/" : String(self[..<slash]).nearestExisting
    }
}
