import SuanpanClearingModel

/// The columns of a CSV file. Case, spaces and punctuation in a name do not matter: `Member ID` is `memberId`.
package struct CSVHeader: Sendable {
    /// Known names have the caller's spelling. An empty file has no names.
    package private(set) var names: [String] = []
    /// Spreadsheets write semicolons or tabs where the comma is the decimal separator.
    private var mayHaveDecimalCommas = false

    init() {}

    init(_ names: [String], known: [String], separator: UInt8) {
        let spellings = Dictionary(known.map { (Self.key($0), $0) }) { first, _ in first }
        self.names = names.map { spellings[Self.key($0)] ?? $0 }
        mayHaveDecimalCommas = separator != UInt8(ascii: ",")
    }

    /// The index of the first column with this known name.
    package subscript(name: String) -> Int? { names.firstIndex(of: name) }

    /// The names that an earlier column has too.
    package var repeated: [String] {
        var seen: Set<String> = []
        return names.filter { !seen.insert($0).inserted }
    }

    /// Reads a decimal amount of this file like `Money.minorUnits`. It takes a decimal comma where that has only one
    /// meaning, and never a separator of thousands. It takes `52` and `52.5` too, which spreadsheets make of `52.00` and
    /// `52.50`.
    package func minorUnits(
        _ text: String, in currency: CurrencyCode, range: ClosedRange<UInt64> = 0...UInt64.max
    ) throws(MoneyError) -> UInt64 {
        var text = text
        if mayHaveDecimalCommas {
            let parts = text.split { $0 == "." || $0 == "," }
            if parts.count == 2, parts[0].count <= 3, parts[0] != "0", parts[1].count == 3, currency.places == 3 {
                throw MoneyError(kind: .thousands, currency: currency)
            }
            if parts.count == 2 { text = String(text.map { $0 == "," ? "." : $0 }) }
        }
        if let units = DecimalAmount.units(text, places: currency.places) {
            text = Money(units, currency: currency.number).decimal
        }
        return try Money.minorUnits(text, in: currency, range: range)
    }

    /// Reads a number of this file that is not negative. `nil` = it is none, or could have a separator of thousands.
    package func number(_ text: String) -> Double? {
        let parts: [Substring] = text.split { $0 == "." || $0 == "," }
        let mayBeThousands: Bool = parts.count == 2 && parts[0].count <= 3 && parts[0] != "0" && parts[1].count == 3
        guard !(mayBeThousands && mayHaveDecimalCommas), !text.lowercased().contains("x"),
            let value = Double(mayHaveDecimalCommas ? String(text.map { $0 == "," ? "." : $0 }) : text)
        else { return nil }
        return value.isFinite && value >= 0 ? value : nil
    }

    /// Whether people, pandas or R give this name to the column that numbers the rows.
    static func isIndex(_ name: String) -> Bool { ["", "#", "...1"].contains(name) || name.hasPrefix("Unnamed: 0") }

    private static func key(_ name: String) -> String {
        name.lowercased().filter { !$0.isWhitespace && !"_-.".contains($0) }
    }
}
