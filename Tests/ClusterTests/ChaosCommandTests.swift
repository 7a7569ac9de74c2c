import Foundation
import Testing

/// A scenario with the user's commands, on a cluster of its own. They work in the test's folder, so that
/// `LocalCluster.processes` finds whatever they leave behind.
private struct Commands {
    let place: LocalCluster
    let file: String

    /// - Parameter faults: in them, `HERE` stands for the folder.
    init(_ faults: String, cluster: String = "") throws {
        place = try LocalCluster()
        let head = """
            version: 1
            name: own
            cluster: {nodes: 3, shards: 2\(cluster)}
            load: {rate: 200, steady: 1s, mix: transfers}
            faults:

            """
        file = try place.file("own.yaml", (head + faults).replacing("HERE", with: place.root))
    }

    func start(_ flags: String...) throws -> Child {
        let arguments = ["chaos", "run", file, "--out", "\(place.root)/run", "--unlimited"]
        return try place.launch([LocalCluster.binary()] + arguments + flags)
    }

    /// The lines that the commands have written to `HERE/log`.
    var log: [String] {
        let text = try? String(contentsOfFile: "\(place.root)/log", encoding: .utf8)
        return (text ?? "").split(separator: "\n").map(String.init)
    }

    func recordedFaults() throws -> [[String: Any]] {
        let json = try JSONSerialization.jsonObject(with: Data(contentsOf: URL(filePath: "\(place.root)/run/run.json")))
        let run = ((json as? [String: Any])?["runs"] as? [[String: Any]])?.first
        return try #require(run?["faults"] as? [[String: Any]])
    }
}

extension RealProcesses {
    @Test func aScenarioExecutesNothingUnlessItIsAllowed() throws {
        let commands = try Commands(
            """
            - {at: 1s, command: {node: 1, run: echo one >>HERE/log, undo: echo two >>HERE/log}, for: 1s}
            - {after: 1, restart: {node: 1, program: /new/build}}
            """, cluster: ", program: /old/build")
        defer { commands.place.end() }
        let bench = try commands.place.start("bench", "--case", commands.file)
        for outcome in [try commands.start().wait(), try commands.start("--count", "2").wait(), try bench.wait()] {
            let shown = ["--allow-commands", "run: echo one", "undo: echo two", "/old/build", "/new/build"]
            #expect(outcome.code == 64 && shown.allSatisfy(outcome.error.contains), "\(outcome)")
        }
        let dry = try commands.start("--dry-run", "--allow-commands").wait()
        #expect(dry.code == 0 && dry.out.contains("echo one"), "\(dry)")
        #expect(commands.log.isEmpty)
    }

    /// The first command ends only when the second step has been undone, so neither may hold up the run.
    @Test func commandsKillAQuorumAndFreezeANode() throws {
        let commands = try Commands(
            """
            - at: 1s
              for: 100ms
              command:
                node: [1, 2]
                run: |
                  kill -KILL $SUANPAN_NODE_PIDS
                  until grep -q continued HERE/log; do sleep 0.1; done
                undo: echo $SUANPAN_NODE_IDS at $SUANPAN_NODE_HOSTS >>HERE/log
            - at: 1500ms
              for: 1s
              command:
                node: 3
                run: kill -STOP $SUANPAN_NODE_PIDS
                undo: kill -CONT $SUANPAN_NODE_PIDS && echo continued >>HERE/log
            """)
        defer { commands.place.end() }
        let outcome = try commands.start("--allow-commands", "--json").wait(seconds: 180)
        #expect(Load.ends.contains(outcome.code) && outcome.json["safety"] as? String == "valid", "\(outcome)")
        #expect(commands.log.count == 2 && commands.log[1].wholeMatch(of: /1 2 at 127\S+ 127\S+/) != nil)
        let faults = try commands.recordedFaults()
        #expect(faults.map { $0["nodes"] as? [Int] } == [[1, 2], [3]])
        #expect(faults.allSatisfy { $0["caughtUp"] is Double })
        let evidence = faults.flatMap { $0["evidence"] as? [String] ?? [] }
        #expect(evidence.contains("node 2: stopped") && evidence.contains("node 3: paused"), "\(evidence)")
    }

    @Test func aCommandHangsAndAnUndoingFails() throws {
        let commands = try Commands(
            """
            - at: 1s
              for: 1h
              command:
                node: 1
                run: echo no reply; setsid tail -f HERE/own.yaml >/dev/null & wait
                undo: echo first >>HERE/log
                timeout: 2s
            - after: 1
              for: 100ms
              command: {node: 2, run: "true", undo: "echo second >>HERE/log; echo no access >&2; exit 7"}
            - {after: 2, command: {node: 3, run: echo third >>HERE/log, undo: "true"}, for: 1s}
            """)
        defer { commands.place.end() }
        let outcome = try commands.start("--allow-commands", "--json").wait(seconds: 180)
        let reasons = outcome.json["reasons"] as? [String] ?? []
        #expect(outcome.code == 2 && outcome.json["lost"] as? Int == 0, "\(outcome)")
        #expect(reasons.contains("fault 1 had a failed command: it did not end within 2s, and printed: no reply"))
        #expect(reasons.contains("fault 2 was not undone: it exited with code 7, and printed: no access"))
        #expect(commands.log == ["first", "second"] && commands.place.processes.isEmpty)
    }

    @Test func aCommandExcusesOnlyTheNodesThatItNames() throws {
        let commands = try Commands(
            """
            - at: 1s
              for: 100ms
              command: {node: 1, run: "true", undo: 'pkill -KILL -f "$SUANPAN_DIR/node-3/"'}
            - {after: 1, wait: 1s, restart: 3}
            """)
        defer { commands.place.end() }
        let outcome = try commands.start("--allow-commands").wait(seconds: 180)
        #expect(outcome.code == 1 && outcome.out.contains("node 3 went down during fault 1"), "\(outcome)")
    }

    @Test(arguments: [SIGINT, SIGKILL])
    func aCommandIsUndoneOnceAfterASignal(signal: Int32) throws {
        let commands = try Commands(
            """
            - at: 1s
              for: 1h
              command: {node: 1, run: echo run >>HERE/log; tail -f HERE/log, undo: echo undo >>HERE/log, timeout: 1h}
            """)
        defer { commands.place.end() }
        let child = try commands.start("--allow-commands")
        try eventually("the command runs", seconds: 120) { commands.log == ["run"] }
        child.signal(signal)
        #expect(try child.wait().code == 128 + signal)
        try eventually("all processes have ended", seconds: 60) { commands.place.processes.isEmpty }
        #expect(commands.log == ["run", "undo"])
    }
}
