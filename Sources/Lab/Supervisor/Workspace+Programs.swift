import Glibc
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanWorkspace
import Subprocess
import SystemPackage

/// Lets nodes and gateways run other builds than their supervisor, for an upgrade.
extension Workspace {
    /// The key of the program for nodes that are added later.
    private static let newNodes = "new-nodes"

    /// Returns the absolute path of a program that can run this cluster. Call it before any process is stopped.
    package func checked(program: String?) async throws -> String? {
        guard let program else { return nil }
        guard let resolved = realpath(program, nil) else {
            throw Failure.configuration("there is no program \(program): give the path of a build of suanpan")
        }
        let path = String(cString: resolved)
        free(resolved)
        let result = try? await Subprocess.run(
            .path(FilePath(path)), arguments: ["cluster", "known-version"], output: .string(limit: 16))
        let printed: String = result?.standardOutput ?? ""
        guard let known = UInt8(printed.prefix { !$0.isNewline }).map({ ClusterVersion($0) }) else {
            throw Failure.configuration("\(path) does not run, or is no build of suanpan. Nothing was changed")
        }
        let required = try requiredVersion()
        let active = try storedMaps().first?.map.activeVersion
        guard required <= known, known <= active?.next ?? known else {
            let why = known < required ? "an upgrade is final" : "upgrade by one version at a time"
            throw Failure.configuration(
                "\(path) knows cluster version \(known), and the cluster has \(required): \(why). Nothing was changed")
        }
        return path
    }

    /// These children run a checked program from their next start on. `nil` changes nothing.
    package func install(_ program: String?, for children: [Child]) throws(Failure) {
        guard let program else { return }
        try update { state in
            for child in children { state.programs[child.name] = program }
            let isOnAll = state.nodes.allSatisfy { state.programs[Child.node($0.id).name] == program }
            if isOnAll { state.programs[Self.newNodes] = program }
        }
    }

    /// Whether a child is to run another program than its supervisor.
    package func hasInstalledPrograms() throws(Failure) -> Bool { try !state().programs.isEmpty }

    /// All children run the supervisor's program from their next start on.
    package func uninstallPrograms() throws(Failure) { try update { $0.programs = [:] } }

    /// `nil` = the child runs the supervisor's program.
    func program(of child: Child) throws(Failure) -> String? {
        let programs = try state().programs
        return programs[child.name] ?? (child.node == nil ? nil : programs[Self.newNodes])
    }
}
