import ClearingModel
import SuanpanClient

/// For commands that are not `async` yet.
extension Access {
    package static func asOperator(_ workspace: Workspace, timeoutSeconds: Double) throws -> SuanpanClient {
        try asOperator(workspace, timeout: .seconds(timeoutSeconds))
    }
    package static func asRegulator(_ workspace: Workspace, timeoutSeconds: Double) throws -> SuanpanClient {
        try asRegulator(workspace, timeout: .seconds(timeoutSeconds))
    }
    package static func asAnybody(_ workspace: Workspace, timeoutSeconds: Double) throws -> SuanpanClient {
        try asAnybody(workspace, timeout: .seconds(timeoutSeconds))
    }
    package static func asParticipant(_ id: ParticipantID, _ workspace: Workspace, timeoutSeconds: Double) throws
        -> SuanpanClient
    {
        try asParticipant(id, workspace, timeout: .seconds(timeoutSeconds))
    }
}

extension Workspace {
    package func query<Reply>(_ request: () throws -> Reply) throws -> Reply {
        do {
            return try request()
        } catch ClientError.refused(let refusal) where refusal.code.isTransient {
            throw LaunchError.unavailable(refusal.message, in: self)
        } catch ClientError.outcomeUnknown(.noReply) {
            throw LaunchError.unavailable("no reply in time", in: self)
        }
    }
}
