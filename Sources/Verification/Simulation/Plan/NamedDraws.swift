import SuanpanClearingModel

/// Random values that each depend only on a seed and a name. So adding or removing one changes none of the others.
package struct NamedDraws {
    private let seed: UInt64

    package init(seed: UInt64) { self.seed = seed }

    /// A hash of the seed and the name. Unlike that of `Hasher`, it is the same in every process.
    package func hash(_ name: String) -> UInt64 {
        func mixed(_ value: UInt64) -> UInt64 {
            var random = SeededRandom(seed: value)
            return random.next()
        }
        return name.utf8.reduce(mixed(seed)) { mixed($0 ^ UInt64($1)) }
    }

    /// A generator for a part of the world that needs many values.
    func stream(_ name: String) -> SeededRandom { SeededRandom(seed: hash(name)) }

    func number(_ name: String, _ range: ClosedRange<Int>) -> Int {
        range.lowerBound + Int(hash(name) % UInt64(range.count))
    }

    func pick<T>(_ name: String, _ list: [T]) -> T { list[number(name, 0...list.count - 1)] }

    func chance(_ name: String, percent: Int) -> Bool { number(name, 0...99) < percent }

    /// Keeps each kind with this chance, whichever other kinds the list has.
    package func subset(_ name: String, of kinds: [FaultKind], percent: Int) -> [FaultKind] {
        kinds.filter { chance("\(name) \($0.rawValue)", percent: percent) }
    }
}

extension SeededRandom {
    mutating func pick<T>(_ list: [T]) -> T { list[Int(below(UInt64(list.count)))] }
    /// True once in `n` times, on average.
    mutating func oneIn(_ n: UInt64) -> Bool { below(n) == 0 }
    mutating func within(_ range: ClosedRange<UInt64>) -> UInt64 {
        range.lowerBound + below(range.upperBound - range.lowerBound + 1)
    }
}
