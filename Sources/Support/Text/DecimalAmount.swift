/// Amounts with a decimal point, as in `52.00`.
package enum DecimalAmount {
    /// - Parameters:
    ///   - units: the amount in minor units, for example in cents.
    ///   - digits: writes the part before the decimal point.
    package static func text(_ units: UInt128, places: Int, digits: (UInt128) -> String = { "\($0)" }) -> String {
        if places == 0 { return digits(units) }
        let (whole, rest) = units.quotientAndRemainder(dividingBy: scale(places))
        return "\(digits(whole)).\(rest.zeroPadded(places))"
    }

    /// `nil` if the text is no such amount, or has more decimal places.
    package static func units(_ text: String, places: Int) -> UInt128? {
        let parts = text.split(separator: ".", omittingEmptySubsequences: false)
        // No sum of money has more digits.
        guard parts.count <= 2, !parts[0].isEmpty, text.utf8.count <= 24,
            text.utf8.allSatisfy({ $0 == 46 || (48...57).contains($0) })
        else { return nil }
        let rest = parts.count == 2 ? String(parts[1]) : ""
        guard rest.count <= places else { return nil }
        return UInt128(String(parts[0]) + rest + String(repeating: "0", count: places - rest.count))
    }

    package static func scale(_ places: Int) -> UInt128 { (0..<places).reduce(1) { scale, _ in scale * 10 } }
}
