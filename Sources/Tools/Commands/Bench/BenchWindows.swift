import Experiments
import LocalCluster
import SuanpanClient
import Wire

/// The case with a settlement window a second.
extension BenchRun {
    /// From now on a window is cut off every second, and a process of its own settles it. Call it on the main thread.
    func startWindows() throws {
        let client = try Access.asOperator(cluster.workspace)
        defer { client.close() }
        _ = try client.windows(.schedule(seconds: 1))
        helpers.append(try HelperProcess("settle", ["settle", "--follow"], cluster))
    }

    /// Notes how many windows were settled. There must be almost as many as seconds.
    func checkWindows(_ figures: inout CaseResult, seconds: Double) throws {
        let client = try Access.asRegulator(cluster.workspace)
        defer { client.close() }
        let windows = try client.windows().windows
        let text = "\(windows.settled) windows were settled in \(Int(seconds)) s, and window \(windows.open) is open"
        figures.notes.append(text)
        if Double(windows.settled.rawValue) < seconds * 0.8 { figures.failures.append(text) }
    }
}
