import SuanpanClearingModel
import SuanpanText

/// The content of `rates.csv`: all rates that the FX provider ever had. The file only grows.
package struct RateTable: Sendable {
    package static let columns = [
        "validFrom", "from", "to", "numerator", "denominator", "feeBasisPoints", "freeUpTo", "largest",
    ]

    /// In the order of the file, and the line of each.
    package private(set) var rates: [Rate] = []
    private var lines: [Int] = []
    /// By the numbers of both currencies, oldest first.
    private var histories: [[UInt16]: [Rate]] = [:]

    /// - Parameter rates: those of each pair oldest first.
    package init(_ rates: [Rate] = []) {
        for (index, rate) in rates.enumerated() { append(rate, line: index + 2) }
    }

    /// - Throws: the first error of the file.
    package init(csv bytes: [UInt8]) throws(FileError) {
        var errors: [FileError] = []
        let table = CSVTable(bytes: bytes, known: Self.columns, hasComments: true, errors: &errors)
        if let error = errors.first { throw error }
        guard table.columns.names == Self.columns else {
            throw FileError(line: 1, reason: "the header must be \(Self.columns.joined(separator: ","))")
        }
        for row in table.rows {
            let rate = try Rate(row, table.columns)
            if let last = histories[[rate.from.number, rate.to.number]]?.last, last.validFrom >= rate.validFrom {
                throw row[0].error("give a time after \(last.fields[0]), when this pair's last rate began")
            }
            append(rate, line: row[0].line)
        }
    }

    private mutating func append(_ rate: Rate, line: Int) {
        rates.append(rate)
        lines.append(line)
        histories[[rate.from.number, rate.to.number], default: []].append(rate)
    }

    package var csv: String {
        var writer = CSVWriter(Self.columns)
        for rate in rates { writer.append(rate.fields) }
        return writer.text
    }

    /// Checks that this table changes nothing that an older one has said about any moment up to `time`.
    package func check(continues old: RateTable, usedUntil time: WallTime) throws(FileError) {
        if let index = old.rates.indices.first(where: { $0 >= rates.count || rates[$0] != old.rates[$0] }) {
            throw FileError(line: old.lines[index], reason: "this rate was changed or removed: only append new rates")
        }
        if let index = rates.indices.dropFirst(old.rates.count).first(where: { rates[$0].validFrom <= time }) {
            throw FileError(
                line: lines[index], field: Self.columns[0],
                reason: "the old rates were in use until \(time.timeOfDay) UTC: a new rate must begin in the future")
        }
    }

    /// The quote at the rate that is valid at `time`.
    ///
    /// - Parameter amount: what the payee gets, in minor units of `to`.
    package func quote(amount: UInt64, from: UInt16, to: UInt16, at time: WallTime) throws(QuoteError) -> Quote {
        guard let rate = rates(from: from, to: to, within: 0, before: time).last else {
            throw .noRate(from: from, to: to)
        }
        return try rate.quote(amount, at: time)
    }

    /// Why the price is no quote at a rate that was valid in the ten minutes before `time`; `nil` = it is one.
    ///
    /// - Parameter time: the ledger time of the source leg. So each try of the provider comes to the same result.
    package func refusal(ofPrice price: UInt64, amount: UInt64, from: UInt16, to: UInt16, at time: WallTime)
        -> QuoteError?
    {
        func wasQuoted(within span: UInt64) -> Bool {
            rates(from: from, to: to, within: span, before: time).contains {
                (try? $0.quote(amount, at: time))?.price == price
            }
        }
        if wasQuoted(within: Quote.lifetime) { return nil }
        do {
            let now = Money(try quote(amount: amount, from: from, to: to, at: time).price, currency: from)
            return wasQuoted(within: 86_400_000_000) ? .expired(now: now) : .wrongPrice(now: now)
        } catch {
            return error
        }
    }

    /// The rates that were valid at some moment of this span, in microseconds.
    private func rates(from: UInt16, to: UInt16, within span: UInt64, before time: WallTime) -> ArraySlice<Rate> {
        let history = histories[[from, to]] ?? []
        guard let last = history.lastIndex(where: { $0.validFrom <= time }) else { return [] }
        return history[(history.lastIndex { $0.validFrom.rawValue + span <= time.rawValue } ?? 0)...last]
    }
}

extension Rate {
    /// Its line of the file.
    package var fields: [String] {
        [
            "\(validFrom.date)T\(validFrom.timeOfDay.prefix(8))Z", from.letters, to.letters, "\(numerator)",
            "\(denominator)", "\(fee)", Money(freeUpTo, currency: to.number).decimal,
            Money(largest, currency: to.number).decimal,
        ]
    }

    fileprivate init(_ row: [CSVTable.Field], _ header: CSVHeader) throws(FileError) {
        func read<Value>(_ index: Int, _ form: String, _ value: (String) -> Value?) throws(FileError) -> Value {
            if let value = value(row[index].text) { return value }
            throw row[index].error("give \(form)", name: RateTable.columns[index])
        }
        func number(_ index: Int, in range: ClosedRange<UInt64>) throws(FileError) -> UInt64 {
            try read(index, "a whole number from \(range.lowerBound) to \(range.upperBound)") {
                UInt64($0).flatMap { range ~= $0 ? $0 : nil }
            }
        }
        let time = try read(0, "a time in UTC, as in 2026-11-23T09:00:00Z", WallTime.init(utc:))
        let from = try read(1, "a currency, as in EUR", CurrencyCode.init(text:))
        let to = try read(2, "another currency, as in CNY") { CurrencyCode(text: $0).flatMap { $0 == from ? nil : $0 } }
        func amount(_ index: Int) throws(FileError) -> UInt64 {
            do {
                return try header.minorUnits(row[index].text, in: to, range: 0...Limits.maximumAmount)
            } catch {
                throw row[index].error("\(error)", name: RateTable.columns[index])
            }
        }
        try self.init(
            validFrom: time, from: from, to: to, numerator: number(3, in: Self.terms),
            denominator: number(4, in: Self.terms), fee: number(5, in: Self.fees), freeUpTo: amount(6),
            largest: amount(7))
    }
}

extension WallTime {
    fileprivate init?(utc text: String) {
        let numbers = text.split { !$0.isNumber }.compactMap { UInt16($0).map(Int.init) }
        guard numbers.count == 6, let day = BusinessDay(year: numbers[0], month: numbers[1], day: numbers[2]) else {
            return nil
        }
        let seconds = Int(day.rawValue) * 86_400 + numbers[3] * 3_600 + numbers[4] * 60 + numbers[5]
        self.init(milliseconds: UInt64(seconds) * 1_000)
        guard text == "\(date)T\(timeOfDay.prefix(8))Z" else { return nil }
    }
}
