import ArgumentParser
import CommandSupport
import Faults
import LocalCluster

struct ClusterPowerOff: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "power-off", abstract: "Silence nodes at once, as if their machines had no power.",
        discussion: """
            The others notice it later than a killed process, because no connection is closed. When the fault ends, \
            the nodes start again.
            """)
    @OptionGroup var options: TargetOptions
    @OptionGroup var duration: FaultOptions

    func run() throws {
        try duration.cause(.powerOff(.list(try options.nodes())), in: options.location.directory)
    }
}

struct ClusterDisk: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "disk", abstract: "Let disks stall, slow down, fill up or fail.",
        discussion: """
            A node ends when a write or a sync fails. It starts again when the fault ends, or with 'cluster restart'.
            """)
    @OptionGroup var options: TargetOptions
    @Flag(help: "No write and no sync ends.") var stall = false
    @Option(help: "Every sync takes this much longer, for example 20ms.") var slow: String?
    @Flag(help: "No space is left.") var full = false
    @Option(help: "The write with this number fails. 1 is the next one.") var failWrite: Int?
    @Option(help: "The sync with this number fails. 1 is the next one.") var failSync: Int?
    @OptionGroup var duration: FaultOptions

    func run() throws {
        var troubles: [Fault.DiskFault] = []
        if stall { troubles.append(.stall) }
        if let slow { troubles.append(.slow(milliseconds: try FaultTime.milliseconds(slow, "--slow", limit: 60))) }
        if full { troubles.append(.full) }
        if let failWrite { troubles.append(.failWrite(try Self.number(failWrite, "--fail-write"))) }
        if let failSync { troubles.append(.failSync(try Self.number(failSync, "--fail-sync"))) }
        guard troubles.count == 1 else {
            throw FlagError("give one of --stall, --slow 20ms, --full, --fail-write 1 and --fail-sync 1")
        }
        try duration.cause(.disk(.list(try options.nodes()), troubles[0]), in: options.location.directory)
    }

    private static func number(_ number: Int, _ flag: String) throws(FlagError) -> Int {
        guard number > 0 else { throw FlagError("\(flag) \(number): 1 is the next one") }
        return number
    }
}

struct ClusterClock: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "clock", abstract: "Give nodes a wrong time.",
        discussion: "The clock of this machine stays as it is.")
    @OptionGroup var options: TargetOptions
    @Option(help: "By how much the clocks are ahead, for example 3s.") var ahead: String?
    @Option(help: "By how much they are behind.") var behind: String?
    @OptionGroup var duration: FaultOptions

    func run() throws {
        let error: Int64
        switch (ahead, behind) {
        case (let time?, nil): error = Int64(try FaultTime.milliseconds(time, "--ahead", limit: 30 * 86_400))
        case (nil, let time?): error = -Int64(try FaultTime.milliseconds(time, "--behind", limit: 30 * 86_400))
        default: throw FlagError("say how wrong the clocks are: --ahead 3s, or --behind 3s")
        }
        try duration.cause(.clock(.list(try options.nodes()), milliseconds: error), in: options.location.directory)
    }
}
