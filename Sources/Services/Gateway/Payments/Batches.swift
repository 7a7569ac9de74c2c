import NIOHTTP1
import SuanpanClearingModel
import SuanpanClient
import SuanpanDigests
import SuanpanGatewayModel
import SuanpanGatewayStore
import SuanpanHTTP
import SuanpanISO20022
import SuanpanText
import SuanpanWire
import Synchronization

/// Payments in CSV files.
final class Batches: GatewayPart {
    let context: GatewayContext
    let submitter: Submitter
    /// The participants of the callers whose batches are running.
    private let uploading = Mutex<Set<ParticipantID>>([])
    /// A full batch takes 30 MB, however short its rows are.
    let turns = Turns(mostCallers: 3)

    init(context: GatewayContext, submitter: Submitter) {
        self.context = context
        self.submitter = submitter
    }

    /// The number of rows that are submitted at once. Other callers get their turns between two portions.
    private static let portion = 500

    private struct BatchSummary: JSONWritable {
        struct Total: Encodable {
            let count: Int
            let amount: String

            init(_ views: [PaymentView]) {
                count = views.count
                amount = String(views.reduce(0) { $0 + $1.record.amount })
            }
        }

        let currency: String
        let all, accepted, rejected, open: Total
        let warnings: [Problem.Field]
        var file, rejectedFile: String?
        /// The rows as payments. Only a preview has them.
        var rows: [PaymentView]?
        var needsTotal: Bool?

        init(_ batch: Batch, _ views: [PaymentView], warnings: [FileError]) {
            currency = batch.currency.letters
            all = Total(views)
            open = Total(views.filter { !$0.isFinal })
            accepted = Total(views.filter { $0.status == .accepted })
            rejected = Total(views.filter { $0.status == .rejected })
            self.warnings = warnings.map(Problem.Field.init)
        }

        func write(to json: inout JSONWriter) {
            json.object { json in
                json.field("accepted", encoding: accepted)
                json.field("all", encoding: all)
                json.field("currency", currency)
                json.field("file", file)
                json.field("needsTotal", needsTotal)
                json.field("open", encoding: open)
                json.field("rejected", encoding: rejected)
                json.field("rejectedFile", rejectedFile)
                json.field("rows", rows)
                json.field("warnings", encoding: warnings)
            }
        }
    }

    /// `POST /v1/batches`
    func pay(_ call: Call) async throws -> HTTPResponse {
        let debtor = try call.participant(call.query("participant"))
        let parties = call.parties
        try uploading.withLock {
            guard $0.isDisjoint(with: parties) else {
                throw Problem(.tooManyRequests, "another batch of yours is running: upload this one after it")
            }
            $0.formUnion(parties)
        }
        defer { uploading.withLock { $0.subtract(parties) } }
        return try await turns.run(for: call.holder) { try await pay(call, as: debtor) }
    }

    private func pay(_ call: Call, as debtor: ParticipantID) async throws -> HTTPResponse {
        let isPreview = try call.choice("preview", of: ["false", "true"]) == "true"
        let format = try call.choice("format", of: ["csv", "rejected", "json"])
        let confirmed = try call.number("confirm", in: 0...Batch.maximumRows) ?? 0
        let wait = try call.wait()
        let client = try call.member(debtor).client
        var batch = try await read(batch: call.csv(), of: debtor, with: client)
        if batch.rows.contains(where: \.isNumbered) { batch.paddedLengths = try await paddedLengths(for: batch) }
        guard let open = try await openDays(of: client.topology.slots.home(of: debtor)) else {
            throw Problem(.unavailable, "the cluster has no open business day yet: upload the file again")
        }
        let past = try await history(of: batch, open: open, with: client)
        let review = batch.review(past.history, open: open)
        guard review.mistakes.isEmpty else { throw Problem(.invalid, "nothing was sent", in: review.mistakes) }
        var views = zip(batch.rows, review.decisions).map { PaymentView($0.submission, $1) }
        let hasOpenRows = !views.allSatisfy(\.isFinal)
        if hasOpenRows, !isPreview || call.query("total") != nil { try batch.requireWhole(total: call.query("total")) }
        if isPreview {
            var summary = BatchSummary(batch, views, warnings: review.repeats)
            summary.rows = format == "json" ? views : nil
            summary.needsTotal = hasOpenRows && batch.needsTotal
            return HTTPResponse(json: summary)
        }
        // A number confirms only what the clerk has seen, not warnings that have come since.
        guard review.repeats.count <= confirmed else {
            let detail = "nothing was sent: to pay these rows again, add confirm=\(review.repeats.count) to the query"
            throw Problem(.possibleDuplicate, detail, in: review.repeats)
        }
        if hasOpenRows { try await keepPaddedLengths(of: batch) }

        var problems: [Int: Problem.Code] = [:]
        for start in stride(from: 0, to: views.count, by: Self.portion) {
            let rows = batch.rows[start...].prefix(Self.portion)
            // The review has judged the messages that it has seen. Another upload may have stored more since.
            let submissions = rows.map { row in
                var submission = row.submission
                submission.orderSequences = batch.orderSequences(of: row)
                submission.harmlessMessages = past.messages
                return submission
            }
            let results = await submitter.submit(submissions, wait: wait)
            for (index, result) in zip(rows.indices, results) where !views[index].isFinal {
                switch result {
                case .success(let view): views[index] = view
                // An earlier upload may still pay the row. So its status stays unknown.
                case .failure(let problem): problems[index] = problem.code
                }
            }
            // Each further portion would wait just as long for a cluster that is down.
            guard views[rows.indices].contains(where: \.isFinal) else { break }
        }
        // Rows are paid. So nothing may throw now, not even in a task that the gateway's stop has cancelled.
        var summary = BatchSummary(batch, views, warnings: review.repeats)
        let status: HTTPResponseStatus = summary.open.count == 0 ? .ok : .accepted
        let file = batch.file(of: views, problems: problems)
        let rejected = batch.rejectedFile(of: views)
        summary.file = file
        summary.rejectedFile = rejected
        let reasons = views.indices.map { problems[$0]?.rawValue ?? views[$0].reason }
        if format == "json" { return HTTPResponse(json: summary, status: status).with(reasons: reasons) }
        return HTTPResponse(format == "csv" ? file : rejected, type: "text/csv; charset=utf-8", status: status)
            .with(reasons: reasons)
    }

    private func read(batch bytes: [UInt8], of debtor: ParticipantID, with client: SuanpanClient) async throws -> Batch
    {
        guard let currency = CurrencyCode(number: try await client.position(of: debtor).currency) else {
            throw Problem(.notFound, "the cluster does not know participant \(debtor)")
        }
        let agents = try await agentCache.agents(of: self) { _ in false }
        return try Batch(bytes, debtor: debtor, currency: currency, key: key) {
            let found = agents.participants(Agent(identifier: $0), in: currency)
            return found.count == 1 ? found.first : nil
        }
    }

    // MARK: - Earlier uploads

    private struct Past {
        var history = Batch.History()
        /// What was found in the store.
        var messages: Set<Digest> = []
    }

    /// Each source has gaps. The inbox lags, and may have been lost. The cluster keeps few days. The store knows what
    /// a gateway may have sent, but no outcome.
    private func history(
        of batch: Batch, open: ClosedRange<BusinessDay>, with client: SuanpanClient
    ) async throws -> Past {
        var past = Past()
        let debtor = batch.debtor
        let days = open.lowerBound.before(UInt16(client.topology.retainedDays)).rawValue...open.upperBound.rawValue
        for attempt in Batch.attempts {
            let sequences = batch.sequences(ofAttempt: attempt, after: past.history)
            if sequences.isEmpty { break }
            var traces: [TransactionID: Batch.Trace] = [:]
            for line in try await inbox.lines(of: debtor, sequences: sequences) where line.decision.isFinal {
                let id = line.payment.id
                guard id.debtor == debtor, id.instructing == debtor, line.decision.outcome?.isKept == true else {
                    continue
                }
                traces[id] = Batch.Trace(decision: line.decision, record: line.payment)
            }
            let keys = try await storedKeys(of: debtor, sequences)
            let stored = Set(keys.map(\.id))
            let kept = days.flatMap { day in
                sequences.map {
                    TransactionID(debtor: debtor, instructing: debtor, day: BusinessDay(day), sequence: $0)
                }
            }
            let ids = Array(stored.union(kept))
            var decided: [TransactionID] = []
            var decisions: [Decision] = []
            for part in ids.parts(of: Self.portion) { decisions += try await client.query(Array(part)) }
            for (id, decision) in zip(ids, decisions) {
                // The inbox may not know yet that the cluster has lost the payment.
                let isSame = decision.status == .decided && decision.outcome == traces[id]?.decision?.outcome
                if traces[id] != nil, isSame || decision.status == .expired { continue }
                traces[id] = nil
                if decision.status == .decided { decided.append(id) }
                if stored.contains(id) { traces[id] = Batch.Trace(decision: decision) }
            }
            for start in stride(from: 0, to: decided.count, by: 100) {
                let ids = decided[start...].prefix(100)
                for (id, reply) in zip(ids, await client.send(all: ids.map { FetchRequest($0) })) {
                    traces[id] = Batch.Trace(decision: try reply.get().decision, record: try reply.get().payment)
                }
            }
            let unsettled = keys.filter { traces[$0.id]?.record == nil }
            for part in unsettled.parts(of: 100) {
                for (key, bytes) in zip(part, try await messages.get(Array(part))) {
                    guard let whole = bytes.flatMap({ try? Message(json: $0) }) else { continue }
                    // The review needs only these fields, and keeping the full messages would take much memory.
                    let payee = Party(participant: whole.creditor?.participant, account: whole.creditor?.account)
                    let message = Message(id: whole.id, amount: whole.amount, currency: whole.currency, creditor: payee)
                    traces[key.id]?.messages.append(message)
                }
            }
            for (id, trace) in traces { past.history[id.sequence, default: [:]][id.day] = trace }
            past.messages.formUnion(keys.map(\.digest))
        }
        return past
    }

    private func storedKeys(of debtor: ParticipantID, _ sequences: [UInt64]) async throws -> [MessageKey] {
        // Each reference of a full batch may have been used on every day.
        let limit = Batch.maximumRows * (MessageStore.keptDays + 5)
        let keys = try await messages.keys(
            debtor: debtor, instructing: debtor, days: messageDays, sequences: sequences, limit: limit)
        guard keys.count < limit else {
            throw Problem(.tooLarge, "these references were used too often: take new ones")
        }
        return keys
    }

    // MARK: - Leading zeros

    /// A spreadsheet saves the reference `00123` as `123`. So the store keeps the lengths of a debtor's references that
    /// have leading zeros, and a later upload looks for each number in these spellings too.
    ///
    /// Neither release 0.1.0 nor a payment in JSON stores a length. So the first rows are tried in every spelling.
    private func paddedLengths(for batch: Batch) async throws -> Set<Int> {
        let most = (MessageStore.keptDays + 5) * 36
        let kept = try await messages.values(under: Self.lengthPrefix(batch.debtor), limit: most).joined().map(Int.init)
        let samples = batch.sampleLengths
        let found = try await storedKeys(of: batch.debtor, Array(samples.keys)).compactMap { samples[$0.id.sequence] }
        return Set(kept + found)
    }

    private func keepPaddedLengths(of batch: Batch) async throws {
        var bindings: [Binding] = []
        for (day, rows) in Dictionary(grouping: batch.rows, by: \.id.day) {
            bindings += Set(rows.compactMap(\.paddedLength)).map { length in
                let name = Self.lengthPrefix(batch.debtor) + "\(length) \(day.compactText)".utf8
                return Binding([name], to: [UInt8(length)], day: day)
            }
        }
        _ = try await messages.bind(bindings, for: batch.debtor)
    }

    private static func lengthPrefix(_ debtor: ParticipantID) -> [UInt8] { Array("padded \(debtor) ".utf8) }
}
