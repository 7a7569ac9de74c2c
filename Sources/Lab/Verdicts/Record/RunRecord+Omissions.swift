import SuanpanFaults
import SuanpanScenarios
import SuanpanText

extension RunRecord {
    /// A part of the verdict that a run may have to leave out.
    package enum Check: String, Codable, Sendable {
        /// The time after the last fault, in which the cluster must serve the load again.
        case recovery
        case gateways, repeats, books, queries, audit

        /// What the verdict says if it was left out.
        var omission: String {
            switch self {
            case .recovery: "the recovery after the last fault was not checked"
            case .gateways: "the gateways were not checked"
            case .repeats: "no stored payment was sent again"
            case .books: "notifications, statements and settlements were not checked"
            case .queries: "the accepted payments were not queried"
            case .audit: "the ledger was not audited"
            }
        }
    }

    /// Whether the load has ended at once, so that the cluster had no time to recover.
    package var isCutOff: Bool { unchecked?.contains(.recovery) ?? interrupted }

    /// What another process has done to the cluster through its supervisor.
    package struct ForeignFault: Codable, Hashable, Sendable {
        package var time: Double
        package var kind: SuanpanFaults.Fault.Kind
        package var text: String
        package init(time: Double, kind: SuanpanFaults.Fault.Kind, text: String) {
            self.time = time
            self.kind = kind
            self.text = text
        }
    }

    /// When something first happened for which the cluster is not to blame, and a sentence for each such thing.
    /// `nil` = the run has never stood still, and nobody else has injected a fault.
    package var disturbance: (begin: Double, texts: [String])? {
        // A fault during the checks has not touched the service.
        let foreign = (foreignFaults ?? []).filter { $0.time <= tenths.last?.end ?? .infinity }
        guard let begin = ((load.standstills ?? []).map(\.lowerBound) + foreign.map(\.time)).min() else { return nil }
        let named = foreign.prefix(5).map { "\($0.text) at \(Fixed($0.time, 1)) s" }
        let more = foreign.count > named.count ? ["and \(foreign.count - named.count) more"] : []
        let others = "somebody else has disturbed the cluster: \((named + more).joined(separator: "; "))"
        return (begin, [load.standstill, foreign.isEmpty ? nil : others].compactMap { $0 })
    }
}

extension RunRecord.Fault {
    /// The record of a step that was not injected.
    package init(missing step: Scenario.Step, _ why: String, at time: Double) {
        let kind = step.fault.kind
        self.init(number: step.number, kind: kind, text: kind.noun, mechanism: "", nodes: [], begin: time)
        failure = why
    }
}
