import ClearingModel
import Experiments
import Foundation
import LocalCluster
import SuanpanClient
import Text

/// The directory of a run, with the names of its files.
///
/// ```
/// RUN/run.json         what was measured (RunRecord)
/// RUN/scenario.yaml    the scenario, with the nodes that were hit
/// RUN/report.html
/// RUN/journal.jsonl    the journal of the load
/// RUN/cluster/         the cluster of the run, if it has one of its own
/// ```
/// Journal and cluster stay only if something is wrong.
struct RunFolder {
    /// As messages and commands name it.
    let path: String

    var scenario: String { "\(path)/scenario.yaml" }
    var report: String { "\(path)/report.html" }
    var journal: String { "\(path)/journal.jsonl" }
    var cluster: Workspace { Workspace(path: "\(path)/cluster") }
    private var record: String { "\(path)/run.json" }

    /// The directory of an earlier run.
    init(path: String) { self.path = path }

    /// Makes the directory of a new run.
    ///
    /// - Parameter path: the value of `--out`. With `nil`, time and name of the run make the path.
    init(new path: String?, name: String) throws {
        self.path = path ?? "chaos/\(Clocks.wall().stamp)-\(name)"
        guard (FileStore.names(self.path) ?? []).isEmpty else {
            throw LaunchError.configuration("\(self.path) has files already: name a new directory with --out")
        }
        do {
            try FileManager.default.createDirectory(atPath: self.path, withIntermediateDirectories: true)
        } catch {
            throw LaunchError.configuration("\(self.path) cannot be made: \(error.localizedDescription)")
        }
    }

    func write(_ run: RunRecord) throws { try LoadSetup.write(JSON.text(RunFile(runs: [run])), to: record) }

    /// Removes what only helps to find out what went wrong.
    func removeTraces() { unlink(journal) }
}
