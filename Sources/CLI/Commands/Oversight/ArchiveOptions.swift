import ArgumentParser
import SuanpanClient
import SuanpanCommandSupport
import SuanpanFiles
import SuanpanOversight
import SuanpanWorkspace

/// `--archive`, for commands that have `--dir` already.
struct ArchiveOption: ParsableArguments {
    @Option(help: "The archive's folder (default: oversight, in the workspace).", completion: .directory)
    var archive: String?

    func folder(in workspace: Workspace) -> String { archive ?? "\(workspace.root)/oversight" }

    /// The archive that has what this cluster no longer keeps. `nil` = none was named, and the workspace has none.
    func fallback(for client: SuanpanClient, in workspace: Workspace) throws -> Archive? {
        let folder = folder(in: workspace)
        guard archive != nil || FileStore.exists(folder) else { return nil }
        let opened = try Archive(folder: folder).namingGaps()
        if opened.cluster == client.topology.cluster { return opened }
        Terminal.note("\(folder) has the archive of another cluster, so it is not read")
        return nil
    }
}

/// Where the archive is. It includes `--dir`.
struct ArchiveOptions: ParsableArguments {
    @OptionGroup var location: WorkspaceOptions
    @OptionGroup var option: ArchiveOption

    var workspace: Workspace { location.workspace }
    var folder: String { option.folder(in: workspace) }

    /// Opens the archive, and names its gaps on standard error.
    func open(_ scope: Archive.Scope = .complete, hashesAll: Bool = false) throws -> Archive {
        try openQuietly(scope, hashesAll: hashesAll).namingGaps()
    }

    /// A purge keeps the archive. So the workspace's own folder may have that of an earlier cluster.
    func openQuietly(_ scope: Archive.Scope = .complete, hashesAll: Bool = false) throws -> Archive {
        let archive = try Archive(folder: folder, scope: scope, hashesAll: hashesAll)
        guard option.archive == nil, let own = try? workspace.topology().cluster, own != archive.cluster else {
            return archive
        }
        throw Failure(.archive, "\(folder) has the archive of another cluster: move it, or name it with --archive")
    }
}

extension Archive {
    fileprivate func namingGaps() -> Archive {
        for gap in gaps { Terminal.note("gap in the archive: \(gap)") }
        return self
    }
}
