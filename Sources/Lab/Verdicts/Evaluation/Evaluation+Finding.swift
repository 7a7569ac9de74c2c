import SuanpanWorkspace

extension Evaluation {
    /// A reason why a run is not valid, or a remark about a valid one.
    package struct Finding: Sendable {
        package let verdict: Verdict
        /// The numbers of the faults that it concerns; empty = the whole run.
        private(set) var faults: [Int]
        /// One line. If it concerns faults, it continues `fault 5 …`.
        let text: String
        /// What is wrong, without figures. Two runs fail in the same way if they have the same topic.
        let topic: String

        /// - Parameter topic: by default, the words of the text before its first colon.
        init(_ verdict: Verdict, _ text: String, fault: Int? = nil, topic: String? = nil) {
            let words = text.prefix { $0 != ":" }.split(separator: " ").filter { !$0.contains(where: \.isNumber) }
            self.topic = topic ?? words.joined(separator: " ")
            self.verdict = verdict
            self.text = text.split(whereSeparator: \.isNewline).joined(separator: " ")
            faults = fault.map { [$0] } ?? []
        }

        package var sentence: String { faults.isEmpty ? text : "\(faults.faults) \(text)" }

        /// The worst first. Faults with the same problem share one finding.
        static func merged(_ findings: [Finding]) -> [Finding] {
            let sorted = Verdict.allCases.flatMap { verdict in findings.filter { $0.verdict == verdict } }
            return sorted.reduce(into: [Finding]()) { all, finding in
                if let same = all.firstIndex(where: { $0.verdict == finding.verdict && $0.text == finding.text }) {
                    all[same].faults += finding.faults
                } else {
                    all.append(finding)
                }
            }
        }
    }
}

extension [Int] {
    /// The numbers of faults for a sentence: `fault 3`, or `faults 1, 4-9`.
    var faults: String { "\(count == 1 ? "fault" : "faults") \(ranges.joined(separator: ", "))" }
}
