import ArgumentParser
import CommandSupport
import LocalCluster
import Oversight

/// Where the archive is. It includes `--dir`.
struct ArchiveOptions: ParsableArguments {
    @OptionGroup var location: WorkspaceOptions
    @Option(help: "The archive's folder (default: oversight, in the workspace).", completion: .directory)
    var archive: String?

    var workspace: Workspace { location.workspace }
    var folder: String { archive ?? "\(workspace.root)/oversight" }

    /// Opens the archive, and names its gaps on standard error.
    func open(hashesAll: Bool = false) throws -> Archive {
        let opened = try Archive(folder: folder, hashesAll: hashesAll)
        for gap in opened.gaps { Terminal.note("gap in the archive: \(gap)") }
        return opened
    }
}
