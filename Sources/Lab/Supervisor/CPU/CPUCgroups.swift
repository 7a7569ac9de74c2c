import Glibc
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanFiles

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

    /// Returns `nil` if no such groups are mounted in this folder.
    package init?(root: String = "/sys/fs/cgroup") {
        // If a machine has both versions, the first one has the controllers.
        if FileStore.exists("\(root)/cpu/cpu.cfs_quota_us") {
            version = .one
            top = "\(root)/cpu"
        } else if FileStore.exists("\(root)/cgroup.controllers") {
            version = .two
            top = root
        } else {
            return nil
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

    /// The groups of this machine, ready for limits. If this process cannot use them, the error says why.
    static func usable() throws(Failure) -> CPUCgroups {
        guard geteuid() == 0 else {
            throw .usage("only root can limit the CPU of a node: run the command as root, or leave --cpus out")
        }
        guard let groups = CPUCgroups() else {
            throw .usage(
                "no cgroup with the cpu controller is mounted: type 'mount -t cgroup2 none /sys/fs/cgroup' as root, "
                    + "or leave --cpus out")
        }
        do throws(Failure) {
            guard access(groups.top, W_OK) == 0 else {
                throw Failure.file(path: groups.top, action: "change", code: errno)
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
    func limit(_ node: NodeID, of supervisor: Int32, to quota: CPUQuota) throws(Failure) {
        let group = group(of: node, supervisor: supervisor)
        try FileStore.makeDirectory(folder(of: supervisor))
        try allowLimits(below: folder(of: supervisor))
        try FileStore.makeDirectory(group)
        for (file, text) in limits(quota) { try write(text, to: "\(group)/\(file)") }
    }

    /// In version 2, a group can have a limit only if the group above allows it.
    private func allowLimits(below group: String) throws(Failure) {
        if version == .two { try write("+cpu", to: "\(group)/cgroup.subtree_control") }
    }

    /// Moves a process with all its threads into a group. Does nothing if the process has ended.
    func move(_ pid: Int32, to group: String) throws(Failure) {
        try write("\(pid)", to: "\(group)/cgroup.procs", ignoring: ESRCH)
    }

    /// The kernel takes a setting only if it arrives in one write.
    private func write(_ text: String, to path: String, ignoring harmless: Int32 = 0) throws(Failure) {
        let file = open(path, O_WRONLY | O_CLOEXEC)
        guard file >= 0 else { throw .file(path: path, action: "open", code: errno) }
        defer { close(file) }
        guard Glibc.write(file, text, text.utf8.count) < 0, errno != harmless else { return }
        throw .file(path: path, action: "write", code: errno)
    }
}
