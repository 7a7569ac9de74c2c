import SuanpanFaults
import SuanpanText

extension Evaluation {
    /// The verdict on the user's program.
    struct Program: Sendable {
        /// As in `ProgramCheck`.
        private(set) var cases: [ProgramMistake: [String]] = [:]
        private(set) var traps: [(trap: Trap, result: TrapRecord.Result)] = []
        /// What the program has done, and what the verdict leaves out.
        private(set) var remarks: [Finding] = []

        init(_ program: ProgramRecord, in run: RunRecord) {
            guard !run.interrupted else {
                remarks = [Finding(.unknown, "the run was interrupted")]
                return
            }
            let check = ProgramCheck(program, faults: run.faults)
            cases = check.cases.mapValues { $0.map(\.printable) }
            traps = check.traps
            guard program.isComplete else {
                remarks = [Finding(.unknown, "the ledger could not be read to its end, so no journal was compared")]
                return
            }
            remarks = [Finding(.valid, check.summary)] + gaps(check, in: run)
            if let text = check.uncomparedAmounts { remarks.append(Finding(.valid, text)) }
            if !program.traps.crashes.isEmpty, cases.values.contains(where: { !$0.isEmpty }) {
                let text = "the program was killed and started again. It may then write its journal anew from its books"
                remarks.append(Finding(.valid, text))
            }
            remarks = Finding.merged(remarks)
        }

        /// Why the run has tested less than it was meant to.
        private func gaps(_ check: ProgramCheck, in run: RunRecord) -> [Finding] {
            var gaps: [Finding] = []
            if !check.hasJournal {
                let text = "no journal: the program wrote nothing to $SUANPAN_JOURNAL, so its books were not checked"
                gaps.append(Finding(.inconclusive, text))
            }
            if check.isUntested {
                let text = "no payment was accepted, so no retry was tested: see the outcomes that the program has got"
                gaps.append(Finding(.inconclusive, text))
            }
            let advice = "Let it work until it gets SIGTERM"
            let missedTraps = traps.filter { $0.result == .missed }
            if let first = missedTraps.first {
                let text =
                    "the program missed \(missedTraps.count.counted("trap")), first '\(first.trap.text)'. \(advice). "
                    + "If it is slow, give 'traps' more time in the run's scenario.yaml"
                gaps.append(Finding(.inconclusive, text))
            }
            let lastActivity = check.lastActivity
            let met = run.faults.filter { $0.begin < lastActivity }.map(\.number)
            let missed = run.scenario.steps.map(\.number).filter { !met.contains($0) }.map { "\($0)" }
            if !missed.isEmpty {
                // Without traps, only the faults test the program.
                let verdict = traps.contains { $0.result == .met } ? Verdict.valid : .inconclusive
                let text = "the program's work ended before fault \(missed.joined(separator: ", ")). \(advice)"
                gaps.append(Finding(verdict, text))
            } else if run.scenario.steps.isEmpty, !traps.isEmpty, !traps.contains(where: { $0.result == .met }) {
                gaps.append(Finding(.inconclusive, "the program met no trap, and the scenario has no faults"))
            }
            return gaps
        }

        /// The name and the result of each trap. The traps of a role share a row if none of them applies.
        var trapRows: [(name: String, result: TrapRecord.Result)] {
            [("payer", true), ("bank", false)].flatMap { role, isForPayer -> [(String, TrapRecord.Result)] in
                let own = traps.filter { $0.trap.isForPayer == isForPayer }
                if case .notApplicable = own.first?.result, own.allSatisfy({ $0.result == own[0].result }) {
                    return [("all \(own.count) traps for a \(role)", own[0].result)]
                }
                return own.map { ($0.trap.text, $0.result) }
            }
        }

        /// The mistakes that were looked for.
        var checked: [ProgramMistake] { ProgramMistake.allCases.filter { cases[$0] != nil } }
        /// The worst first.
        var findings: [Finding] { checked.flatMap(findings(of:)) + remarks }

        /// One finding with the first case and the lesson, or none.
        func findings(of mistake: ProgramMistake) -> [Finding] {
            guard let all = cases[mistake], let first = all.first else { return [] }
            let count = all.count > 1 ? " (\(all.count.grouped) cases)" : ""
            return [Finding(.failed, "\(mistake.rawValue)\(count): \(first). \(mistake.lesson)")]
        }
    }
}

extension TrapRecord.Result {
    /// Its name in JSON.
    var name: String { self == .met ? "met" : self == .missed ? "missed" : "notApplicable" }

    var text: String {
        if case .notApplicable(let reason) = self { "does not apply: \(reason)" } else { name }
    }
}

extension String {
    /// A journal may have control characters, which neither a terminal nor XML can show.
    fileprivate var printable: String {
        String(UnicodeScalarView(unicodeScalars.map { $0.properties.generalCategory == .control ? " " : $0 }))
    }
}
