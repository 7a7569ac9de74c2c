import ClearingModel
import Glibc

/// The control groups of the kernel that limit CPU time (cgroups(7)). There are two versions of them.
///
/// ```
/// TOP/suanpan-SUPERVISOR/node-1      each with the same quota
///                        node-2
/// ```
/// A cluster has a group of its own, because systemd cannot switch off limits at the top while a group below has them.
package struct CPUCgroups: Hashable, Sendable {
    package enum Version: Sendable {
        case one
        case two
    }

    package let version: Version
    /// The highest group that this process sees, as a path.
    package let top: String

    /// Returns `nil` if no such groups are mounted.
    ///
    /// - Parameters:
    ///   - memberships: the content of `/proc/self/cgroup`.
    ///   - mounts: the content of `/proc/self/mountinfo`.
    package init?(memberships: String, mounts: String) {
        // A line of version 1 is `4:cpu,cpuacct:/path`. The only line of version 2 names no controllers: `0::/path`.
        var paths: [Substring: Substring] = [:]
        for line in memberships.split(separator: "\n") {
            let fields = line.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
            guard fields.count == 3 else { continue }
            for controller in fields[1].split(separator: ",", omittingEmptySubsequences: false) {
                paths[controller] = fields[2]
            }
        }
        guard let path = paths["cpu"] ?? paths[""] else { return nil }
        let version: Version = paths["cpu"] == nil ? .two : .one
        let group = path == "/" ? "" : path
        let mount = mounts.split(separator: "\n").compactMap { Mount($0) }.first { mount in
            mount.version == version && (group == mount.root || group.hasPrefix("\(mount.root)/"))
        }
        guard let mount else { return nil }
        self.version = version
        top = String(mount.place)
    }

    /// A line of `/proc/self/mountinfo` with groups that limit CPU time.
    private struct Mount {
        let version: Version
        /// The group that is mounted. In a container it may be one far below the top. Empty for the top itself.
        let root: Substring
        let place: Substring

        /// The fourth and fifth field are the root and the mount point. Type, source and options follow after a dash.
        init?(_ line: Substring) {
            let fields = line.split(separator: " ")
            guard let dash = fields.firstIndex(of: "-"), dash > 5, dash + 1 < fields.count else { return nil }
            let options = fields[fields.count - 1].split(separator: ",")
            switch fields[dash + 1] {
            case "cgroup2": version = .two
            case "cgroup" where options.contains("cpu"): version = .one
            default: return nil
            }
            root = fields[3] == "/" ? "" : fields[3]
            place = fields[4]
        }
    }

    /// What the files of a group must say, in the order in which they are written.
    package func limits(_ quota: CPUQuota) -> [(file: String, text: String)] {
        switch version {
        case .one:
            [("cpu.cfs_period_us", "\(CPUQuota.period)"), ("cpu.cfs_quota_us", "\(quota.microseconds)")]
        case .two: [("cpu.max", "\(quota.microseconds) \(CPUQuota.period)")]
        }
    }

    // MARK: - This machine

    /// `nil` if this machine has no such groups.
    package static var ofThisMachine: CPUCgroups? {
        let read = { (name: String) in FileStore.read("/proc/self/\(name)") ?? "" }
        return CPUCgroups(memberships: read("cgroup"), mounts: read("mountinfo"))
    }

    /// The groups of this machine, ready for limits. If this process cannot use them, the error says why.
    static func usable() throws(LaunchError) -> CPUCgroups {
        guard geteuid() == 0 else {
            throw .usage("only root can limit the CPU of a node: run the command as root, or leave --cpus out")
        }
        guard let groups = ofThisMachine else {
            throw .usage(
                "no cgroup with the cpu controller is mounted: type 'mount -t cgroup2 none /sys/fs/cgroup' as root, "
                    + "or leave --cpus out")
        }
        do throws(LaunchError) {
            guard access(groups.top, W_OK) == 0 else {
                throw LaunchError.file(path: groups.top, action: "change", code: errno)
            }
            try groups.allowLimits(below: groups.top)
        } catch {
            throw .usage(
                "the CPU of a node cannot be limited here: \(error). Most containers forbid it: run the cluster "
                    + "outside of a container, or leave --cpus out")
        }
        return groups
    }

    func folder(of supervisor: Int32) -> String { "\(top)/suanpan-\(supervisor)" }

    /// The path of a node's group.
    func group(of node: NodeID, supervisor: Int32) -> String { "\(folder(of: supervisor))/node-\(node)" }

    /// Makes the group of a node.
    func limit(_ node: NodeID, of supervisor: Int32, to quota: CPUQuota) throws(LaunchError) {
        let group = group(of: node, supervisor: supervisor)
        try FileStore.makeDirectory(folder(of: supervisor))
        try allowLimits(below: folder(of: supervisor))
        try FileStore.makeDirectory(group)
        for (file, text) in limits(quota) { try write(text, to: "\(group)/\(file)") }
    }

    /// In version 2, a group can have a limit only if the group above allows it.
    private func allowLimits(below group: String) throws(LaunchError) {
        if version == .two { try write("+cpu", to: "\(group)/cgroup.subtree_control") }
    }

    /// Moves a process with all its threads into a group. Does nothing if the process has ended.
    func move(_ pid: Int32, to group: String) throws(LaunchError) {
        try write("\(pid)", to: "\(group)/cgroup.procs", ignoring: ESRCH)
    }

    /// The kernel takes a setting only if it arrives in one write.
    private func write(_ text: String, to path: String, ignoring harmless: Int32 = 0) throws(LaunchError) {
        let file = open(path, O_WRONLY | O_CLOEXEC)
        guard file >= 0 else { throw .file(path: path, action: "open", code: errno) }
        defer { close(file) }
        guard Glibc.write(file, text, text.utf8.count) < 0, errno != harmless else { return }
        throw .file(path: path, action: "write", code: errno)
    }
}
