import Glibc
import SuanpanWorkspace

/// The scheduling priority of a node that shares its machine with a load generator.
///
/// Linux gives each busy process the same share of the cores. One generator needs as much CPU time as two or three
/// nodes, so beside six of them it starves first. Its payments then time out unread, and the cluster gets the blame.
enum CPUPriority {
    /// With a nice value that is higher by this much, three nodes together weigh as much as the generator.
    static let yieldingNice: Int32 = 5

    /// Lowers the priority of a process that leads its own session. A process that has ended is no error.
    static func lower(_ pid: Int32) async {
        let ownNice: Int32 = getpriority(Int32(PRIO_PROCESS.rawValue), 0)
        setpriority(Int32(PRIO_PGRP.rawValue), id_t(pid), ownNice + yieldingNice)
        // With autogroups, the nice value of a thread counts only within its session (sched(7)).
        let file: Int32 = open("/proc/\(pid)/autogroup", O_WRONLY | O_CLOEXEC)
        guard file >= 0 else { return }
        defer { close(file) }
        let value: String = "\(yieldingNice)"
        // Without privileges, the kernel takes one such write in 100 ms, from the whole machine.
        _ = try? await waitUntil(for: .seconds(10)) { write(file, value, value.utf8.count) >= 0 || errno != EAGAIN }
    }
}
