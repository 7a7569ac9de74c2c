import Foundation
import LocalCluster

/// A result of `suanpan bench --json`, read again.
package struct BenchFile: Sendable {
    struct Case: Sendable {
        let name: String
        /// As in `CaseResult.Verdict`.
        let verdict: String
        /// By their paths in the JSON. A case has only some of them.
        let figures: [String: Double]
    }

    /// The paths of the figures in the JSON of a case.
    static let figurePaths = [
        "acceptedPerSecond", "p50Ms", "p90Ms", "p99Ms", "p999Ms", "p9999Ms", "maxMs", "cpuMicrosPerTransaction",
        "cpu.load.userMicros", "cpu.load.systemMicros", "cpu.banks.userMicros", "cpu.banks.systemMicros",
        "cpu.nodes.userMicros", "cpu.nodes.systemMicros",
        "machine.otherMicros", "bytesWrittenPerTransaction", "syncsPerTransaction", "residentBytes.node-1",
        "step.recoverySeconds", "step.backlog", "failover.medianMs", "failover.maximumMs",
        "long.bytesPerPaymentAndNode", "long.restartSeconds", "feeds.linesPerPayment", "feeds.p50Ms", "feeds.p99Ms",
        "deadBank.p99MsBefore", "deadBank.p99MsAfter", "deadBank.refusedP99Ms",
    ]
    /// The paths of what must be the same, so that the figures can be compared.
    private static let conditionPaths = [
        "cpu", "cores", "kernel", "fileSystem.type", "nodes", "shards", "participants", "mix", "seed", "seconds",
    ]

    /// The version of the program that was measured.
    let commit: String
    /// Seconds since 1970; 0 = not known.
    package let time: UInt64
    let conditions: [(name: String, text: String)]
    let cases: [Case]

    /// - Parameter path: the file, for error messages.
    package init(_ text: String, path: String) throws(LaunchError) {
        guard let object = (try? JSONSerialization.jsonObject(with: Data(text.utf8))) as? [String: Any],
            let cases = object["cases"] as? [[String: Any]]
        else {
            throw .configuration(
                "\(path) is no result of a benchmark: 'suanpan bench --json > result.json' writes one")
        }
        let manifest: Any? = object["manifest"]
        commit = Self.text("commit", manifest)
        time = (Self.value("time", manifest) as? NSNumber)?.uint64Value ?? 0
        conditions = Self.conditionPaths.map { (name: $0, text: Self.text($0, manifest)) }
        self.cases = cases.compactMap { one -> Case? in
            guard let name = one["name"] as? String else { return nil }
            var figures: [String: Double] = [:]
            for path in Self.figurePaths { figures[path] = (Self.value(path, one) as? NSNumber)?.doubleValue }
            return Case(name: name, verdict: Self.text("verdict", one), figures: figures)
        }
    }

    /// The worst verdict of a case.
    package var verdict: String {
        let bad: [CaseResult.Verdict] = [.failed, .unknown, .inconclusive]
        return bad.map(\.rawValue).first { verdict in cases.contains { $0.verdict == verdict } }
            ?? CaseResult.Verdict.valid.rawValue
    }

    private static func value(_ path: String, _ object: Any?) -> Any? {
        path.split(separator: ".").reduce(object) { ($0 as? [String: Any])?[String($1)] }
    }

    private static func text(_ path: String, _ object: Any?) -> String {
        value(path, object).map { "\($0)" } ?? "unknown"
    }
}
