import NIOCore
import SuanpanClearingModel
import SuanpanClient
import SuanpanGatewayModel
import SuanpanHTTP
import SuanpanISO20022

extension PaymentID {
    /// A TxId or RtrId may have any characters. One that is no reference gets a reference that stands for it.
    init(debtor: ParticipantID, instructing: ParticipantID, day: BusinessDay, isoReference text: String) {
        func id(_ reference: String) -> PaymentID? {
            PaymentID(debtor: debtor, instructing: instructing, day: day, reference: reference)
        }
        self = id(text) ?? id(Identification.derived(from: text)) ?? PaymentID(.none)
    }

    init(sender: ParticipantID, day: BusinessDay, isoReference text: String) {
        self.init(debtor: sender, instructing: sender, day: day, isoReference: text)
    }
}

extension Call {
    /// The participants that a message names as its sender, as far as the caller may act for them. It is not empty.
    func senders(
        _ agent: Agent, in currency: CurrencyCode?, _ agents: AgentDirectory, at path: String
    ) throws -> [ParticipantID] {
        let named = agents.participants(agent, in: currency).sorted()
        guard let first = named.first else {
            throw MessageError(.senderUnknown, "no participant has the instructing agent's BIC and member id", at: path)
        }
        let own = named.filter { (try? member($0)) != nil }
        if own.isEmpty { _ = try member(first) }
        return own
    }
}

extension TextForm {
    /// The text for banks that read JSON, with a space for each character that it may not have. The XML stays as it is.
    func cleaned(_ text: String?) -> String? {
        guard let text, !text.isEmpty else { return nil }
        if allows(text) { return text }
        return String(String.UnicodeScalarView(text.unicodeScalars.prefix(length).map { allows("\($0)") ? $0 : " " }))
    }
}

extension MessageError {
    init(_ problem: Problem) { self.init(code: problem.code.rawValue, problem.detail) }
}

extension TransactionStatus {
    init(_ payment: PaymentView) {
        self.init(payment.record, payment.decision, declineReason: payment.declineReason)
    }
}

extension HTTPResponse {
    /// The same status and headers with another body.
    func with(xml: String) -> HTTPResponse {
        var response = self
        response.headers.replaceOrAdd(name: "Content-Type", value: "application/xml")
        response.body = ByteBuffer(string: xml)
        return response
    }

    func with(rejectionOf problem: Problem) -> HTTPResponse {
        with(xml: MessageError(problem).rejection(of: nil, time: Clocks.wall()).document)
    }
}

extension Array where Element: Sendable {
    /// Returns the results in the order of the elements, or the error of the first element that has one.
    func concurrentMap<Value: Sendable>(
        _ transform: @escaping @Sendable (Element) async throws -> Value
    ) async throws -> [Value] {
        try await concurrentResults(transform).map { try $0.get() }
    }

    /// Returns the results in the order of the elements.
    ///
    /// - Parameter end: an element whose turn comes later fails. Otherwise each would wait for a shard that is down.
    func concurrentResults<Value: Sendable>(
        startingBefore end: ContinuousClock.Instant? = nil,
        _ transform: @escaping @Sendable (Element) async throws -> Value
    ) async -> [Result<Value, any Error>] {
        if isEmpty { return [] }
        let results = await withTaskGroup(of: (Int, Result<Value, any Error>).self) { group in
            var results: [(Int, Result<Value, any Error>)] = []
            for (index, element) in enumerated() {
                // One message must not fill the connections to the nodes, which all callers share.
                if index >= 64, let result = await group.next() { results.append(result) }
                group.addTask {
                    if let end, end < .now { return (index, .failure(Problem.noReply)) }
                    do { return (index, .success(try await transform(element))) } catch {
                        return (index, .failure(error))
                    }
                }
            }
            return await group.reduce(into: results) { $0.append($1) }
        }
        return results.sorted { $0.0 < $1.0 }.map(\.1)
    }
}
