import SuanpanClearingModel
import SuanpanText

/// What the banks behind the gateways have seen in a run, and what the ledger has.
package struct GatewayObservations: Sendable {
    /// One id, as its sender knows it.
    package struct Payment: Sendable {
        let debtor, creditor: ParticipantID
        let amount: UInt64
        /// Each final outcome that a gateway has returned, with its window.
        package var outcomes: [Outcome] = []

        package init(debtor: ParticipantID, creditor: ParticipantID, amount: UInt64) {
            self.debtor = debtor
            self.creditor = creditor
            self.amount = amount
        }
    }

    package struct Outcome: Hashable, Sendable {
        let name: String
        let window: WindowID?
        package init(_ name: String, window: WindowID?) {
            self.name = name
            self.window = window
        }

        var isAccepted: Bool { name == "accepted" }
    }

    /// A debit or a credit of one bank.
    package struct Booking: Hashable, Sendable {
        let bank: ParticipantID
        let id: String
        let isDebit: Bool
        let amount: UInt64
        let window: WindowID?

        package init(bank: ParticipantID, id: String, isDebit: Bool, amount: UInt64, window: WindowID?) {
            self.bank = bank
            self.id = id
            self.isDebit = isDebit
            self.amount = amount
            self.window = window
        }

        var text: String { "the \(isDebit ? "debit" : "credit") \(id) of participant \(bank)" }
    }

    package var payments: [String: Payment] = [:]
    /// Events come at least once, so a repeated one counts once.
    package var events: Set<Booking> = []
    package var statements: [Booking] = []
    /// The sum of these banks' debits in the closed windows, as the nodes report it without a gateway.
    package var ledgerDebits: UInt64 = 0
    /// Responses that no correct gateway gives, and steps of the check that failed.
    package var errors: [String] = []
    /// Requests that were sent again, because they got no response or no outcome.
    package var retries = 0
    /// Payments of the old business day that were sent again in the new one.
    package var retriesAcrossDays = 0

    package init() {}
}

/// Whether the banks behind the gateways agree with the ledger. It follows from `GatewayObservations` and the files of
/// the cluster.
package struct GatewayCheck: Codable, Hashable, Sendable {
    package enum Invariant: String, CaseIterable, Codable, CodingKeyRepresentable, Sendable {
        case paidOnce, sameOutcome, eventsEqualStatements, responses, privacy

        var text: String {
            switch self {
            case .paidOnce: "each accepted id is paid once, and no other"
            case .sameOutcome: "a final outcome never changes"
            case .eventsEqualStatements: "each bank's events equal its statements"
            case .responses: "each request gets a correct response in the end"
            case .privacy: "no name or account number is in a node's files or in a log"
            }
        }
    }

    package struct Violations: Codable, Hashable, Sendable {
        package let count: Int
        package let first: String
    }

    package let sent, retries, retriesAcrossDays: Int
    /// How many ids have each outcome.
    package let outcomes: [String: Int]
    /// Has only the invariants that do not hold.
    package let violations: [Invariant: Violations]

    /// - Parameter leaks: the files with personal data that must have none.
    package init(_ observed: GatewayObservations, leaks: [String]) {
        let payments = observed.payments
        let stated = Set(observed.statements)
        let found: [Invariant: [String]] = [
            .paidOnce: Self.wrongBookings(observed),
            .sameOutcome: payments.filter { Set($0.value.outcomes).count > 1 }.map { id, payment in
                "\(id) was \(payment.outcomes.map(\.name).joined(separator: ", then "))"
            },
            .eventsEqualStatements: stated.subtracting(observed.events).map { "\($0.text) has no event" }
                + observed.events.subtracting(stated).map { "\($0.text) is in no statement" },
            .responses: observed.errors + payments.filter(\.value.outcomes.isEmpty).map { "\($0.key) has no outcome" },
            .privacy: leaks,
        ]
        violations = found.compactMapValues { texts in texts.min().map { Violations(count: texts.count, first: $0) } }
        outcomes = Dictionary(payments.values.compactMap(\.outcomes.first).map { ($0.name, 1) }, uniquingKeysWith: +)
        sent = payments.count
        retries = observed.retries
        retriesAcrossDays = observed.retriesAcrossDays
    }

    /// Compares the statements with what the senders were told, and with the ledger.
    private static func wrongBookings(_ observed: GatewayObservations) -> [String] {
        var due: Set<GatewayObservations.Booking> = []
        for (id, payment) in observed.payments {
            guard let outcome = payment.outcomes.first, outcome.isAccepted else { continue }
            for (bank, isDebit) in [(payment.debtor, true), (payment.creditor, false)] {
                due.insert(.init(bank: bank, id: id, isDebit: isDebit, amount: payment.amount, window: outcome.window))
            }
        }
        let booked = Dictionary(grouping: observed.statements) { $0 }.mapValues(\.count)
        var texts = due.union(booked.keys).compactMap { booking -> String? in
            let count = booked[booking] ?? 0
            let wanted = due.contains(booking) ? 1 : 0
            return count == wanted ? nil : "\(booking.text) is booked \(count.counted("time")) instead of \(wanted)"
        }
        let debits = due.filter(\.isDebit).reduce(0) { $0 + $1.amount }
        if debits != observed.ledgerDebits {
            texts.append("the senders know debits of \(debits), and the ledger has \(observed.ledgerDebits)")
        }
        return texts
    }

    /// The results of the check, as lines for people.
    var lines: [String] {
        let counts = outcomes.sorted { $0.key < $1.key }.map { "\($0.value.grouped) \($0.key)" }
        let result = violations.isEmpty ? "each id paid once, events equal statements" : "not correct"
        return ["\(sent.grouped) sent: \(counts.joined(separator: ", "))", "\(retries.grouped) retries; \(result)"]
    }
}
