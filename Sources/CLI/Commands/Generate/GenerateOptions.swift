import ArgumentParser
import Glibc
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanConfiguration
import SuanpanEmbedded
import SuanpanFiles
import SuanpanWorkspace

/// A file that `suanpan cluster generate` writes.
struct GeneratedFile {
    /// The path inside the folder of the user's choice.
    let name: String
    let text: String
}

extension GeneratedFile {
    /// A file of `cluster/`, with these values in its tags. It keeps its name.
    init(template path: String, _ values: [String: Any]) {
        self.init(name: String(path.drop { $0 != "/" }.dropFirst()), text: Embedded.render(path, values))
    }
}

/// Which cluster the generated files are for, and where they go.
struct GenerateOptions: ParsableArguments {
    @OptionGroup var location: WorkspaceOptions
    @Option(
        help: "Instead of --dir: the topology.yaml that 'suanpan cluster create' has written.",
        completion: .file(extensions: ["yaml"]))
    var topology: String?
    @Option(help: "The folder for the new files (default: one such as ./systemd).", completion: .directory)
    var out: String?
    @OptionGroup var format: OutputOptions

    /// The topology file, as error messages name it.
    var file: String { topology ?? location.workspace.topologyFile }

    /// The workspace with the topology file.
    var workspace: Workspace {
        Workspace(path: file.lastIndex(of: "/").map { String(file[...$0]) } ?? ".")
    }

    func read() throws -> ClusterTopology {
        guard topology == nil || location.dir == nil else { throw Failure.usage("give --dir or --topology, not both") }
        guard topology != nil || workspace.hasCluster else {
            throw Failure.configuration(
                "there is no cluster in \(workspace.root): 'suanpan cluster create' makes one. To use another cluster, "
                    + "name it with --dir, or its topology.yaml with --topology")
        }
        return try TopologyFile.topology(path: file)
    }

    /// The workspace, if it is the one that has the nodes' files.
    func originalWorkspace() throws -> Workspace {
        guard workspace.hasCluster, try workspace.state().seeds == nil else {
            throw ConfigurationError(
                file: file, problem: "the directory of this file lacks the nodes' settings and keys",
                remedy: "name the workspace that 'suanpan cluster create' has made")
        }
        return workspace
    }

    /// Writes new files. Changes nothing if one of them exists already.
    ///
    /// - Parameter folder: for the files, unless the user names another one.
    func write(_ files: [GeneratedFile], folder: String) throws {
        let folder = out ?? folder
        if let old = files.first(where: { access("\(folder)/\($0.name)", F_OK) == 0 }) {
            throw Failure.usage("\(folder)/\(old.name) exists already: remove it, or name another folder with --out")
        }
        for file in files {
            let path = "\(folder)/\(file.name)"
            try FileStore.makeDirectory(String(path[..<path.lastIndex(of: "/")!]))
            try FileStore.replace(path, with: file.text)
            Terminal.note("written: \(path)")
        }
        if format.json { format.render(["files": files.map { "\(folder)/\($0.name)" }], text: "") }
    }
}
