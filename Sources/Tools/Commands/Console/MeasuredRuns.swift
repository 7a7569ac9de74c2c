import Console
import Experiments
import Foundation
import LocalCluster
import Synchronization

/// Earlier runs, where the commands leave them: the directories of `suanpan chaos run` in `chaos`, and the results of
/// `suanpan bench --json` in files of the working directory.
final class MeasuredRuns: Sendable {
    private static let chaos = "chaos"

    /// What was read before. Nobody changes a run that has ended.
    private let known = Mutex<[String: MeasuredRun]>([:])

    /// The newest comes first.
    var all: [MeasuredRun] {
        let before = known.withLock { $0 }
        var runs: [String: MeasuredRun] = [:]
        for name in FileStore.names(Self.chaos) ?? [] { runs[name] = before[name] ?? Self.chaosRun(name) }
        for name in FileStore.names(".") ?? [] where name.hasSuffix(".json") {
            runs[name] = before[name] ?? Self.benchRun(name)
        }
        let found = runs
        known.withLock { $0 = found }
        return found.values.sorted { ($0.started, $0.name) > ($1.started, $1.name) }
    }

    /// - Parameter name: comes from outside. It becomes a path only if `all` has it, and so is the name of a file.
    func report(of name: String) throws -> String {
        guard all.contains(where: { $0.name == name }) else {
            throw LaunchError.usage("there is no run '\(name)' any more: load the page again")
        }
        if let file = Self.benchFile(name) { return BenchPage.html(file) }
        let record = try Self.folder(name).read()
        return ReportPage.html(record, Evaluation(record))
    }

    /// `nil` if the file has something else.
    private static func benchFile(_ name: String) -> BenchFile? {
        // Journals are JSON too, and may be large. So look at the first bytes only.
        let head = Data(#"{"manifest":"#.utf8)
        guard let file = FileHandle(forReadingAtPath: name), (try? file.read(upToCount: head.count)) == head,
            let text = FileStore.read(name)
        else { return nil }
        return try? BenchFile(text, path: name)
    }

    private static func benchRun(_ name: String) -> MeasuredRun? {
        benchFile(name).map { MeasuredRun(name: name, verdict: $0.verdict, started: $0.time * 1_000) }
    }

    private static func folder(_ name: String) -> RunFolder { RunFolder(path: "\(chaos)/\(name)") }

    /// `nil` while the run lasts, and if it has measured nothing.
    private static func chaosRun(_ name: String) -> MeasuredRun? {
        guard let record = try? folder(name).read() else { return nil }
        return MeasuredRun(name: name, verdict: Evaluation(record).verdict.rawValue, started: record.started)
    }
}
