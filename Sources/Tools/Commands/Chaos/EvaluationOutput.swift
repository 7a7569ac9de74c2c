import ArgumentParser
import CommandSupport
import Experiments
import LocalCluster
import Text

/// Where the evaluation of a run goes.
struct EvaluationOutput: ParsableArguments {
    @Option(help: "Also write the report, a page of HTML, to this file.", completion: .file(extensions: ["html"]))
    var report: String?
    @Option(help: "Write the verdict to this file as JUnit, for CI.", completion: .file(extensions: ["xml"]))
    var junit: String?
    @Flag(help: "Print JSON.") var json = false

    var hasFiles: Bool { report != nil || junit != nil }

    /// Finds files that cannot be written before the work begins.
    func check() throws(FlagError) {
        for (path, flag) in [(report, "report"), (junit, "junit")] {
            try LoadSetup.requireWritable(path, flag: flag)
        }
    }

    /// - Parameter flag: what a repetition needs to find the cluster.
    func write(_ run: RunRecord, _ evaluation: Evaluation, _ folder: RunFolder, flag: String = "") throws {
        if let report { try LoadSetup.write(ReportPage.html(run, evaluation), to: report) }
        if let junit { try LoadSetup.write(evaluation.junit, to: junit) }
        Terminal.out(json ? Self.object(run, evaluation, folder).json : evaluation.text(in: folder.path, flag: flag))
    }

    private static func object(_ run: RunRecord, _ evaluation: Evaluation, _ folder: RunFolder) -> JSONObject {
        let faults = evaluation.rows.map { row -> JSONObject in
            [
                "number": row.number, "text": row.text, "effective": row.isEffective, "outagesMs": row.outages,
                "recoverySeconds": row.recoveryTime, "recoveryAfterHealingSeconds": row.recoveryTimeAfterHealing,
                "late": row.late,
            ]
        }
        return [
            "verdict": evaluation.verdict.rawValue, "reasons": evaluation.reasons, "directory": folder.path,
            "seed": run.seed, "sent": run.load.sent, "accepted": run.accepted, "rejected": run.rejected,
            "refused": run.refused, "unknown": run.unknown, "lost": run.audit?.lost,
            "duplicated": run.audit?.duplicated,
            "faults": faults,
        ]
    }
}
