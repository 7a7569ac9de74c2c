import ArgumentParser
import CommandSupport
import Faults
import LocalCluster

/// The links that `cut` and `slow` break.
struct LinkOptions: ParsableArguments {
    @OptionGroup var options: TargetOptions
    @Option(help: "Only the links to these nodes. Default: the links to all others.", completion: .targets)
    var to: String?
    @Flag(help: "With --to: only what goes to these nodes. What they send still arrives.") var oneWay = false

    func links() throws -> Fault.Links {
        if to == nil, oneWay { throw FlagError("--one-way needs --to: name the nodes that hear nothing any more") }
        if options.target == "ring" {
            guard to == nil else { throw FlagError("'ring' means all nodes: leave --to out") }
            return .ring
        }
        let nodes = Target.list(try options.nodes())
        guard let to else { return .around(nodes) }
        return .between(nodes, .list(try options.nodes(of: to)), isOneWay: oneWay)
    }
}

struct ClusterPartition: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "partition", abstract: "Cut links: nothing passes, and the connections stay open.",
        discussion: """
            'cut 3' separates node 3 from all other nodes, 'cut 3 --to 1' only from node 1. With 'cut ring', each node \
            reaches only its two neighbours in the order of their numbers.

            What is sent waits, and arrives when the cut ends. But after a second of silence, nodes end the connection.
            """)
    @OptionGroup var links: LinkOptions
    @Flag(help: "Cut off the clients instead of the other nodes.") var clients = false
    @Flag(help: "Break the connections instead, again each time they come back.") var reset = false
    @OptionGroup var duration: FaultOptions

    func run() throws { try duration.cause(try fault(), in: links.options.location.directory) }

    private func fault() throws -> Fault {
        guard clients else {
            let meant = try links.links()
            return reset ? .reset(meant) : .partition(meant)
        }
        guard links.to == nil, !links.oneWay, !reset else {
            throw FlagError("--clients goes without --to, --one-way and --reset")
        }
        return .partition(.clients(.list(try links.options.nodes())))
    }
}

struct ClusterSlow: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "slow", abstract: "Slow links down: everything passes late, or only so many bytes a second.",
        discussion: """
            Nodes and links are named as for 'cut'. A link breaks if more than 64 MiB wait on it, or if a node hears \
            nothing for a second.
            """)
    @OptionGroup var links: LinkOptions
    @Option(help: "How much later everything arrives, one way, for example 30ms.") var delay: String?
    @Option(help: "How much passes in a second, for example 500KB or 1MB.") var rate: String?
    @OptionGroup var duration: FaultOptions

    func run() throws {
        guard delay != nil || rate != nil else { throw FlagError("say how slow: --delay 30ms, or --rate 1MB") }
        let pace = Fault.Pace(
            delayMilliseconds: try delay.map { try FaultTime.milliseconds($0, "--delay", limit: 60) } ?? 0,
            bytesPerSecond: try rate.map(Self.bytes))
        try duration.cause(.slow(try links.links(), pace), in: links.options.location.directory)
    }

    private static func bytes(_ text: String) throws(FlagError) -> UInt64 {
        let units: [(String, Double)] = [("GB", 1e9), ("MB", 1e6), ("KB", 1e3), ("B", 1)]
        let (unit, factor) = units.first { text.uppercased().hasSuffix($0.0) } ?? ("", 1)
        guard let number = Double(text.dropLast(unit.count)), number * factor >= 1_000, number * factor <= 1e12 else {
            throw FlagError("--rate '\(text)': give bytes a second, 1KB or more, as in 500KB or 1MB")
        }
        return UInt64(number * factor)
    }
}
