extension Scenario {
    /// The scenario with only some of its steps, which keep their numbers. If a step waits for one that is left out, it
    /// begins when that one would have been over. So no faults come together that were apart.
    ///
    /// - Parameters:
    ///   - only: the numbers of the steps that stay; `nil` = all.
    ///   - without: the numbers of those that are left out.
    package func selecting(only: Set<Int>?, without: Set<Int>) -> Scenario {
        func stays(_ number: Int) -> Bool { only?.contains(number) != false && !without.contains(number) }
        var part = self
        part.steps = steps.filter { stays($0.number) }
        // A limit goes with the last fault of its kind.
        for kind in Set(steps.map(\.fault.kind)).subtracting(part.steps.map(\.fault.kind)) { part.limits[kind] = nil }
        for position in part.steps.indices {
            // A chain of steps that wait for one another is at most as long as the scenario.
            for _ in steps {
                guard case .after(let number) = part.steps[position].begins, !stays(number),
                    let missing = steps.first(where: { $0.number == number })
                else { break }
                part.steps[position].begins = missing.begins
                part.steps[position].wait += missing.wait + missing.seconds
            }
            // Only a step that waits for another one has a pause.
            if case .at(let time) = part.steps[position].begins {
                part.steps[position].begins = .at(time + part.steps[position].wait)
                part.steps[position].wait = 0
            }
        }
        return part
    }
}
