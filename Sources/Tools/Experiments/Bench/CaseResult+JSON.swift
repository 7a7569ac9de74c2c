import Text
import Workload

extension CaseResult {
    /// The result of a case as JSON: the figures of its load, and the figures that the case adds.
    package var json: String {
        let cpu = JSONObject(processes.map { ($0.name, time($0.use.cpu.user, $0.use.cpu.system)) })
        var fields: JSONObject = ["name": name, "measuredSeconds": load.seconds]
        fields += load.fields
        fields += [
            "cpu": cpu + ["nodes": time(ofNodes { $0.cpu.user }, ofNodes { $0.cpu.system })], "machine": machineFields,
            "bytesWrittenPerTransaction": perPayment(ofNodes { $0.writtenBytes }),
            "logBytesPerTransaction": perPayment(ofNodes { $0.logBytes }), "syncs": ofNodes { $0.syncs },
            "syncsPerTransaction": perPayment(ofNodes { $0.syncs }),
            "residentBytes": JSONObject(processes.map { ($0.name, $0.use.residentBytes) }),
            "generatorBusy": load.generatorBusy, "audit": audit?.fields,
        ]
        if let step { fields += ["step": step.fields] }
        if let failover { fields += ["failover": failover.fields] }
        if let long { fields += ["long": long.fields] }
        if let deadBank { fields += ["deadBank": deadBank.fields] }
        if let feeds { fields += ["feeds": feeds.fields + ["linesPerPayment": perPayment(feeds.lines)]] }
        fields += [
            "verdict": verdict.rawValue, "inconclusive": load.generatorLimited,
            "notes": failures + inconclusiveReason + notes,
        ]
        return fields.json
    }

    /// CPU time in microseconds for each payment.
    private func time(_ user: UInt64, _ system: UInt64) -> JSONObject {
        ["userMicros": perPayment(user, in: 1_000), "systemMicros": perPayment(system, in: 1_000)]
    }

    private var machineFields: JSONObject {
        time(machine.user, machine.system) + [
            "interruptMicros": perPayment(machine.interrupts, in: 1_000),
            "otherMicros": perPayment(otherCPU, in: 1_000), "busy": share(machine.busy), "otherBusy": share(otherCPU),
            "stolen": share(machine.stolen),
        ]
    }
}

extension CaseResult.AuditFigures {
    fileprivate var fields: JSONObject {
        [
            "verdict": verdict.rawValue, "payments": payments, "acknowledged": acknowledged, "missing": missing,
            "duplicated": duplicated, "problems": problems,
        ]
    }
}

extension StepFigures {
    fileprivate var fields: JSONObject {
        ["recoverySeconds": recoverySeconds, "worstP99Ms": worstP99Ms, "backlog": backlog]
    }
}

extension FailoverFigures {
    fileprivate var fields: JSONObject {
        [
            "kills": kills, "medianMs": medianMs, "maximumMs": maximumMs, "unrecovered": unrecovered,
            "shards": failovers.map { one -> JSONObject in
                ["kill": one.kill, "node": one.node, "shard": one.shard, "failoverMs": one.milliseconds]
            },
        ]
    }
}

extension LongFigures {
    fileprivate var fields: JSONObject {
        [
            "marks": marks.map { mark -> JSONObject in
                [
                    "payments": mark.payments, "acceptedPerSecond": mark.acceptedPerSecond, "p99Ms": mark.p99Ms,
                    "residentBytes": mark.residentBytes,
                ]
            }, "bytesPerPaymentAndNode": bytesPerPaymentAndNode, "restartSeconds": restartSeconds,
        ]
    }
}

extension DeadBankFigures {
    fileprivate var fields: JSONObject {
        [
            "p99MsBefore": before, "p99MsAfter": after, "p99Ratio": ratio, "timedOut": timedOut,
            "refusedAtOnce": refused, "refusedP99Ms": refusedP99Ms,
        ]
    }
}

extension FeedFigures {
    fileprivate var fields: JSONObject { ["lines": lines, "p50Ms": p50Ms, "p99Ms": p99Ms] }
}

/// The results of all cases in one run.
package struct BenchReport: Sendable {
    package var manifest: Manifest
    package var cases: [CaseResult] = []
    package init(manifest: Manifest) { self.manifest = manifest }

    /// The report as JSON, with one line for each case.
    package var json: String {
        let lines = cases.map { "\n" + $0.json }.joined(separator: ", ")
        return "{\"manifest\": \(manifest.fields.json), \"cases\": [\(lines)]}\n"
    }
}

extension LoadResult {
    fileprivate var fields: JSONObject {
        [
            "offeredRate": Fixed(offeredRate), "sent": sent, "withAuthorisation": withAuthorisation, "notSent": notSent,
            "late": late,
            "accepted": accepted, "acceptedPerSecond": Fixed(acceptedPerSecond),
            "rejected": JSONObject(rejected.sorted(by: <).map { ($0.key, $0.value) }),
            "refused": JSONObject(refused.sorted(by: <).map { ($0.key, $0.value) }), "unknown": unknown,
            "p50Ms": Fixed(p50Ms), "p90Ms": Fixed(p90Ms), "p99Ms": Fixed(p99Ms), "p999Ms": Fixed(p999Ms),
            "p9999Ms": Fixed(p9999Ms), "maxMs": Fixed(maxMs), "longestGapMs": Fixed(longestGapMs),
            "generatorLimited": generatorLimited, "cpuMicrosPerTransaction": Fixed(cpuMicrosPerTransaction),
        ]
    }
}
