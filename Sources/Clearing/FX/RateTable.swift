import SuanpanClearingModel
import SuanpanText

/// The content of `rates.csv`: all rates that the FX provider ever had. The file only grows.
///
/// A line is a rate, or a *ruling* that confirms or voids an earlier rate: see docs/reference/files.md, "Rates".
package struct RateTable: Sendable {
    package static let columns = [
        "validFrom", "from", "to", "numerator", "denominator", "feeBasisPoints", "freeUpTo", "largest",
    ]

    /// A rate of the file, and what has become of it.
    private struct Entry {
        let rate: Rate
        let line: Int
        /// `nil` = it waits for its confirmation, or was voided before it began.
        var begins: WallTime?
        var voidFrom: WallTime?
    }

    /// In the order of the file.
    package private(set) var rates: [Rate] = []
    /// All lines, and the time before which each must have been read.
    private var lines: [(number: Int, fields: [String], due: WallTime)] = []
    /// By the numbers of both currencies, oldest first.
    private var histories: [[UInt16]: [Entry]] = [:]

    /// - Parameter rates: the rates of each pair oldest first. All count as confirmed.
    package init(_ rates: [Rate] = []) {
        for (index, rate) in rates.enumerated() { append(rate, line: index + 2, isConfirmed: true) }
    }

    /// - Throws: the first error of the file.
    package init(csv bytes: [UInt8]) throws(FileError) {
        var errors: [FileError] = []
        let table = CSVTable(utf8: try TextEncoding.utf8(bytes), known: Self.columns, comments: .all, errors: &errors)
        if let error = errors.first { throw error }
        guard table.columns.names == Self.columns else {
            throw FileError(line: 1, reason: "the header must be \(Self.columns.joined(separator: ","))")
        }
        if table.mayBeCut, let last = table.rows.last?.last { throw last.error("end this line: it may be cut") }
        for row in table.rows {
            if ["confirm", "void"].contains(where: row[3].text.spells) {
                try rule(row)
            } else {
                try add(row, table.columns)
            }
        }
    }

    private mutating func add(_ row: [CSVTable.Field], _ header: CSVHeader) throws(FileError) {
        let rate = try Rate(row, header)
        let history = histories[[rate.from.number, rate.to.number]] ?? []
        if let last = history.last(where: { $0.begins != nil })?.begins, last >= rate.validFrom {
            throw row[0].error("give a time after \(last.utc), when this pair's last rate began")
        }
        // A voided rate is no measure, unless the pair has had no other.
        let last = history.last { $0.begins != nil && $0.voidFrom == nil } ?? history.last { $0.begins != nil }
        append(rate, line: row[0].line, isConfirmed: last.map { rate.isNear($0.rate) } ?? true)
    }

    private mutating func append(_ rate: Rate, line: Int, isConfirmed: Bool) {
        rates.append(rate)
        lines.append((line, rate.fields, rate.validFrom))
        let entry = Entry(rate: rate, line: line, begins: isConfirmed ? rate.validFrom : nil)
        histories[[rate.from.number, rate.to.number], default: []].append(entry)
    }

    private mutating func rule(_ row: [CSVTable.Field]) throws(FileError) {
        guard let time = WallTime(utc: row[0].text) else { throw row[0].error("give \(WallTime.form)") }
        let pair = row[1...2].map { CurrencyCode(text: $0.text)?.number ?? 0 }
        let named = WallTime(utc: row[4].text)
        guard let named, var history = histories[pair],
            let index = history.lastIndex(where: { $0.rate.validFrom == named })
        else {
            throw row[4].error("give the validFrom of an earlier rate of this pair")
        }
        let isVoid = row[3].text.spells("void")
        if isVoid {
            history[index].voidFrom = min(history[index].voidFrom ?? time, time)
            if history[index].begins ?? .zero > time { history[index].begins = nil }
        } else if history[index].begins == nil {
            guard index == history.count - 1, history[index].voidFrom == nil else {
                throw row[4].error("this rate is voided, or a later one has replaced it")
            }
            history[index].begins = max(time, history[index].rate.validFrom)
        }
        histories[pair] = history
        // Whoever voids a wrong rate is in a hurry. So that line is taken even if its time has passed.
        let rate = history[index].rate
        let fields = [time.utc, rate.from.letters, rate.to.letters, isVoid ? "void" : "confirm", named.utc, "", "", ""]
        lines.append((row[0].line, fields, isVoid ? WallTime(.max) : time))
    }

    /// Obeys the `void` lines of a file that is refused otherwise. No other mistake may keep a wrong rate in force.
    mutating func void(by bytes: [UInt8]) {
        var errors: [FileError] = []
        let taken = lines
        for row in CSVTable(
            utf8: (try? TextEncoding.utf8(bytes)) ?? bytes, known: Self.columns, comments: .all, errors: &errors
        ).rows
        where row.count > 4 && row[3].text.spells("void") {
            try? rule(row)
        }
        lines = taken
    }

    /// Says which rate waits for its confirmation, if there is one.
    var unconfirmed: FileError? {
        let waiting = histories.values.compactMap(\.last).filter { $0.begins == nil && $0.voidFrom == nil }
        return waiting.min { $0.line < $1.line }.map {
            let ruling = "TIME,\($0.rate.from.letters),\($0.rate.to.letters),confirm,\($0.rate.validFrom.utc),,,"
            let advice = "append '\(ruling)' with a time in the future, or the same with 'void'"
            return FileError(
                line: $0.line, reason: "this rate differs from the last by over 10%, and is not in force: \(advice)")
        }
    }

    package var csv: String {
        var writer = CSVWriter(Self.columns)
        for line in lines { writer.append(line.fields) }
        return writer.text
    }

    /// Checks that this table changes nothing that an older one has said about any moment up to `time`.
    package func check(continues old: RateTable, usedUntil time: WallTime) throws(FileError) {
        if let index = old.lines.indices.first(where: { $0 >= lines.count || lines[$0].fields != old.lines[$0].fields })
        {
            throw FileError(
                line: old.lines[index].number, reason: "this rate was changed or removed: only append new rates")
        }
        if let late = lines.dropFirst(old.lines.count).first(where: { $0.due <= time }) {
            throw FileError(
                line: late.number, field: Self.columns[0],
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

    /// The rates that were valid at some moment of this span, in microseconds, and are not void at its end.
    private func rates(from: UInt16, to: UInt16, within span: UInt64, before time: WallTime) -> [Rate] {
        var found: [Rate] = []
        for entry in (histories[[from, to]] ?? []).reversed() {
            guard let begins = entry.begins, begins <= time else { continue }
            if entry.voidFrom.map({ time < $0 }) ?? true { found.append(entry.rate) }
            if begins.rawValue + span <= time.rawValue { break }
        }
        return found.reversed()
    }
}

extension Rate {
    /// Whether the payer's money buys within 10% as much as at the other rate, both with and without the fees.
    fileprivate func isNear(_ other: Rate) -> Bool {
        [(0, 0), (fee, other.fee)].allSatisfy { (own: UInt64, theirs: UInt64) in
            let now = UInt128(denominator) * UInt128(other.numerator) * UInt128(10_000 + theirs)
            let before = UInt128(other.denominator) * UInt128(numerator) * UInt128(10_000 + own)
            return (max(now, before) - min(now, before)) * 10 <= before
        }
    }

    /// The fields of the rate's line in the rate file.
    package var fields: [String] {
        [
            validFrom.utc, from.letters, to.letters, "\(numerator)",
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
        let time = try read(0, WallTime.form, WallTime.init(utc:))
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
    fileprivate static let form = "a time in UTC, as in 2026-11-23T09:00:00Z"
    fileprivate var utc: String { "\(date)T\(timeOfDay.prefix(8))Z" }

    /// Also reads `2026-11-23 09:00:00+00:00`, as pandas and databases write it. A time without its zone is ambiguous.
    package init?(utc text: String) {
        guard
            let (_, date, hour, minute, second) = text.wholeMatch(
                of: #/(.+)[Tt ](\d\d?):(\d\d):(\d\d)(?:[Zz]|\+00(?::00)?)/#)?.output,
            let day = BusinessDay(text: date), let hour = Int(hour), let minute = Int(minute), let second = Int(second),
            hour < 24, minute < 60, second < 60
        else { return nil }
        self.init(milliseconds: UInt64(Int(day.rawValue) * 86_400 + hour * 3_600 + minute * 60 + second) * 1_000)
    }
}
