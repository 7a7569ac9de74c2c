import Foundation
import SuanpanTestKit
import Testing

/// Commands refuse wrong options and files before they do anything. These tests start no cluster.
@Suite(.needsCluster)
struct OptionTests {
    private let place = TemporaryDirectory()
    /// A workspace that does not exist.
    private var workspace: String { "\(place.path)/cluster" }

    private func run(_ arguments: [String]) throws -> Outcome { try Outcome(of: [LocalCluster.binary()] + arguments) }

    /// Writes a file, and returns its path.
    private func write(_ name: String, _ text: String) throws -> String {
        let path = "\(place.path)/\(name)"
        try text.write(toFile: path, atomically: true, encoding: .utf8)
        return path
    }

    @Test(arguments: [
        // An unknown key, a number out of range, nodes that are too few, broken YAML.
        ("version: 1\nshards: 2\nreplicas: 3\nreplica: 3\nnodes: []\n", "4:1"),
        ("version: 1\nshards: 999\nreplicas: 1\nnodes:\n  - {id: 1, city: A, dataCentre: B}\n", "2:9"),
        ("version: 1\nshards: 2\nreplicas: 3\nnodes:\n  - {id: 1, city: A, dataCentre: B}\n", "3:11"),
        ("version: 1\nshards: 2\nreplicas: 2\nnodes:\n  - {id: 1, city: A, dataCentre: B}\n", "3:11"),
        ("version: 1\nshards: [2\nreplicas: 3\n", "3:"),
    ])
    func aBrokenTopology(text: String, position: String) throws {
        let file = try write("topology.yaml", text)
        let refused = try run(["cluster", "up", "--topology", file, "--dir", workspace])
        #expect(refused.code == 78 && refused.error.contains("\(file):\(position)"), "\(refused)")
        #expect(!FileManager.default.fileExists(atPath: workspace))
    }

    @Test func scenariosThatCannotBe() throws {
        let file = try write("empty.yaml", "version: 1\nname: empty\nfaults: []\n")
        let mistakes: [(arguments: [String], says: String, code: Int32)] = [
            (["run", "/no/such.yaml"], "cannot be read", 64),
            (["run", file, "--seed", "7"], "leave out --seed", 64),
            (["run", "disk-full", "--only", "2"], "this scenario has the faults 1", 64),
            (["run", file, "--only", "3"], "--only '3'", 64),
            (["run", "--count", "0"], "1 to 10000", 64),
            (["run", "--profile", "wild"], "minority", 64),
            (["run", "--dry-run", "--for", "1s"], "10s to 1h", 64),
            (["run", file, "--dir", workspace, "--out", "\(place.path)/run"], "there is no cluster", 69),
            (["report", place.path], "there is no run", 78),
        ]
        for (arguments, says, code) in mistakes {
            let outcome = try run(["chaos"] + arguments)
            #expect(outcome.code == code && outcome.error.contains(says), "\(outcome)")
        }
        let list = try run(["chaos", "list", "--all"])
        #expect(list.code == 0 && list.out.contains("central-bank-outage"), "\(list)")
        let plan = try run(["chaos", "run", "--dry-run", "--seed", "7"])
        let again = try run(["chaos", "run", "--dry-run", "--seed", "7"])
        #expect(plan.code == 0 && plan.out.contains("faults:") && plan.out == again.out, "\(plan)")
    }

    @Test func aDryRunChecksDaysAndBanks() throws {
        let day = try write("day.csv", "time,rate\n18:00,20000\n19:00,30000\n")
        let later = try write("later.csv", "time,rate\n17:00,20000\n19:00,30000\n")
        let file = try write(
            "evening.yaml",
            """
            version: 1
            name: evening
            cluster: {}
            load: {day: day.csv, faster: 600, scale: 0.01}
            faults: [{at: "19:00", kill: 1}]
            """)
        let taken = try write("taken.csv", "id,share,p50Ms,p99Ms\n7,100,30,120\n")
        let free = try write("free.csv", "id,share,p50Ms,p99Ms\n107,100,30,120\n")
        let cases: [(arguments: [String], says: String, code: Int32)] = [
            (["--day", day], "add --scale", 64), (["--day", day, "--scale", "0.02"], "400:6s,600:6s", 0),
            (["--day", later, "--scale", "0.01"], "would move the scenario's faults", 64),
            (["--banks", taken], "needs the id 7", 78), (["--banks", free], "reads 'free.csv' from its own folder", 0),
        ]
        for (arguments, says, code) in cases {
            let outcome = try run(["chaos", "run", file, "--dry-run"] + arguments)
            let text = (outcome.out + outcome.error).split(whereSeparator: \.isWhitespace).joined(separator: " ")
            #expect(outcome.code == code && text.contains(says), "\(outcome)")
        }
    }

    @Test func flagsThatCannotBe() throws {
        for (arguments, says) in [
            (["--case", "quick"], "choose one of single-max"), (["--for", "0"], "give 1s to 50m"),
            (["--kills", "0"], "give 1 to 100"), (["--payments", "50000"], "goes with --case growth"),
            (["--compare", "nowhere.json"], "there is no run in nowhere.json"),
        ] {
            let outcome = try run(["bench", "--dir", workspace] + arguments)
            #expect(
                outcome.code == (arguments[0] == "--compare" ? 78 : 64) && outcome.error.contains(says), "\(outcome)")
        }
        for (arguments, says) in [
            (["--rate", "most"], "or steps"), (["--in-flight", "1"], "goes with --rate max"),
            (["--rate", "1,500"], "as in 1500, or steps"), (["--rate", "70%"], "does not measure the capacity"),
            (["--rate", "max", "--per-shard", "0"], "give 1 to 1000000"),
            (["--rate", "max", "--per-connection", "0"], "give 1 to 1000000"),
            (["--rate", "0:5s,100"], "begins with a pause"), (["--batch", "8193"], "1 to 8192"),
            (["--credits", "far"], "see 'suanpan load --help-hidden'"),
        ] {
            let outcome = try run(["load"] + arguments)
            #expect(outcome.code == 64 && outcome.error.contains(says), "\(outcome)")
        }
        if FileManager.default.fileExists(atPath: "/dev/shm") {
            let memory = try run(["bench", "--dir", "/dev/shm/suanpan-bench"])
            #expect(memory.code == 78 && memory.error.contains("--dir"), "\(memory)")
            try FileManager.default.removeItem(atPath: "/dev/shm/suanpan-bench")
        }
    }
}
