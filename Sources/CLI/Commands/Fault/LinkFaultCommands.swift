import ArgumentParser
import SuanpanCommandSupport
import SuanpanFaults

/// The links that `partition` and `slow` affect.
struct LinkOptions: ParsableArguments {
    @OptionGroup var options: TargetOptions
    @Option(help: "Only the links to these nodes (default: to all others).", completion: .targets)
    var to: String?
    @Flag(help: "With --to: only what goes to these nodes. What they send still arrives.") var oneWay = false
    @Flag(help: "The links to all clients, instead of those to the other nodes.") var clients = false

    func links() throws -> Fault.Links {
        if clients {
            guard to == nil, !oneWay else { throw Failure.usage("--clients goes without --to and --one-way") }
            return .clients(try options.read())
        }
        if to == nil, oneWay { throw Failure.usage("--one-way needs --to: name the nodes that receive nothing") }
        if options.target == "ring" {
            guard to == nil else { throw Failure.usage("'ring' means all nodes: leave --to out") }
            return .ring
        }
        let nodes = try options.read()
        guard let to else { return .around(nodes) }
        return .between(nodes, try Target.read(to), isOneWay: oneWay)
    }
}

struct FaultPartition: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "partition", abstract: "Partition the network, with the connections open.",
        discussion: """
            With the target 'ring', each node reaches only its two neighbours by id. Traffic is held back until the \
            partition ends, but nodes close a connection that is silent for a second.

            Example:
              suanpan fault partition 1 --to 2 --for 2s
            """)
    @OptionGroup var links: LinkOptions
    @Flag(help: "Reset the connections instead, after every reconnect.") var reset = false
    @OptionGroup var duration: FaultOptions

    func run() async throws {
        let meant = try links.links()
        try await duration.inject(reset ? .reset(meant) : .partition(meant), in: links.options.workspace)
    }
}

struct FaultSlow: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "slow", abstract: "Add latency to links, or limit their bandwidth.",
        discussion: """
            A connection closes if more than 64 MiB are queued on it, or if it is silent for a second. With \
            --clients, all clients of a node share the bandwidth for its replies. Operators are not slowed.

            Example:
              suanpan fault slow 1 --to 2 --delay 30ms --for 2s
            """)
    @OptionGroup var links: LinkOptions
    @Option(in: DurationOption.delays, help: "The added one-way latency, as in 30ms.") var delay: DurationOption?
    @Option(help: "The bandwidth per second, as in 500KB or 1MB.", transform: Self.bytes) var bandwidth: UInt64?
    @OptionGroup var duration: FaultOptions

    func run() async throws {
        guard delay != nil || bandwidth != nil else {
            throw Failure.usage("no latency and no bandwidth: give --delay 30ms or --bandwidth 1MB")
        }
        let pace = Fault.Pace(delayMilliseconds: delay?.wholeMilliseconds ?? 0, bytesPerSecond: bandwidth)
        try await duration.inject(.slow(links.links(), pace), in: links.options.workspace)
    }

    private static func bytes(_ text: String) throws -> UInt64 {
        let units: [(String, Double)] = [("GB", 1e9), ("MB", 1e6), ("KB", 1e3), ("B", 1)]
        let (unit, factor) = units.first { text.uppercased().hasSuffix($0.0) } ?? ("", 1)
        guard let number = Double(text.dropLast(unit.count)), number * factor >= 1_000, number * factor <= 1e12 else {
            throw ValidationError("give bytes a second, 1KB or more, as in 500KB or 1MB")
        }
        return UInt64(number * factor)
    }
}
