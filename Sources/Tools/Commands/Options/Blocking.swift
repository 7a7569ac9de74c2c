import ClearingModel
import LocalCluster
import SuanpanClient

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
