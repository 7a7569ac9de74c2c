import Foundation
import SuanpanTestKit
import Testing

/// tmux shows what a person sees of the demo. `ExperimentExampleTests` runs it without a terminal.
@Suite(.needsCluster)
struct DemoTerminalTests {
    @Test func oneScreenThatEndsWithASummary() throws {
        let window = try DemoWindow(environment: "", flags: "--keep")
        defer { window.end() }
        let live = try window.awaitText("↑power cut")
        #expect(live.hasPrefix("Suanpan demo") && live.contains("Shenzhen, node 3") && live.contains("TPS│"), "\(live)")
        #expect(try window.tmux("capture-pane", "-p", "-e").contains("\u{1b}[31mpower"))
        // No drawing has scrolled, and what the terminal showed before is still there.
        let history = try window.tmux("capture-pane", "-p", "-S", "-")
        #expect(history.hasPrefix("earlier\n") && history.ranges(of: "Suanpan demo").count == 1, "\(history)")

        try window.tmux("resize-window", "-x", "50", "-y", "12")
        let small = try window.awaitText("failover    Shenzhen")
        #expect(small.contains("\nsettlement") && small.contains("\naudit"), "\(small)")
        try window.tmux("resize-window", "-x", "200", "-y", "24")

        let end = try window.awaitText("exit ")
        let lines = end.split(separator: "\n")
        #expect(lines.count <= 18 && end.hasPrefix("Suanpan demo") && lines.last == "exit 0", "\(end)")
        for text in [
            "failover in ", "availability ", "needed authorisation", "their sum is CNY 0.00", "valid: ",
            "Start it again",
        ] {
            #expect(end.contains(text), "\(end)")
        }
        try window.cluster.upAgain()

        // The next demo takes the place of the kept one, and must not audit that one's journal.
        try window.cluster.down()
        let next = try window.cluster.start("demo", "--rate", "1000", "--for", "3s").wait(seconds: 180)
        #expect(next.code == 0, "\(next)")
    }

    @Test(arguments: ["NO_COLOR=1", "TERM=dumb"])
    func controlCLeavesNothingBehind(environment: String) throws {
        let window = try DemoWindow(environment: environment, flags: "")
        defer { window.end() }
        let isDumb = environment == "TERM=dumb"
        try window.awaitText(isDumb ? "3,000 participants" : "↑power cut")
        #expect(try !window.tmux("capture-pane", "-p", "-e").contains("\u{1b}"))
        try window.tmux("send-keys", "C-c")
        let end = try window.awaitText("exit ")
        #expect(end.contains("exit 130") && end.hasPrefix(isDumb ? "earlier\nSuanpan demo" : "Suanpan demo"), "\(end)")
        #expect(try window.tmux("display-message", "-p", "#{cursor_flag} #{alternate_on}") == "1 0\n")
        #expect(!FileManager.default.fileExists(atPath: window.cluster.directory))
    }
}

/// A terminal of 80 columns and 24 rows, in which a small demo runs.
private struct DemoWindow {
    let cluster: LocalCluster

    init(environment: String, flags: String) throws {
        cluster = try LocalCluster()
        let demo = "'\(try LocalCluster.binary())' demo --rate 1000 --for 3s --dir '\(cluster.directory)' \(flags)"
        let script = "unset NO_COLOR; trap : INT; echo earlier; \(environment) \(demo); echo exit $?; read line"
        try tmux("new-session", "-d", "-x", "80", "-y", "24", "sh", "-c", script)
    }

    @discardableResult
    func tmux(_ arguments: String...) throws -> String {
        let command = ["tmux", "-u", "-f", "/dev/null", "-S", "\(cluster.root)/tmux"] + arguments
        let outcome = try cluster.launch(command).wait()
        guard outcome.code == 0 else { throw Failure("\(outcome)") }
        return outcome.out
    }

    /// Returns the screen as soon as it has this text.
    @discardableResult
    func awaitText(_ text: String) throws -> String {
        var screen = ""
        try eventually("'\(text)' on the screen", seconds: 180) {
            // Each look starts a process.
            usleep(200_000)
            screen = try tmux("capture-pane", "-p")
            if screen.contains(text) { return true }
            guard !screen.contains("exit ") else { throw Failure("the demo ended without '\(text)':\n\(screen)") }
            return false
        }
        return screen
    }

    func end() {
        _ = try? tmux("kill-server")
        _ = try? cluster.run("cluster", "down")
        try? eventually("the end of the terminal") { cluster.processes.isEmpty }
        cluster.end()
    }
}
