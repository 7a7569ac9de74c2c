extension Sequence where Element: Comparable {
    /// Of an even number of values, the higher one of the two in the middle. `nil` = there is no value.
    package var median: Element? {
        let values = sorted()
        return values.isEmpty ? nil : values[values.count / 2]
    }
}
