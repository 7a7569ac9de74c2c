/// What a run has shown. The worst comes first.
package enum Verdict: String, CaseIterable, Codable, Sendable {
    /// A payment was lost or duplicated, the ledger does not balance, a shard did not recover, or a limit was missed.
    case failed
    /// Something was not tested, or not checked.
    case unknown
    /// The load was not fit to measure anything, a fault of a written scenario has left no evidence, or a user's
    /// program was not put to the whole test.
    case inconclusive
    case valid

    /// The verdict on several runs. No run at all has shown nothing.
    package static func worst(of verdicts: some Sequence<Verdict>) -> Verdict {
        allCases.first(where: Set(verdicts).contains) ?? .unknown
    }

    /// The numbers of `ExitStatus`.
    package var exitCode: Int32 {
        switch self {
        case .valid: 0
        case .failed: 1
        case .unknown: 2
        case .inconclusive: 3
        }
    }
}
