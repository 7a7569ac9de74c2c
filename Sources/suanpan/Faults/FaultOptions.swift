import ArgumentParser
import CommandSupport
import Faults
import LocalCluster
import Workload

/// How long a fault lasts. The commands that cause faults share it.
struct FaultOptions: ParsableArguments {
    @Option(
        name: .customLong("for"),
        help: "End the fault after this time, for example 10s, or at Ctrl-C. Default: it lasts until 'cluster heal'.")
    var time: String?

    /// Causes the fault. Waits for its end if the user has said when that is.
    func cause(_ fault: Fault, in directory: Workspace) throws {
        let seconds = try time.map { try FaultTime.seconds($0, "--for") }
        let launcher = Launcher.interruptible(directory)
        let topology = try directory.topology()
        let planned = try ActiveFault(fault, state: try directory.state(), topology: topology)
        if let warning = try directory.status(topology).warning(of: planned) { Terminal.note(warning) }
        let begun = try launcher.begin(fault)
        guard let time, let timeout = seconds else {
            return Terminal.out(
                "fault \(begun.number) lasts: \(begun.text). 'suanpan cluster heal \(begun.number)\(directory.flag)' "
                    + "ends it")
        }
        Terminal.note("fault \(begun.number) lasts \(time), or until Ctrl-C: \(begun.text)")
        let end = Deadline.now() + UInt64(timeout * 1e9)
        while Interrupts.count == 0, Deadline.now() < end { Deadline.pause(milliseconds: 20) }
        try launcher.end(begun)
        Terminal.out("ended: \(begun.text)")
        if Interrupts.count > 0 { throw ExitCode(ExitStatus.interrupted) }
    }
}

/// Times as the user gives them.
enum FaultTime {
    static func seconds(_ text: String, _ flag: String) throws(FlagError) -> Double {
        guard let seconds = LoadPlan.seconds(text) else {
            throw FlagError("\(flag) '\(text)': give a time, as in 500ms, 30s or 5m")
        }
        return seconds
    }

    /// - Parameter limit: the longest time that makes sense, in seconds.
    static func milliseconds(_ text: String, _ flag: String, limit: UInt32) throws(FlagError) -> UInt32 {
        let milliseconds = try (seconds(text, flag) * 1_000).rounded()
        guard milliseconds >= 1, milliseconds <= Double(limit) * 1_000 else {
            throw FlagError("\(flag) '\(text)': give 1ms to \(limit)s")
        }
        return UInt32(milliseconds)
    }
}
