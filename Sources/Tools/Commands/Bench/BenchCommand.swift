import ArgumentParser
import ClearingModel
import CommandSupport
import Experiments
import Foundation
import LocalCluster
import SuanpanClient

struct BenchCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "bench", abstract: "Benchmark throughput, latency and failover time.",
        discussion: """
            Every case starts a three-node cluster of real processes in --dir, warms up, measures, stops the cluster, \
            audits its logs against the journal of the load, and removes it. Nodes and load share this machine's cores.

            \(BenchCase.all.map { "\($0.name): \($0.summary)\($0.isStandard ? "" : " (only with --case)")" }
                .joined(separator: "\n"))

            Exit codes: 0 every case is valid, 1 a case failed or its audit is invalid, 2 an audit was incomplete, \
            3 a case is inconclusive (the load generator was the bottleneck), 130 interrupted.

            Example:
              suanpan bench --case lone --duration 2s
            """)
    @Option(help: "Where the clusters are made; on a disk. Default: .build/bench", completion: .directory)
    var dir = ".build/bench"
    @Option(
        name: .customLong("case"),
        help: "A case to run; repeat the option for more (default: all but those that run only with --case).",
        completion: .list(BenchCase.all.map(\.name)))
    var cases: [String] = []
    @Option(help: "How long each case is measured. Under 20s, the report warns.") var duration = "20s"
    @Option(help: "Leader kills of the case failover.") var kills = BenchPlan.fullKills
    @Option(help: "Clearing shards.") var shards = 6
    @Option(help: "The same seed gives the same payments.") var seed: UInt64 = 1
    @Flag(help: "Print JSON.") var json = false
    @Option(help: "An earlier result, as JSON: print the ratio of every figure to it.", completion: .file())
    var compare: String?
    @Option(help: "The version under test, for the manifest (default: the git commit of the program's folder).")
    var commit: String?
    @Flag(help: "Print a line for each second of the load.") var verbose = false

    func run() throws {
        let plan = try BenchPlan(cases: cases, duration: duration, kills: kills, shards: shards)
        let old = try compare.map { try Self.earlier($0) }
        let suite = try BenchSuite(dir, plan: plan, seed: seed, verbose: verbose)
        Interrupts.install()
        var report = BenchReport(manifest: suite.manifest(commit: commit ?? Self.commit))
        Terminal.note(report.manifest.text)
        var (interrupted, failed) = (false, false)
        for one in plan.cases where !interrupted {
            do {
                let result = try suite.run(one)
                Terminal.note("  \(result.line)")
                report.cases.append(result)
            } catch LaunchError.interrupted {
                interrupted = true
                Terminal.note("interrupted in \(one.name), which does not count; its cluster is gone")
            } catch {
                // The other cases can still give results.
                failed = true
                Terminal.note("  \(one.name) failed: \(error)")
            }
        }
        Terminal.out(json ? report.json : report.text)
        if let old {
            let text = try Comparison(old: old, new: BenchFile(report.json, path: "the new result")).text
            if json { Terminal.note(text) } else { Terminal.out(text) }
        }
        if interrupted { throw ExitCode(ExitStatus.interrupted) }
        let code = failed ? ExitStatus.failed : CaseResult.exitCode(report.cases)
        if code != ExitStatus.ok { throw ExitCode(code) }
    }

    /// Reads the earlier result before any case runs. So the user learns of a wrong file name at once, and not after
    /// ten minutes.
    private static func earlier(_ path: String) throws -> BenchFile {
        guard let text = FileStore.read(path) else { throw FlagError("--compare \(path): cannot be read") }
        return try BenchFile(text, path: path)
    }

    /// The git commit of the directory that contains the program. Ends in `-dirty` if there are uncommitted changes.
    static var commit: String {
        let git = Process()
        git.executableURL = URL(fileURLWithPath: "/usr/bin/env")
        let place = Bundle.main.executableURL?.deletingLastPathComponent().path ?? "."
        git.arguments = ["git", "-C", place, "describe", "--always", "--dirty", "--abbrev=12"]
        let output = Pipe()
        git.standardOutput = output
        git.standardError = FileHandle.nullDevice
        guard (try? git.run()) != nil else { return "unknown" }
        let text = String(decoding: output.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
        git.waitUntilExit()
        let name = text.filter { !$0.isWhitespace }
        return git.terminationStatus == 0 && !name.isEmpty ? name : "unknown"
    }
}

/// Runs the cases one after the other.
struct BenchSuite {
    static let nodes = 3

    let root: String
    let plan: BenchPlan
    let seed: UInt64
    let verbose: Bool
    private let fileSystem: FileSystem

    init(_ root: String, plan: BenchPlan, seed: UInt64, verbose: Bool) throws {
        self.root = root
        self.plan = plan
        self.seed = seed
        self.verbose = verbose
        do {
            try FileManager.default.createDirectory(atPath: root, withIntermediateDirectories: true)
        } catch {
            throw LaunchError.configuration("\(root) cannot be made: \(error.localizedDescription)")
        }
        guard let found = FileSystem.of(root) else {
            throw LaunchError.failed("the file system of \(root) is not in /proc/self/mounts")
        }
        fileSystem = found
        try found.check(root)
        for one in BenchCase.all { try ScratchCluster.removeEarlier(workspace(one), maker: .bench) }
    }

    private func workspace(_ one: BenchCase) -> Workspace { Workspace(path: "\(root)/\(one.name)") }

    func manifest(commit: String) -> Manifest {
        Manifest(
            commit: commit, fileSystem: fileSystem, directory: root, seconds: plan.seconds, seed: seed,
            mix: .transfers, nodes: Self.nodes, shards: plan.shards, participants: ScratchCluster.participants,
            time: Clocks.wall().milliseconds / 1_000)
    }

    /// Runs one case: makes the cluster, measures, and audits. No process is left afterwards, even after an error. The
    /// files are kept only if something is wrong.
    func run(_ one: BenchCase) throws -> CaseResult {
        if case .payments = one.offer { try checkSpace() }
        Terminal.note("\(one.name): \(one.summary)")
        // It has no banks of its own: `BenchRun` starts them, for the cases that need them.
        let cluster = try ScratchCluster(
            workspace(one), maker: .bench, TopologyPlan(nodes: Self.nodes, shards: plan.shards, replicas: 3))
        do {
            let result = try BenchRun(case: one, cluster: cluster, plan: plan, seed: seed, verbose: verbose).run()
            if result.verdict == .failed || result.verdict == .unknown {
                Terminal.note("  its files are kept in \(cluster.workspace.root) until the next run")
            } else {
                try cluster.remove()
            }
            return result
        } catch {
            _ = try? cluster.launcher.drain { true }
            if case LaunchError.interrupted = error { try? cluster.remove() }
            throw error
        }
    }

    private func checkSpace() throws {
        let values = try? URL(fileURLWithPath: root).resourceValues(forKeys: [.volumeAvailableCapacityKey])
        let free = values?.volumeAvailableCapacity ?? 0
        guard free >> 30 >= LongRun.diskGigabytes else {
            throw LaunchError.configuration(
                "the case long needs \(LongRun.diskGigabytes) GB of disk, \(root) has \(free >> 30) GB free")
        }
    }
}
