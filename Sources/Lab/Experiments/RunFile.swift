import SuanpanBenchmarks
import SuanpanCapacity
import SuanpanCommandSupport
import SuanpanFiles
import SuanpanText
import SuanpanVerdicts
import SuanpanWorkload

/// The file in which runs are kept: `run.json` of a chaos run, the cases that `suanpan bench --json` prints, or a plan.
package struct RunFile: Codable, Sendable {
    private struct Head: Decodable { var version: Int }
    /// The file without its forecast, which is calculated anew from the plan.
    private struct Measurements: Decodable {
        var version: Int
        var runs: [RunRecord]
        var storage: [StorageRecord]?
        var plan: PlanRecord?
    }
    private static let currentVersion = 6

    private var version = currentVersion
    package var runs: [RunRecord]
    package var storage: [StorageRecord]?
    /// A plan keeps only the figures of its many runs.
    package var plan: PlanRecord?
    /// What follows from the plan. It is written for scripts.
    package var forecast: Forecast.Summary?

    package init(runs: [RunRecord] = [], plan: PlanRecord? = nil) {
        self.runs = runs
        self.plan = plan
    }

    /// - Parameter path: a file, or the directory of a chaos run.
    package init(path: String) throws(Failure) {
        let file = FileStore.names(path) == nil ? path : "\(path)/run.json"
        let makers = "a directory of 'suanpan chaos run', or a result of 'suanpan bench --json' or 'suanpan plan'"
        guard let bytes = try? FileStore.bytes(file) else {
            throw .configuration("there is no run in \(path): name \(makers)")
        }
        if let head = try? JSON.decode(Head.self, from: bytes), head.version != Self.currentVersion {
            throw .configuration(
                "\(file) has version \(head.version), and this program reads version \(Self.currentVersion): use the "
                    + "program that made it")
        }
        guard let read = try? JSON.decode(Measurements.self, from: bytes),
            !read.runs.isEmpty || read.plan?.isPossible == true
        else {
            throw .configuration("\(file) has no runs, or is damaged: name \(makers)")
        }
        self.init(runs: read.runs, plan: read.plan)
        for position in runs.indices { runs[position].load.includeWaits() }
        storage = read.storage
    }

    /// The runs in a folder of `suanpan chaos run --count`. `nil` = the path is no such folder.
    package static func series(at path: String) throws(Failure) -> [RunFile]? {
        guard !FileStore.exists("\(path)/run.json") else { return nil }
        let folders = (FileStore.names(path) ?? []).sorted().map { "\(path)/\($0)" }
        let runs = try folders.filter { FileStore.exists("\($0)/run.json") }.map { folder throws(Failure) in
            try RunFile(path: folder)
        }
        return runs.isEmpty ? nil : runs
    }

    package var verdict: Verdict { .worst(of: runs.map { Evaluation($0).verdict } + (storage ?? []).map(\.verdict)) }
}
