import ArgumentParser
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanDirectory
import SuanpanSupervisor
import SuanpanWorkspace

/// A participant on the command line: its id, name, BIC, or member id as in `CNAPS:102100099996`.
struct ParticipantOption: ExpressibleByArgument {
    let text: String

    init(argument: String) { text = argument }

    /// The first payment institution of a generated cluster.
    static let first = ParticipantOption(argument: "1")

    var defaultValueDescription: String { text }

    /// A plain number is an id, and needs no cluster. Anything else is looked up in the directory.
    ///
    /// - Parameter flag: the option's name, for errors.
    func id(in workspace: Workspace, flag: String = "participant") async throws -> ParticipantID {
        if let id = try ParticipantNames.id(in: text, flag: flag) { return id }
        let client = try workspace.admin.asAnybody()
        defer { client.close() }
        let profiles: [ParticipantProfile]
        do {
            profiles = try await client.profiles()
        } catch let error where error.isTransient {
            throw Failure.unanswered("\(flag) '\(text)' cannot be looked up in the directory", error)
        } catch {
            throw Failure.usage("\(flag) '\(text)' cannot be looked up in the directory (\(error)): give the id")
        }
        return try ParticipantNames(profiles).participant(text, flag: flag)
    }
}

extension ParticipantNames {
    /// The names of these participants, to show them. There are none if the directory does not reply soon: payments
    /// do not depend on it.
    init(of ids: [ParticipantID], in workspace: Workspace) async {
        guard !ids.isEmpty, let client = try? workspace.admin.asAnybody(timeout: .seconds(2)) else {
            self.init([])
            return
        }
        defer { client.close() }
        let ids = Set(ids)
        var profiles: [ParticipantProfile] = []
        do {
            if ids.count > 8 { profiles = try await client.profiles() }
            for id in ids where ids.count <= 8 {
                if let profile = try await client.profile(of: id) { profiles.append(profile) }
            }
        } catch {
            // The ids are shown without names.
        }
        self.init(profiles)
    }
}
