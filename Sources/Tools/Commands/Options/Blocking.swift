import ClearingModel
import Client
import LocalCluster
import SuanpanClient
import Workload

/// For commands that are not `async` yet.
extension ParticipantOption {
    func id(in workspace: Workspace, flag: String = "participant") throws -> ParticipantID {
        if let id = try ParticipantNames.id(in: text, flag: flag) { return id }
        let client = try Access.asAnybody(workspace)
        defer { client.close() }
        let profiles: [ParticipantProfile]
        do {
            profiles = try client.profiles()
        } catch {
            // A usage error, because exit code 1 would say that an earlier try of the same payment was rejected too.
            throw FlagError("\(flag) '\(text)' cannot be looked up in the directory (\(error)): give the id")
        }
        return try ParticipantNames(profiles).participant(text, flag: flag)
    }
}

extension ParticipantNames {
    init(of ids: [ParticipantID], in workspace: Workspace) {
        let client = ids.isEmpty ? nil : try? Access.asAnybody(workspace, timeoutSeconds: 2)
        defer { client?.close() }
        let ids = Set(ids)
        self.init((try? ids.count > 8 ? client?.profiles() : ids.compactMap { try client?.profile(of: $0) }) ?? [])
    }
}

func parseID(_ text: String) throws(FlagError) -> TransactionID {
    guard let id = TransactionID(text) else {
        throw FlagError("'\(text)' is no transaction id: DEBTOR-INSTRUCTING-YYYYMMDD-SEQUENCE, as in 104-7-20261123-42")
    }
    return id
}

/// Reads a response timeout. Returns it in units of 100 ms.
func parseResponseTimeout(_ text: String) throws(FlagError) -> UInt16 {
    let units = ((LoadPlan.seconds(text) ?? 0) * 10).rounded()
    guard (1...Double(Limits.longestTimeout)).contains(units) else {
        throw FlagError("--response-timeout '\(text)': give 100ms to 10m, as in 2s")
    }
    return UInt16(units)
}

extension DirectoryContents {
    /// The participants that simulated banks may play. An FX provider that approves a source leg must also pay the
    /// payee, so 'suanpan simulate fx-provider' plays it.
    var banks: [ParticipantID] { participants.filter { $0.kind != .fxProvider }.map(\.id) }
}

extension SuanpanClient {
    func result(of id: TransactionID) throws -> RecordResult { try blocking { try await self.result(of: id) } }
    func currency(of participant: ParticipantID, in workspace: Workspace) throws -> UInt16 {
        try blocking { try await self.currency(of: participant, in: workspace) }
    }
    func pay(_ payment: Instruction, maximumWait: Double = 0) throws -> RecordResult {
        try blocking {
            try await RecordResult { try await self.pay(payment, within: self.timeout + .seconds(maximumWait)) }
        }
    }
}

enum PaymentText {
    static func name(_ decision: Decision) -> String { decision.outcomeName }
    static func text(_ id: TransactionID, _ result: RecordResult, isRepeated: Bool, in workspace: Workspace) -> String {
        PaymentReport(id, result, isRepeated: isRepeated, in: workspace).text
    }
}

enum PastPayments {
    static func read<Collected: Sendable>(
        of participant: ParticipantID, _ filter: FeedFilter, from shards: [ShardID], in workspace: Workspace,
        into start: Collected, until isComplete: (@Sendable (Collected) -> Bool)? = nil,
        _ collect: @escaping @Sendable (inout Collected, [FeedLine]) -> Void
    ) throws -> (collected: Collected, isExpired: Bool, cursor: FeedCursor) {
        try blocking {
            try await Access.asRegulator(workspace).pastPayments(
                of: participant, filter, from: shards, in: workspace, into: start, until: isComplete, collect)
        }
    }
}
