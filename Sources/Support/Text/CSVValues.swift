import SuanpanClearingModel

// The rules for values that all CSV files share. `CSVHeader.minorUnits` has those for amounts.

extension CurrencyCode {
    /// Reads the letters in any case, or the number: `CNY`, `cny` or `156`.
    package init?(text: String) {
        if let number = UInt16(text) { self.init(number: number) } else { self.init(letters: text.uppercased()) }
    }
}

extension BusinessDay {
    package static let textForm = "a date that begins with the year, as in 20261123 or 2026-11-23"

    /// Reads `20270108`, `2027-01-08` or `2027/1/8`. With the year last, day and month could be swapped.
    package init?(text: some StringProtocol) {
        let parts = text.split { "-/.".contains($0) }.map { Int($0) ?? 0 }
        if parts.count == 3 {
            self.init(year: parts[0], month: parts[1], day: parts[2])
        } else {
            self.init(compactText: text)
        }
    }
}

extension StringProtocol {
    /// Whether this is the word, in any letter case.
    package func spells(_ word: String) -> Bool { lowercased() == word.lowercased() }
}

extension String {
    /// What spreadsheets in several languages, pandas, R and databases write for a value that is missing.
    private static let placeholders: Set = [
        "nan", "nat", "na", "n/a", "#n/a", "#nv", "#n/d", "#n/b", "<na>", "null", "none", "\\n",
    ]

    /// Why this cell is no longer the account or reference that somebody has typed; `nil` = it may be. The reason does
    /// not quote it. An apostrophe in front says that the text is meant.
    package var spoilage: String? {
        let others = String(decoding: utf8.filter { !(0x30...0x39).contains($0) }, as: UTF8.self).uppercased()
        let remedy = "check it, and put ' in front if it is right"
        // A spreadsheet keeps 15 digits of a number.
        if ["E+", ".E+", ",E+"].contains(others) || others == ".E" && dropFirst().first == "."
            || isDigits && utf8.count > 15 && dropFirst(15).allSatisfy({ $0 == "0" })
        {
            return "a spreadsheet may have lost digits of this number: \(remedy)"
        }
        if [".", ","].contains(others), first?.isNumber == true, last == "0",
            reversed().first(where: { $0 != "0" }) == others.first
        {
            return "a spreadsheet or pandas has given this number decimals: \(remedy)"
        }
        if others.first == ",", wholeMatch(of: /\d{1,3}(,\d{3})+(\.0+)?/) != nil {
            return "a spreadsheet has given this number separators of thousands: \(remedy)"
        }
        let isErrorValue = first == "#" && "!?#".contains(last!) || hasPrefix("Err:")
        if isErrorValue || Self.placeholders.contains(lowercased()) {
            return "this is the mark of an error or of a missing value: \(remedy)"
        }
        return hasPrefix("=\"") ? "this is a spreadsheet's formula: write the text alone, with ' in front" : nil
    }
}
