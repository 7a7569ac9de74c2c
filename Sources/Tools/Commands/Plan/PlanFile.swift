import Experiments
import Glibc
import LocalCluster
import SuanpanClient
import Text

/// The file in which `suanpan plan` keeps what it has measured.
struct PlanFile {
    /// As messages and commands name it.
    let path: String

    /// The cluster of the run, next to the file, and so on the same disk. It is gone when the run has ended.
    var cluster: Workspace { Workspace(path: "\(path).cluster") }

    /// The directory of the file.
    var folder: String { path.lastIndex(of: "/").map { String(path[...$0]) } ?? "." }

    /// The file of an earlier run.
    init(path: String) { self.path = path }

    /// The file of a new run.
    ///
    /// - Parameter path: the value of `--out`. With `nil`, the time makes the name.
    init(new path: String?) throws(FlagError) {
        self.path = path ?? "plan-\(Clocks.wall().stamp).json"
        try LoadSetup.requireWritable(self.path, flag: "out")
    }

    func write(_ run: PlanRecord) throws { try LoadSetup.write(ResultFile.json(run), to: path) }

    func read() throws(LaunchError) -> PlanRecord {
        guard let text = FileStore.read(path) else {
            throw .configuration(
                "\(path) cannot be read: \(String(cString: strerror(errno))). Name a file that 'suanpan plan' has made")
        }
        return try ResultFile.decode(text, path: path, version: PlanRecord.currentVersion, command: "suanpan plan")
    }
}
