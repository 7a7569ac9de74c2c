import CommandSupport
import Experiments
import Glibc
import LocalCluster

/// The banks of a case. They run in processes of their own, so that their CPU time stands beside that of the others.
extension BenchRun {
    /// Starts the banks, and waits until they are subscribed to all authorisation requests. Call it on the main thread.
    func startBanks() throws {
        // An earlier run may have left its log here.
        unlink(cluster.bankLog)
        let largest = "\(cluster.population.banks[0].participant)"
        switch one.banks {
        case .absent: return
        case .responding: helpers = [try HelperProcess("banks", bank("--participants", "all"), cluster)]
        case .dying:
            helpers = [try HelperProcess("banks", bank("--except", largest), cluster)]
            helpers.append(try HelperProcess("bank-\(largest)", bank("--participants", largest), cluster))
        }
        let deadline = Deadline(seconds: 30)
        let isReady = try deadline.await { () -> Bool? in
            if Interrupts.count > 0 { throw LaunchError.interrupted }
            for bank in helpers { try bank.requireAlive() }
            let lines = (FileStore.read(cluster.bankLog) ?? "").split(separator: "\n")
            return lines.filter { $0.hasSuffix(BankCommand.ready) }.count == helpers.count ? true : nil
        }
        guard isReady != nil else {
            throw LaunchError.timeout(
                waitingFor: "a subscription of the banks to every shard", seconds: deadline.seconds,
                state: "see \(cluster.bankLog)")
        }
    }

    /// The command for banks that approve at once.
    private func bank(_ options: String...) -> [String] {
        ["simulate", "bank", "--latency", "0", "--decline", "0", "--bookings"] + options
    }

    /// Call this when the load has ended, and before the cluster is stopped. Nothing happens if no helper runs.
    func endHelpers() {
        for helper in helpers { helper.end() }
        helpers = []
    }
}

/// A process beside the load, which this one has started: `suanpan simulate bank`, or `suanpan settle`.
struct HelperProcess {
    /// The name in the results.
    let name: String
    private let process: ProcessIdentity
    private let log: String

    /// The process ends together with the thread that calls this.
    ///
    /// - Parameter command: the words behind `suanpan`.
    init(_ name: String, _ command: [String], _ cluster: ScratchCluster) throws {
        let log = cluster.bankLog
        self.name = name
        self.log = log
        let arguments = command + ["--dir", cluster.workspace.root, "--parent", "\(getpid())"]
        let pid = try ChildProcess.start(cluster.launcher.binary, arguments, log: log)
        guard let process = ProcessIdentity(pid: pid) else { throw Self.death(log) }
        self.process = process
    }

    func requireAlive() throws {
        if !process.isAlive { throw Self.death(log) }
    }

    /// What the process has used since its start.
    func use() throws -> ProcessUse {
        guard let use = ProcessUse.of(process.pid) else { throw Self.death(log) }
        return use
    }

    private static func death(_ log: String) -> LaunchError {
        let tail = (FileStore.read(log) ?? "").split(separator: "\n").suffix(12).map { "    \($0)" }
        return .failed("a helper process has exited; the end of \(log):\n" + tail.joined(separator: "\n"))
    }

    /// Kills the process, and waits until it has ended. Nothing of it is needed any more.
    func end() { ChildProcess.end(process.pid) }
}
