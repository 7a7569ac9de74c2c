/// Finds the fewest faults of a scenario that still fail, by delta debugging (Zeller and Hildebrandt, 2002). Each run
/// takes as long as the whole scenario, so it first tries the faults that the failure itself points to.
package struct Shrinker {
    package enum Attempt {
        /// The run has failed in the same way. See `Evaluation.suspects`.
        case failed(suspects: Set<Int>)
        case passed
        /// The budget of time has no room for the run, or somebody has interrupted it.
        case stopped
    }

    package struct Candidate: Encodable, Hashable, Sendable {
        package let faults: [Int]
        package var runs: Int = 0
        package var failures: Int = 0
    }

    private struct Stopped: Error {}

    /// How often all faults run before the failure counts as gone, and how often the result runs to show its rate.
    private static let mostRuns: Int = 3

    /// In the order of their first runs.
    package private(set) var candidates: [Candidate] = []
    /// The fewest faults with which the failure has returned; `nil` = it has not.
    package private(set) var smallest: [Int]?
    /// Whether the search has ended by itself. Then no single fault of `smallest` could be left out.
    package private(set) var isComplete: Bool = false
    private let attempt: ([Int]) async throws -> Attempt
    private var suspects: Set<Int> = []

    /// - Parameter attempt: runs the scenario with these faults only.
    package init(attempt: @escaping ([Int]) async throws -> Attempt) { self.attempt = attempt }

    /// - Parameter suspects: those of the run that has failed with all these faults.
    package mutating func shrink(_ faults: [Int], suspects: Set<Int>) async throws {
        do {
            let suspected: [Int] = faults.filter(suspects.contains)
            let isEnough: Bool = suspected.isEmpty ? false : try await fails(suspected, within: 1)
            if try await isEnough ? true : fails(faults, within: Self.mostRuns) {
                // A failure that comes only sometimes needs more runs of each candidate.
                let needed: Int = candidates.first { $0.faults == smallest }?.runs ?? 1
                let runs: Int = needed == 1 ? 1 : 2 * needed
                try await reduce(by: ((smallest?.count ?? 0) + 1) / 2, runs: runs)
                try await reduce(by: 1, runs: runs + 1)
                while let smallest, self[smallest].runs < Self.mostRuns { _ = try await run(smallest) }
            }
            isComplete = true
        } catch is Stopped {
            // The smallest so far stands.
        }
    }

    /// Leaves out groups of so many faults, and then ever smaller groups.
    private mutating func reduce(by first: Int, runs: Int) async throws {
        var size: Int = first
        search: while let faults = smallest, !faults.isEmpty {
            size = min(size, (faults.count + 1) / 2)
            let suspected: [Int] = faults.filter(suspects.contains)
            let rests: [[Int]] = stride(from: 0, to: faults.count, by: size).map {
                Array(faults[..<$0] + faults[$0...].dropFirst(size))
            }
            for rest in (suspected.isEmpty || suspected == faults ? [] : [suspected]) + rests {
                if try await fails(rest, within: runs) { continue search }
            }
            guard size > 1 else { return }
            size = (size + 1) / 2
        }
    }

    private subscript(faults: [Int]) -> Candidate {
        candidates.first { $0.faults == faults } ?? Candidate(faults: faults)
    }

    /// Runs a candidate until it fails, or has had so many runs in all.
    private mutating func fails(_ faults: [Int], within runs: Int) async throws -> Bool {
        while self[faults].runs < runs { if try await run(faults) { return true } }
        return false
    }

    private mutating func run(_ faults: [Int]) async throws -> Bool {
        let outcome: Attempt = try await attempt(faults)
        if case .stopped = outcome { throw Stopped() }
        let position: Int = candidates.firstIndex { $0.faults == faults } ?? candidates.endIndex
        if position == candidates.endIndex { candidates.append(Candidate(faults: faults)) }
        candidates[position].runs += 1
        guard case .failed(let named) = outcome else { return false }
        candidates[position].failures += 1
        (smallest, suspects) = (faults, named)
        return true
    }
}
