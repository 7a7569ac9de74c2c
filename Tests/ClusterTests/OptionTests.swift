import Foundation
import SuanpanTestKit
import Testing

/// Commands refuse wrong options and files before they do anything. These tests start no cluster.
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

    @Test(arguments: [
        (["cluster", "up", "--nodes", "3", "--replicas", "5"], 64, "5"),
        (["cluster", "up", "--nodes", "3", "--sites", "4x2"], 64, "site"),
        (["cluster", "up", "--nodes", "none"], 64, "--nodes"),
        (["cluster", "up", "--retained-days", "0"], 64, "--retained-days 0: give 1 to 30"),
        (["cluster", "up", "--no-such-option"], 64, "--no-such-option"),
        (["cluster", "up", "--topology", "/no/such/file"], 78, "/no/such/file"),
        (["load", "--rate", "many"], 64, "many"), (["demo", "--rate", "0"], 64, "give 1000 to"),
        (["demo", "--duration", "1s"], 64, "give 3s to"),
        (["simulate", "bank", "--outage", "0s-5s"], 69, "cluster up"),
        (["simulate", "bank", "--participants", "17,021"], 64, "--participants '021' is not a participant's id"),
        (["simulate", "bank", "--late", "2"], 64, "--late"),
        (["simulate", "bank", "--decline", "0.1:gift"], 64, "The reasons are accountInsufficientFunds, "),
        (["simulate", "bank", "--tail", "200ms"], 64, "--latency"),
        (["simulate", "bank", "--outage", "20s-10s"], 64, "the earlier time first"),
        (["pay", "--creditor", "1", "--amount", "-5"], 64, "--amount"),
        (["payment", "17-1-20269999-1"], 64, "17-1-20269999-1"),
        (["cluster", "status"], 69, "cluster up"), (["cluster", "down"], 69, "cluster up"),
        (["cluster", "kill", "leader:1"], 69, "cluster up"), (["load"], 69, "cluster up"),
        (["participants", "position", "1"], 69, "cluster up"), (["audit"], 69, "cluster up"),
        (["window", "schedule", "soon"], 64, "give whole seconds"), (["window", "show", "0"], 64, "numbered from 1"),
        (["participants", "fund", "17", "0.00", "--currency", "CNY"], 64, "amount 0.00: out of range"),
        (["settle"], 69, "cluster up"),
        (["participants", "withdraw", "17", "0.05"], 69, "cluster up"), (["window", "cut-off"], 69, "cluster up"),
        (["simulate", "central-bank", "--lose-replies", "101"], 64, "give 0 to 100"),
        (
            ["window", "reconcile", "/no/such/file", "--participant", "1", "--window", "1"], 64,
            "/no/such/file cannot be read"
        ),
        (
            ["window", "reconcile", "/", "--participant", "1", "--window", "1"], 64,
            "/ cannot be read: it is a directory"
        ),
        (["window", "statement", "17", "--window", "0"], 64, "numbered from 1"),
        (["settle", "--file", "settlement.txt"], 64, "--file settlement.txt: the name must end in .csv or .xml"),
        // Found before the work: without a cluster it would be 69.
        (["audit", "--journal", "/no/such/file"], 64, "'--journal <journal>': it cannot be read"),
        (["load", "--series", "/no/such/folder/file"], 64, "--series /no/such/folder/file cannot be written"),
        (["load", "--journal", "/"], 64, "--journal / cannot be written"),
    ])
    func aCommandThatCannotBe(arguments: [String], code: Int32, text: String) throws {
        let refused = try run(arguments + ["--dir", workspace])
        #expect(refused.code == code && refused.error.contains(text) && refused.out.isEmpty, "\(refused)")
    }

    @Test(
        arguments: [
            (["make"], 64, "give --merchant or --payer"), (["make", "--payer", "17"], 64, "BANK:ACCOUNT, as in"),
            (
                ["make", "--payer", "17:9", "--amount", "0.05"], 64,
                "--amount, --currency and --bill go with --merchant"
            ),
            (["make", "--payer", "17:9", "--wallet", "9"], 64, "only these institutions run wallets: 1, 2, 3"),
            (["make", "--merchant", "5001", "--wallet", "2"], 64, "--wallet goes with --payer"),
            (["make", "--merchant", "5001"], 69, "cluster up"),
            (["make", "--merchant", "5001", "--bill", "单"], 64, "1 to 25 printable ASCII"),
            (["read", "https://example.com/pay"], 1, "a code of another wallet"),
            (["read", "123"], 1, "a payer's QR code has 24 digits"),
            (["read", "000201X"], 1, "its checksum is wrong"),
            (["pay", "103740922185006364715298"], 64, "missing: --merchant and --amount"),
            (["pay", "103740922185006364715298", "--from", "17:9"], 64, "this is a payer's code"),
            (["pay", "103740922185006364715298", "--id", "2"], 64, "'2' is invalid for '--id <id>'"),
        ] as [([String], Int32, String)])
    func aCodeThatCannotBe(arguments: [String], code: Int32, says: String) throws {
        let outcome = try run(["qr"] + arguments + ["--json", "--dir", workspace])
        #expect(outcome.code == code && outcome.error.contains(says) && outcome.out.isEmpty, "\(outcome)")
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
            (["preview", "--duration", "1s"], "10s to 1h", 64),
            (["run", file, "--dir", workspace, "--out", "\(place.path)/run"], "there is no cluster", 69),
            (["check", place.path], "there is no run", 78),
        ]
        for (arguments, says, code) in mistakes {
            let outcome = try run(["chaos"] + arguments)
            #expect(outcome.code == code && outcome.error.contains(says), "\(outcome)")
        }
        let list = try run(["chaos", "list"])
        #expect(list.code == 0 && list.out.contains("central-bank-outage"), "\(list)")
        let plan = try run(["chaos", "preview", "--seed", "7"])
        let again = try run(["chaos", "preview", "--seed", "7"])
        #expect(plan.code == 0 && plan.out.contains("faults:") && plan.out == again.out, "\(plan)")
    }

    @Test func flagsThatCannotBe() throws {
        for (arguments, says) in [
            (["--case", "quick"], "choose one of single-max"), (["--duration", "0"], "give 1s to 50m"),
            (["--kills", "0"], "give 1 to 100"), (["--payments", "50000"], "goes with --case growth"),
            (["--compare", "nowhere.json"], "there is no run in nowhere.json"),
        ] {
            let outcome = try run(["bench", "--dir", workspace] + arguments)
            #expect(
                outcome.code == (arguments[0] == "--compare" ? 78 : 64) && outcome.error.contains(says), "\(outcome)")
        }
        for (arguments, says) in [
            (["--max", "--rate", "5"], "not both"), (["--in-flight", "1"], "goes with --max"),
            (["--max", "--per-shard", "0"], "give 1 to 1000000"),
            (["--max", "--per-connection", "0"], "give 1 to 1000000"),
            (["--warm-up", "30s"], "shorter than the load"), (["--batch", "8193"], "1 to 8192"),
            (["--credits", "far"], "'mix', 'inside' or 'across'"),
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
