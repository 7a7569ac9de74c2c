import ArgumentParser
import CommandSupport
import Faults
import LocalCluster

/// How long a fault lasts. The commands that inject faults share it.
struct FaultOptions: ParsableArguments {
    @Option(
        name: .customLong("for"),
        help: "End the fault after this duration, as in 10s, or at Ctrl-C (default: wait for 'cluster heal').")
    var duration: DurationOption?

    func inject(_ fault: Fault, in workspace: Workspace) throws { try fault.inject(for: duration, in: workspace) }
}

extension Fault {
    /// Injects the fault. With a duration, waits for it, and then ends the fault.
    func inject(for duration: DurationOption?, in workspace: Workspace) throws {
        let launcher = Launcher.interruptible(workspace)
        let topology = try workspace.topology()
        let planned = try ActiveFault(self, state: try workspace.state(), topology: topology)
        if let warning = try workspace.status(topology).warning(of: planned) { Terminal.note(warning) }
        let begun = try launcher.begin(self)
        guard let duration else {
            return Terminal.out(
                "fault \(begun.number) is active: \(begun.text). 'suanpan cluster heal "
                    + "\(begun.number)\(workspace.flag)' ends it")
        }
        Terminal.note("fault \(begun.number) lasts \(duration), or until Ctrl-C: \(begun.text)")
        duration.wait()
        try launcher.end(begun)
        Terminal.out("ended: \(begun.text)")
        if Interrupts.count > 0 { throw ExitCode(ExitStatus.interrupted) }
    }
}

extension DurationOption {
    /// Waits for this duration, or until Ctrl-C.
    func wait() { Deadline.pause(milliseconds: Int(seconds * 1_000)) { Interrupts.count > 0 } }

    /// - Parameter limit: the longest valid duration, in seconds.
    func milliseconds(_ flag: String, limit: UInt32) throws(FlagError) -> UInt32 {
        let milliseconds = (seconds * 1_000).rounded()
        guard milliseconds >= 1, milliseconds <= Double(limit) * 1_000 else {
            throw FlagError("\(flag) '\(self)': give 1ms to \(limit)s")
        }
        return UInt32(milliseconds)
    }
}
