import SuanpanClearingModel

/// Draws a random index with given weights, in constant time (alias method: Walker 1977, Vose 1991).
package struct AliasTable: Sendable {
    private struct Cell: Sendable {
        /// A random number below `threshold` means this cell; otherwise it means `alias`.
        var threshold: UInt32
        var alias: UInt32
    }

    private var cells: [Cell]

    /// - Precondition: there is at least one weight, no weight is negative, and at least one is above zero.
    package init(weights: [Double]) {
        let total = weights.reduce(0, +)
        precondition(total > 0 && weights.allSatisfy { $0 >= 0 }, "weights to draw from")
        var probability = weights.map { $0 / total * Double(weights.count) }
        cells = weights.indices.map { Cell(threshold: .max, alias: UInt32($0)) }
        var small = probability.indices.filter { probability[$0] < 1 }
        var large = probability.indices.filter { probability[$0] >= 1 }
        while let less = small.popLast(), let more = large.popLast() {
            cells[less] = Cell(threshold: UInt32(probability[less] * Double(UInt32.max)), alias: UInt32(more))
            probability[more] -= 1 - probability[less]
            if probability[more] < 1 { small.append(more) } else { large.append(more) }
        }
    }

    /// Draws an index. Uses one random number.
    @inline(__always)
    package func draw(_ random: inout SeededRandom) -> Int {
        let bits = random.next()
        // The high half of the bits chooses the cell. The low half chooses between the cell and its alias.
        let index = Int(((bits >> 32) &* UInt64(cells.count)) >> 32)
        let cell = cells[index]
        return UInt32(truncatingIfNeeded: bits) < cell.threshold ? index : Int(cell.alias)
    }
}
