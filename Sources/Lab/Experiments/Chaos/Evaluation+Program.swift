import SuanpanText

extension Evaluation {
    /// The verdict on the user's program.
    struct Program: Sendable {
        /// As in `ProgramCheck`.
        let cases: [ProgramMistake: [String]]
        /// What the program has done, and what the verdict leaves out.
        let remarks: [Finding]

        init(_ program: ProgramRecord, in run: RunRecord) {
            guard !run.interrupted else {
                cases = [:]
                remarks = [Finding(.unknown, "the run was interrupted")]
                return
            }
            let check = ProgramCheck(program, faults: run.faults)
            var remarks = [Finding(.valid, check.summary)]
            if !program.isComplete {
                remarks = [Finding(.unknown, "the ledger could not be read to its end, so no journal was compared")]
            } else if !check.hasJournal {
                let text = "the program wrote nothing to $SUANPAN_JOURNAL, so only its exit code counts"
                remarks.append(Finding(.valid, "no journal: \(text)"))
            }
            if program.isComplete, check.isUntested {
                let text = "no payment was accepted, so no retry was tested: see the outcomes that the program has got"
                remarks.insert(Finding(.unknown, text), at: 0)
            }
            let met = run.faults.filter { $0.begin < program.ended }.map(\.number)
            let missed = run.scenario.steps.map(\.number).filter { !met.contains($0) }.map { "\($0)" }
            if program.isComplete, !missed.isEmpty {
                let text =
                    "the program ended before fault \(missed.joined(separator: ", ")). To meet all faults, let it "
                    + "work until it gets SIGTERM"
                remarks.append(Finding(.valid, text))
            }
            cases = check.cases.mapValues { $0.map(\.printable) }
            self.remarks = remarks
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

extension String {
    /// A journal may have control characters, which neither a terminal nor XML can show.
    fileprivate var printable: String {
        String(UnicodeScalarView(unicodeScalars.map { $0.properties.generalCategory == .control ? " " : $0 }))
    }
}
