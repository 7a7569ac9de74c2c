import SuanpanCommandSupport
import SuanpanSimulation

/// Finds a smaller set of faults that still causes the same violation. It leaves out some faults, runs the seed again,
/// and repeats this (delta debugging: Zeller and Hildebrandt, TSE 2002).
struct SimShrink {
    let worlds: SimWorlds
    let seed: UInt64
    /// Faults that the user has left out.
    let omitted: [Int]

    func run() -> Int32 {
        let parameters = worlds.parameters(seed: seed)
        Terminal.note("seed \(seed): \(parameters.summary)")
        let all = World(parameters: parameters).plan.map(\.number)
        var omitted = omitted
        guard let first = violation(omitting: omitted) else {
            Terminal.note("seed \(seed) shows no violation: nothing to shrink")
            return ExitStatus.ok
        }
        Terminal.note("\(first.invariant) with \(all.count - omitted.count) faults")
        var chunk = max(1, all.count / 2)
        while true {
            var left = all.filter { !omitted.contains($0) }
            var shrunk = false
            while !left.isEmpty {
                let candidates = Array(left.prefix(chunk))
                left.removeFirst(candidates.count)
                guard violation(omitting: omitted + candidates)?.invariant == first.invariant else { continue }
                omitted += candidates
                shrunk = true
                Terminal.note("still \(first.invariant) with \(all.count - omitted.count) faults")
            }
            if chunk == 1 && !shrunk { break }
            chunk = max(1, chunk / 2)
        }
        omitted.sort()
        guard let last = violation(omitting: omitted) else { return ExitStatus.failed }
        for fault in World(parameters: parameters).plan where !omitted.contains(fault.number) {
            Terminal.note("needed: \(fault)")
        }
        let explained = SimRun.explained(last, in: parameters, omitting: omitted)
        Terminal.note(explained.report(command: worlds.repeating(seed: seed, omitting: omitted)))
        return ExitStatus.failed
    }

    private func violation(omitting omitted: [Int]) -> SimRun.Outcome.Finding? {
        SimRun.start([worlds.parameters(seed: seed)], omitting: omitted)?.finish().violation
    }
}
