import SuanpanClearingModel
import SuanpanGatewayModel
import SuanpanText

/// The beliefs of a user's program, read from its journal (docs/reference/journal.md).
struct ProgramJournal {
    enum Belief { case paid, failed, open }

    /// One id under which the program has sent an order.
    struct Attempt {
        let order: String
        let id: PaymentID
        /// The number of the first line with each belief.
        var lines: [Belief: Int]

        var ledgerID: String { "\(id.transaction)" }
        var firstLine: Int { lines.values.min() ?? 0 }

        func repeatsWithAnotherDate(_ first: Attempt) -> Bool {
            firstLine > first.firstLine && id.reference == first.id.reference
                && id.transaction.day != first.id.transaction.day
        }
    }

    /// The amount that one line gives for a payment.
    struct Amount {
        let ledgerID: String
        /// In minor units.
        let units: UInt128
        let line: Int
        /// The position in `attempts`; `nil` for a booking.
        let attempt: Int?
    }

    private struct WrongLine: Error, CustomStringConvertible { let description: String }

    private static let keys = ["order", "id", "outcome", "booking", "amount", "amountDecimal", "note"]
    private static let wrongUnits = WrongLine(
        description: #"needs whole minor units for 'amount': write 19.99 as "1999", or as 'amountDecimal'"#)

    /// In the order of their first lines.
    private(set) var attempts: [Attempt] = []
    /// The numbers of the lines that book a credit, by the ledger's id.
    private(set) var bookings: [String: [Int]] = [:]
    /// In the order of their lines.
    private(set) var amounts: [Amount] = []
    /// What is wrong with each line that cannot be read.
    private(set) var errors: [String] = []
    private var positions: [TransactionID: [Int]] = [:]

    /// - Parameter senders: the participants for which the program acts.
    init(_ lines: [String], senders: [ParticipantID]) {
        for (number, line) in zip(1..., lines) where !line.allSatisfy({ $0.isWhitespace || $0 == "\u{FEFF}" }) {
            do {
                try add(Self.fields(of: line), line: number, senders: senders)
            } catch {
                errors.append("line \(number) \(error): \(line.shortened(to: 120))")
            }
        }
    }

    var isEmpty: Bool { attempts.isEmpty && bookings.isEmpty && errors.isEmpty }

    private static func fields(of line: String) throws -> [String: String] {
        guard case .object(let object) = try? JSONValue(Array(line.utf8)) else {
            throw WrongLine(description: "is no JSON object")
        }
        var fields: [String: String] = [:]
        for (key, value) in object.sorted(by: { $0.key < $1.key }) where key != "note" {
            guard keys.contains(key) else { throw WrongLine(description: "has an unknown key '\(key)'") }
            switch value {
            case .text(let text): fields[key] = text.isEmpty ? nil : text
            // Swift prints the shortest text that gives the same `Double`, so the number 19.99 becomes "19.99".
            case .number(let number) where key == "amountDecimal": fields[key] = "\(number)"
            // Two larger numbers may be the same `Double`.
            case .number(let number) where number == number.rounded() && abs(number) < 0x1p53:
                fields[key] = "\(Int(number))"
            case .null: break
            case .number where key == "amount": throw wrongUnits
            default: throw WrongLine(description: "needs a string for '\(key)'")
            }
        }
        return fields
    }

    private mutating func add(_ fields: [String: String], line: Int, senders: [ParticipantID]) throws {
        guard let text = fields["booking"] ?? fields["id"] else {
            throw WrongLine(description: "has neither 'id' nor 'booking'")
        }
        guard let id = PaymentID(text) else { throw WrongLine(description: "needs an id like \(PaymentID.form)") }
        let stated = try Self.amounts(in: fields)
        func addAmounts(of attempt: Int?) {
            amounts += stated.map { Amount(ledgerID: "\(id.transaction)", units: $0, line: line, attempt: attempt) }
        }
        guard fields["booking"] == nil else {
            if let key = ["order", "id", "outcome"].first(where: fields.keys.contains) {
                throw WrongLine(description: "has '\(key)' beside 'booking': give a booking a line of its own")
            }
            addAmounts(of: nil)
            return bookings["\(id.transaction)", default: []].append(line)
        }
        guard senders.contains(id.transaction.instructing) else {
            throw WrongLine(description: "has an id that $SUANPAN_PARTICIPANT (\(senders[0])) does not instruct")
        }
        let belief = try Self.belief(fields["outcome"])
        let order = fields["order"]
        if let known = positions[id.transaction]?.last(where: { order == nil || attempts[$0].order == order }) {
            addAmounts(of: known)
            return attempts[known].lines.merge([belief: line], uniquingKeysWith: min)
        }
        guard let order else { throw WrongLine(description: "has a new id, but no 'order'") }
        addAmounts(of: attempts.count)
        positions[id.transaction, default: []].append(attempts.count)
        attempts.append(Attempt(order: order, id: id, lines: [belief: line]))
    }

    /// The run's banks have a currency with two decimal places.
    private static func amounts(in fields: [String: String]) throws -> [UInt128] {
        let wrongDecimal = WrongLine(description: #"needs an amount like "19.99" for 'amountDecimal'"#)
        return try [("amount", 0, wrongUnits), ("amountDecimal", 2, wrongDecimal)].compactMap { key, places, error in
            guard let text = fields[key] else { return nil }
            guard let units = DecimalAmount.units(text, places: places) else { throw error }
            return units
        }
    }

    /// Takes the `status` and the `outcome` of the gateway's responses too.
    private static func belief(_ outcome: String?) throws -> Belief {
        switch outcome {
        case "paid", Outcome.accepted.name: .paid
        case nil, "unknown", "pending", Outcome.reserved.name, Outcome.dayNotOpen.name: .open
        case "failed", "rejected": .failed
        case _ where Outcome.allCases.contains { $0.name == outcome }: .failed
        default: throw WrongLine(description: "needs the outcome accepted, rejected or unknown")
        }
    }
}
