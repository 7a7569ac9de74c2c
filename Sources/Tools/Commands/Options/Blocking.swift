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
