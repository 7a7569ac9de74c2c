import Foundation
import SuanpanClearingModel
import Testing

/// A cluster of real processes in a directory of its own.
///
/// ```
/// let cluster = try LocalCluster.up(nodes: 3, shards: 4)
/// defer { cluster.end() }
/// try cluster.kill(.leader(of: 1))
/// ```
/// Whatever becomes of the test, nothing stays behind: a shell holds the other end of a socket (the *leash*), and
/// when that closes, be it by `end` or with the test's own process, it ends the nodes and removes the directory.
final class LocalCluster {
    enum Target: CustomStringConvertible {
        case node(Int)
        case leader(of: Int)
        case all

        var description: String {
            switch self {
            case .node(let number): "\(number)"
            case .leader(let shard): "leader:\(shard)"
            case .all: "all"
            }
        }
    }

    let root: String
    /// `--dir`, as the commands see it.
    var directory: String { root + "/cluster" }
    /// The same place as the test sees it: commands may run in a mount namespace of their own.
    private(set) var path: String
    /// What stands in front of every command.
    private var prefix: [String] = []
    private var leash: Child!
    private var leashInput: Int32 = -1
    private var children: [Child] = []
    private var hasEnded = false

    /// The binary under test.
    static func binary() throws -> String {
        guard let binary = ProcessInfo.processInfo.environment["SUANPAN_BINARY"], !binary.isEmpty else {
            throw Failure("set SUANPAN_BINARY to the suanpan binary under test, as 'make check T=Cluster' does")
        }
        guard access(binary, X_OK) == 0 else { throw Failure("SUANPAN_BINARY: there is no program at \(binary)") }
        return binary
    }

    /// Tests build payment ids from today's date, so the business day must not change under them. The first use of this
    /// value in a process waits for midnight, if that is closer than the four minutes that a file of tests may take.
    private static let waitForNearMidnight: Void = {
        let midnight = Payment(sequence: 1).id.day.next.start(offsetMinutes: 480)
        let date = Date(timeIntervalSince1970: Double(midnight.milliseconds) / 1_000)
        if date.timeIntervalSinceNow < 240 { Thread.sleep(until: date) }
    }()

    /// The previous business day stays open until 02:00. In those hours, this moves the clock of the only node past
    /// that time, so that each further jump of 24 hours closes the day before it.
    func closeYesterday() throws {
        let midnight = Payment(sequence: 1).id.day.start(offsetMinutes: 480)
        guard Date().timeIntervalSince1970 < Double(midnight.milliseconds) / 1_000 + 2 * 3_600 else { return }
        try moveClock(by: "2h", confirming: Payment(sequence: 1).id.day.compactText)
    }

    /// Moves the clock of the only node ahead, and lets the cluster follow it to this day.
    func moveClock(by span: String, confirming day: String) throws {
        try mustRun(["fault", "clock", "1", "--ahead", span])
        try restart(.node(1))
        try mustRun(["window", "calendar", "confirm", "--day", day])
    }

    /// A directory without a cluster.
    ///
    /// - Parameter diskMegabytes: puts the cluster on a file system of its own of this size, in memory and seen by its
    ///   commands only.
    /// - Parameter ownNetwork: the nodes have a loopback of their own, on which `cut` works.
    init(diskMegabytes: Int? = nil, ownNetwork: Bool = false) throws {
        Self.waitForNearMidnight
        let binary = try Self.binary()
        root = "\(NSTemporaryDirectory())suanpan-\(UUID().uuidString)"
        path = root + "/cluster"
        let files = root + "/output"
        try FileManager.default.createDirectory(atPath: files, withIntermediateDirectories: true)
        var ends: [Int32] = [-1, -1]
        // No other child may hold the test's end, or the leash would not feel it go. Unlike `pipe`, this call sets the
        // flag at once, before another test can start a child.
        guard socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0, &ends) == 0 else {
            throw Failure("no socket pair: \(String(cString: strerror(errno)))")
        }
        defer { close(ends[0]) }
        leashInput = ends[1]
        let hold = """
            trap '' INT TERM HUP
            echo held
            cat >/dev/null
            "$0" fault kill all --dir "$1/cluster" >/dev/null 2>&1
            "$0" cluster down --dir "$1/cluster" >/dev/null 2>&1
            if [ -n "$2" ]; then umount -l "$1/cluster"; fi
            rm -rf "$1"
            """
        var command = ["sh", "-c", hold, binary, root]
        let isRoot = geteuid() == 0
        if diskMegabytes != nil || ownNetwork {
            var setUp = ""
            if let diskMegabytes {
                setUp =
                    "mkdir -p \"$1/cluster\" && mount -t tmpfs -o size=\(diskMegabytes)m none \"$1/cluster\" || exit 1\n"
            }
            // Rules that come before the one for local addresses can take packets away.
            if ownNetwork {
                setUp += "ip link set lo up && ip rule add pref 100 lookup local && ip rule del pref 0 || exit 1\n"
            }
            command =
                ["unshare", "--mount"] + (ownNetwork ? ["--net"] : []) + (isRoot ? [] : ["--map-root-user"])
                + ["sh", "-c", setUp + hold, binary, root, diskMegabytes == nil ? "" : "disk"]
        }
        leash = try Child(command, files: files, input: ends[0])
        try eventually("the leash of the cluster") { [leash] in
            guard leash!.isRunning else { throw Failure("\(try leash!.wait())") }
            return leash!.out.contains("held")
        }
        guard command[0] == "unshare" else { return }
        if diskMegabytes != nil { path = "/proc/\(leash.pid)/root\(directory)" }
        prefix =
            ["nsenter", "--target", "\(leash.pid)", "--mount"] + (ownNetwork ? ["--net"] : [])
            + (isRoot ? [] : ["--user", "--preserve-credentials"]) + ["--"]
    }

    /// Takes away every packet between two nodes, or lets them through again; needs a network of its own.
    func cut(_ a: Int, _ b: Int, _ isPartitioned: Bool = true) throws {
        let addresses = try [a, b].map { try node($0).listener.address }
        for (from, to) in [(addresses[0], addresses[1]), (addresses[1], addresses[0])] {
            let rule = ["ip", "rule", isPartitioned ? "add" : "del", "pref", "10", "from", from, "to", to, "blackhole"]
            let outcome = try launch(rule).wait()
            guard outcome.code == 0 else { throw Failure("\(outcome)") }
        }
    }

    /// A running cluster, every shard with a leader and every participant known. Like a deployed one, it takes no
    /// faults of links, disks and clocks, unless a flag allows them.
    ///
    /// - Parameter banksAuthorise: whether it has simulated banks, and larger payments need their authorisation.
    /// - Parameter gateways: how many it has. With any, it also has the participants 3001 to 3006.
    static func up(
        nodes: Int = 3, shards: Int = 4, diskMegabytes: Int? = nil, ownNetwork: Bool = false,
        banksAuthorise: Bool = false, gateways: Int = 0,
        _ flags: String...
    ) throws -> LocalCluster {
        let numbers =
            ["--nodes", "\(nodes)", "--shards", "\(shards)", "--participants", "30", "--gateways", "\(gateways)"]
            + (banksAuthorise ? [] : ["--no-authorisation"])
            + (flags.contains("--allow-faults") ? [] : ["--no-allow-faults"])
        var attempts = 3
        while true {
            let cluster = try LocalCluster(diskMegabytes: diskMegabytes, ownNetwork: ownNetwork)
            do {
                var flags = numbers + flags
                if gateways > 0, let postgres {
                    try cluster.mustRun(["cluster", "create"] + flags)
                    try cluster.usePostgres(postgres)
                    flags = []
                }
                let outcome = try cluster.run(["cluster", "up", "--detach"] + flags)
                if outcome.code == 0 { return cluster }
                attempts -= 1
                // Another cluster that starts at this moment may have taken the ports that were free.
                guard outcome.error.contains("cannot listen on"), attempts > 0 else { throw Failure("\(outcome)") }
                cluster.end()
            } catch {
                cluster.end()
                throw error
            }
        }
    }

    deinit { end() }

    /// Ends every process by its id and removes the directory; that one is left is the test's failure.
    func end() {
        guard !hasEnded else { return }
        hasEnded = true
        for child in children { child.end() }
        close(leashInput)
        _ = try? leash.wait(seconds: 30)
        for pid in processes { Issue.record("process \(pid) of \(root) was left behind") }
    }

    // MARK: - Commands

    /// Runs a command of the program on this cluster to its end.
    func run(_ arguments: [String]) throws -> Outcome { try start(arguments).wait() }
    func run(_ arguments: String...) throws -> Outcome { try run(arguments) }

    /// Starts a command of the program on this cluster.
    func start(_ arguments: [String]) throws -> Child {
        try launch([Self.binary()] + arguments + ["--dir", directory])
    }
    func start(_ arguments: String...) throws -> Child { try start(arguments) }

    /// Starts any command beside this cluster.
    func launch(_ command: [String]) throws -> Child {
        let child = try Child(prefix + command, files: root + "/output")
        children.append(child)
        return child
    }

    /// A command that is expected to succeed.
    @discardableResult
    func mustRun(_ arguments: [String]) throws -> Outcome {
        let outcome = try run(arguments)
        guard outcome.code == 0 else { throw Failure("\(outcome)") }
        return outcome
    }

    func kill(_ target: Target) throws {
        try eventually("the kill of \(target)") {
            let outcome = try run("fault", "kill", "\(target)")
            guard outcome.code == 0 || outcome.failure == .noSuchTarget else { throw Failure("\(outcome)") }
            return outcome.code == 0
        }
    }

    func pause(_ target: Target) throws { try mustRun(["fault", "pause", "\(target)"]) }
    func heal() throws { try mustRun(["fault", "heal"]) }
    func restart(_ target: Target) throws { try mustRun(["cluster", "restart", "\(target)"]) }
    func down() throws { try mustRun(["cluster", "down"]) }

    /// Starts a whole cluster again after it went down.
    func upAgain() throws { try mustRun(["cluster", "up", "--detach"]) }

    /// Runs this `cluster up` in the foreground, and waits until the cluster is ready.
    func upInForeground(_ arguments: [String]) throws -> Child {
        let up = try start(arguments)
        try up.awaitWhileRunning("the cluster") { up.error.contains("running in the foreground") }
        return up
    }

    /// Holds a lock of the workspace meanwhile. A command that needs the lock waits at that step.
    func holding<Result>(_ lock: String, _ body: () throws -> Result) throws -> Result {
        let descriptor = open("\(path)/\(lock)", O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw Failure("cannot open \(lock): \(String(cString: strerror(errno)))") }
        defer {
            // A child that another test starts at this moment still has a copy of the descriptor.
            flock(descriptor, LOCK_UN)
            close(descriptor)
        }
        try eventually("the lock \(lock)") { flock(descriptor, LOCK_EX | LOCK_NB) == 0 }
        return try body()
    }

    // MARK: - Processes

    /// The ids of all processes that have this directory on their command line, the leash left out.
    var processes: [pid_t] {
        let numbers = (try? FileManager.default.contentsOfDirectory(atPath: "/proc"))?.compactMap { pid_t($0) } ?? []
        return numbers.filter { pid in
            guard pid != leash.pid, let line = FileManager.default.contents(atPath: "/proc/\(pid)/cmdline") else {
                return false
            }
            return String(decoding: line, as: UTF8.self).contains(root)
        }
    }

    /// A node's log.
    func log(of node: Int) -> String { text("node-\(node)/node.log") }

    /// A file of the workspace; empty where there is none.
    func text(_ name: String) -> String {
        String(decoding: FileManager.default.contents(atPath: "\(path)/\(name)") ?? Data(), as: UTF8.self)
    }

    /// Writes a file beside the workspace and returns its path.
    func file(_ name: String, _ text: String) throws -> String {
        let path = "\(root)/\(name)"
        try text.write(toFile: path, atomically: true, encoding: .utf8)
        return path
    }
}
