import SuanpanClearingModel
import SuanpanReports
import SuanpanText
import SuanpanWire
import SuanpanWorkload

/// What a sample of the notifications shows: the latest payments, and how the banks respond.
///
/// A short sample would have only the fastest responses. So some authorisation requests are kept, and their outcomes
/// are queried later.
package struct PaymentSample: Sendable {
    /// What became of a payment that needed a bank. `milliseconds` is `nil` if the bank has not responded.
    private typealias Response = (time: WallTime, milliseconds: Double?)

    private struct Bank {
        let id: ParticipantID
        let isOffline: Bool
        let isSlow: Bool
        let requests: Int
        let medianMs: Double?

        var rank: Int { isOffline ? 0 : isSlow ? 1 : 2 }
    }

    private static let mostPayments = 12
    private static let shownBanks = 4
    /// Between two polls, so many requests of so many banks are kept.
    private static let keptRequests = 4
    private static let keptBanks = 50
    /// Half of the usual response timeout.
    private static let slowMs = 500.0

    /// The newest first.
    private var latest: [PaymentNotification] = []
    private var requests: [ParticipantID: [PaymentNotification]] = [:]
    private var responses: [ParticipantID: [Response]] = [:]
    /// How many authorisation requests to each bank all samples have had.
    private var seen: [ParticipantID: Int] = [:]

    package init() {}

    package mutating func add(_ lines: [PaymentNotification]) {
        var ended: [PaymentNotification] = []
        for line in lines where line.payment.kind?.isPayment == true {
            guard line.decision.outcome == .reserved else {
                ended.append(line)
                if line.decision.outcome?.blamesBank == true { note(line, nil) }
                continue
            }
            guard let bank = line.payment.authoriser else { continue }
            seen[bank, default: 0] += 1
            guard requests[bank] != nil || requests.count < Self.keptBanks else { continue }
            if requests[bank, default: []].count < Self.keptRequests { requests[bank, default: []].append(line) }
        }
        let new = ended.suffix(Self.mostPayments).filter { line in !latest.contains { $0.payment.id == line.payment.id }
        }
        let all = (new.reversed() + latest).sorted { $0.decision.ledgerTime > $1.decision.ledgerTime }
        latest = Array(all.prefix(Self.mostPayments))
    }

    /// The authorisation requests whose outcomes are wanted. They go back to `resolve`.
    package mutating func takeRequests() -> [PaymentNotification] {
        defer { requests = [:] }
        return Array(requests.values.joined())
    }

    package mutating func resolve(_ requests: [PaymentNotification], _ decisions: [Decision], now: WallTime) {
        for (request, end) in zip(requests, decisions) where end.status == .decided {
            guard let outcome = end.outcome, outcome != .voided else { continue }
            if outcome == .reserved {
                add([request])
            } else {
                let micros = Double(end.ledgerTime.rawValue) - Double(request.decision.ledgerTime.rawValue)
                note(PaymentNotification(end, request.payment), outcome.blamesBank ? nil : micros / 1e3)
            }
        }
        let oldest = Double(max(now, latest.first?.decision.ledgerTime ?? now).rawValue) - Traffic.seconds * 1e6
        responses = responses.mapValues { $0.filter { Double($0.time.rawValue) > oldest } }.filter { !$0.value.isEmpty }
    }

    private mutating func note(_ line: PaymentNotification, _ milliseconds: Double?) {
        guard let bank = line.payment.authoriser else { return }
        responses[bank, default: []].append((line.decision.ledgerTime, milliseconds))
    }

    /// The banks: the ones with a problem first, then the busiest.
    private var banks: [Bank] {
        responses.map { id, all in
            let times = all.compactMap(\.milliseconds)
            // A bank that is back is no longer slow because of its outage.
            let recent = all.sorted { $0.time < $1.time }.suffix(Self.keptRequests)
            return Bank(
                id: id, isOffline: recent.suffix(2).allSatisfy { $0.milliseconds == nil },
                isSlow: 2 * recent.count { $0.milliseconds ?? .infinity >= Self.slowMs } >= recent.count,
                requests: seen[id] ?? 0, medianMs: times.median)
        }.sorted { ($0.rank, $1.requests, $0.id) < ($1.rank, $0.requests, $1.id) }
    }

    package func banks(_ names: [ParticipantID: String], isReadOnly: Bool) -> Markup {
        let banks = banks
        guard !banks.isEmpty else { return "<p class='soft'>No payment has needed authorisation.</p>\n" }
        let rows = banks.prefix(Self.shownBanks).map { bank -> Markup in
            let state = [Mark.bad.around("offline"), Mark.doubt.around("slow"), Mark.good.around("online")][bank.rank]
            let time = bank.isOffline ? nil : bank.medianMs.map(Readable.milliseconds)
            let id = bank.id.description
            let fault: Markup = "<button class='link' data-bank='\(id)' data-name='bank \(id)'>fault…</button>"
            return """
                <tr data-key='\(id)'>\(names.cell(bank.id))<td>\(state)</td><td class='number'>\(time ?? "–")</td>\
                <td class='number'>\(isReadOnly ? "" : fault)</td></tr>

                """
        }
        let offline = banks.count { $0.rank == 0 }
        let slow = banks.count { $0.rank == 1 }
        let sum = "\(banks.count.counted("bank")) in the sample: \(offline.grouped) offline, \(slow.grouped) slow."
        return "\(Markup.table(["bank", "state"], numbers: ["median response", ""], rows))<p class='soft'>\(sum)</p>\n"
    }

    package func payments(_ names: [ParticipantID: String]) -> Markup {
        guard !latest.isEmpty else { return "<p class='soft'>There is no payment yet.</p>\n" }
        let rows = latest.map { line -> Markup in
            let payment = line.payment
            let outcome = line.decision.outcome
            let id = payment.id.description
            return """
                <tr data-key='\(id)'><td><button class='link' data-trace='\(id)' title='Trace \(id)'>\
                \(String(line.decision.ledgerTime.timeOfDay.prefix(8)))</button></td>\
                \(names.cell(payment.id.debtor))\(names.cell(payment.creditor))\
                <td>\((outcome == .accepted ? Mark.good : .bad).around(outcome?.words ?? "unknown"))</td>\
                <td class='number'>\(payment.money.description)</td></tr>

                """
        }
        return .table(["UTC", "debtor", "creditor", "outcome"], numbers: ["amount"], rows)
    }
}
