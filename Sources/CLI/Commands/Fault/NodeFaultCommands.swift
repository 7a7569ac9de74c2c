import ArgumentParser
import SuanpanCommandSupport
import SuanpanFaults

struct FaultKill: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "kill", abstract: "Crash nodes (SIGKILL).",
        discussion: """
            'cluster restart' ends this fault too. The target 'banks' fails all simulated banks, and 'bank:17' one: \
            their authorisation requests time out. With 'central-bank', no window is settled. 'gateway:1' \
            crashes a gateway.

            Example:
              suanpan fault kill leader:1 --for 2s
            """)
    @OptionGroup var options: TargetOptions
    @OptionGroup var duration: FaultOptions

    func run() async throws {
        try await duration.inject(Fault(.kill, service: options.target) ?? .kill(options.read()), in: options.workspace)
    }
}

struct FaultPause: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "pause", abstract: "Pause nodes (SIGSTOP), with their connections open.",
        discussion: """
            The target 'gateway:1' pauses a gateway. 'fault heal' lets the processes continue.

            Example:
              suanpan fault pause 3 --for 2s
            """)
    @OptionGroup var options: TargetOptions
    @OptionGroup var duration: FaultOptions

    func run() async throws {
        let fault = try Fault(.pause, service: options.target) ?? .pause(options.read())
        try await duration.inject(fault, in: options.workspace)
    }
}

struct FaultPowerOff: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "power-off", abstract: "Simulate a power loss of nodes.",
        discussion: """
            No connection is closed, so the others detect it later than a crash. The nodes restart when the fault ends.

            Example:
              suanpan fault power-off 3 --for 2s
            """)
    @OptionGroup var options: TargetOptions
    @OptionGroup var duration: FaultOptions

    func run() async throws { try await duration.inject(.powerOff(options.read()), in: options.workspace) }
}

struct FaultDisk: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "disk", abstract: "Make disks stall, slow down, fill up or fail.",
        discussion: """
            A node exits when a write or a sync fails. It restarts when the fault ends, or with 'cluster restart'.

            Example:
              suanpan fault disk 3 --slow 20ms --for 2s
            """)
    @OptionGroup var options: TargetOptions
    @Flag(help: "No write and no sync completes.") var stall = false
    @Option(in: DurationOption.delays, help: "The added latency of each sync, as in 20ms.") var slow: DurationOption?
    @Flag(help: "No space is left.") var full = false
    @Option(in: 1...1_000_000, help: "The write with this number fails. 1 is the next one.") var failWrite: Int?
    @Option(in: 1...1_000_000, help: "The sync with this number fails. 1 is the next one.") var failSync: Int?
    @OptionGroup var duration: FaultOptions

    func run() async throws {
        var faults: [Fault.DiskFault] = []
        if stall { faults.append(.stall) }
        if let slow { faults.append(.slow(milliseconds: slow.wholeMilliseconds)) }
        if full { faults.append(.full) }
        if let failWrite { faults.append(.failWrite(failWrite)) }
        if let failSync { faults.append(.failSync(failSync)) }
        guard faults.count == 1 else {
            throw Failure.usage("give one of --stall, --slow 20ms, --full, --fail-write 1 and --fail-sync 1")
        }
        try await duration.inject(.disk(options.read(), faults[0]), in: options.workspace)
    }
}

struct FaultClock: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "clock", abstract: "Skew the wall clocks of nodes.",
        discussion: """
            The clock of this machine stays as it is.

            Example:
              suanpan fault clock 3 --ahead 3s --for 2s
            """)
    @OptionGroup var options: TargetOptions
    @Option(in: DurationOption.skews, help: "How far the clocks are ahead, as in 3s.") var ahead: DurationOption?
    @Option(in: DurationOption.skews, help: "How far the clocks are behind, as in 3s.") var behind: DurationOption?
    @OptionGroup var duration: FaultOptions

    func run() async throws {
        guard let time = ahead ?? behind, ahead == nil || behind == nil else {
            throw Failure.usage("no clock skew, or two: give --ahead 3s or --behind 3s")
        }
        let skew = Int64(time.wholeMilliseconds) * (ahead == nil ? -1 : 1)
        try await duration.inject(.clock(options.read(), milliseconds: skew), in: options.workspace)
    }
}
