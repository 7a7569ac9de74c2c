extension Sequence where Element: Comparable {
    /// The median; for an even count, the higher of the two middle values. `nil` = there is no value.
    package var median: Element? {
        let values = sorted()
        return values.isEmpty ? nil : values[values.count / 2]
    }
}
