import Foundation
import Testing

/// What the commands say without a cluster: to people who mistype, to scripts and to shells.
struct CommandTests {
    private func run(_ arguments: [String]) throws -> Outcome { try Outcome(of: [LocalCluster.binary()] + arguments) }

    @Test(arguments: [
        (["clutser", "up", "--detach"], "unknown command 'clutser' of 'suanpan': did you mean 'cluster'?"),
        (["cluster", "staus"], "unknown command 'staus' of 'suanpan cluster': did you mean 'status'?"),
        (["participant"], "unknown command 'participant' of 'suanpan': did you mean 'participants'?"),
        (["window", "calendar", "shwo"], "did you mean 'show'?"),
        (["help", "cluster", "staus"], "did you mean 'status'?"),
        // The command exists, but below another one.
        (["status", "--json"], "did you mean 'cluster status'?"),
        (["position", "17"], "did you mean 'participants position'?"), (["refund"], "did you mean 'payment refund'?"),
        // Nothing is similar.
        (["cluster", "help"], "unknown command 'help' of 'suanpan cluster': choose one of up, create, "),
        // The argument parser knows similar options by itself.
        (["cluster", "up", "--nodse", "3"], "did you mean '--nodes'?"),
        (["pay", "--amont", "5200"], "did you mean '--amount'?"),
    ])
    func aMistypedCommand(arguments: [String], says: String) throws {
        let outcome = try run(arguments)
        #expect(outcome.code == 64 && outcome.error.contains(says) && outcome.out.isEmpty, "\(outcome)")
    }

    @Test(arguments: [
        (["cluster", "up", "--nodse", "3"], "unknown option '--nodse': did you mean '--nodes'?\n"),
        (["cluster", "down", "3"], "unexpected argument '3': see 'suanpan cluster down --help'\n"),
        (["cluster", "kill"], "missing expected argument '<target>': see 'suanpan cluster kill --help'\n  <target>  "),
        (["cluster", "pause", "3", "--for", "soon"], "the value 'soon' is invalid for '--for <for>': see 'suanpan "),
    ])
    func errorsOfTheArgumentParserHaveTheCommonStyle(arguments: [String], says: String) throws {
        let outcome = try run(arguments)
        #expect(outcome.code == 64 && outcome.error.hasPrefix("suanpan: \(says)") && outcome.out.isEmpty, "\(outcome)")
    }

    @Test(arguments: [["--help"], ["help", "cluster", "up"], ["cluster"], ["cluster", "up", "--help"], ["--version"]])
    func helpIsNoMistake(arguments: [String]) throws {
        let outcome = try run(arguments)
        #expect(outcome.code == 0 && !outcome.out.isEmpty && outcome.error.isEmpty, "\(outcome)")
    }

    @Test func aFullDiskLosesResults() throws {
        let outcome = try Outcome(of: ["sh", "-c", "\"$0\" --version > /dev/full", LocalCluster.binary()])
        #expect(outcome.code == 1 && outcome.error.contains("No space left on device"), "\(outcome)")
    }

    /// Some programs give others a pipe that does not wait for its reader.
    @Test func aSlowReaderGetsEverything() throws {
        var ends: [Int32] = [-1, -1]
        #expect(pipe(&ends) == 0)
        for end in ends { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
        _ = fcntl(ends[1], F_SETFL, O_NONBLOCK)
        let files = "\(NSTemporaryDirectory())suanpan-\(UUID().uuidString)"
        try FileManager.default.createDirectory(atPath: files, withIntermediateDirectories: false)
        defer { try? FileManager.default.removeItem(atPath: files) }
        let option = "--experimental-dump-help"
        // Its standard input is the end of the pipe to which it writes.
        let child = try Child(
            ["sh", "-c", "exec \"$0\" \(option) >&0", LocalCluster.binary()], files: files, input: ends[1])
        close(ends[1])
        try eventually("the pipe is full") {
            var count: Int32 = 0
            return ioctl(ends[0], UInt(FIONREAD), &count) == 0 && count > 0
        }
        let text = try FileHandle(fileDescriptor: ends[0], closeOnDealloc: true).readToEnd()
        #expect(try child.wait().code == 0)
        #expect(try String(decoding: text ?? Data(), as: UTF8.self) == run([option]).out)
    }

    @Test(arguments: [
        ("0", "--cpus 0.0: give 0.2 to "), ("-1", "--cpus -1: give a positive number"),
        ("4096", "--cpus 4096.0: give 0.2 to "), ("half", "'half'"),
    ])
    func anInvalidCPULimit(cpus: String, says: String) throws {
        let outcome = try run(["cluster", "up", "--cpus", cpus, "--dir", "/dev/null/cluster"])
        #expect(outcome.code == 64 && outcome.error.contains(says) && outcome.out.isEmpty, "\(outcome)")
    }

    /// Whatever shows data takes `--json` as a flag, and its errors never reach the JSON.
    @Test(arguments: [
        ["cluster", "status"], ["cluster", "recover"], ["cluster", "faults"], ["cluster", "certificates"],
        ["participants", "list"], ["window", "calendar"], ["load"], ["audit"], ["simulate", "bank"],
        ["payment", "17-1-20261123-1"],
        ["participants", "position", "17"], ["payment", "subscribe", "17"], ["payment", "refund", "17-1-20261123-1"],
        ["payment", "resume", "17-1-20261123-1"],
        ["payment", "statistics"], ["oversight", "export"],
        ["window"], ["window", "show", "1"], ["window", "positions", "1"], ["settle"], ["simulate", "central-bank"],
        ["window", "statement", "17", "--window", "1"], ["plan"], ["agreement", "show"],
        ["agreement", "sign", "--debtor", "17", "--instructing", "1"], ["exchange", "list"],
        [
            "exchange", "pay", "--debtor", "17", "--instructing", "1", "--source-amount", "0.05", "--creditor", "33",
            "--amount",
            "0.01",
        ],
        ["pay", "--debtor", "17", "--instructing", "1", "--creditor", "2", "--amount", "52.00"],
    ])
    func errorsAreNoJSON(arguments: [String]) throws {
        let outcome = try run(arguments + ["--json", "--dir", "/no/such/cluster"])
        #expect(outcome.code == 69 && outcome.error.contains("cluster up") && outcome.out.isEmpty, "\(outcome)")
    }

    @Test func aPaymentShowsWhatItNeeds() throws {
        let outcome = try run(["pay"])
        #expect(outcome.code == 64 && outcome.out.isEmpty, "\(outcome)")
        #expect(outcome.error.contains("missing: --debtor, --creditor, --amount\n"), "\(outcome)")
        let example = "suanpan pay --debtor 17 --creditor 2 --amount 52.00 --currency CNY"
        #expect(outcome.error.contains("  \(example)\n"), "\(outcome)")
    }

    @Test(arguments: [
        (["--id", "17-1-20261123-1", "--amount", "52.00"], "missing: --creditor\n"),
        (["--id", "17"], "DEBTOR-INSTRUCTING-YYYYMMDD-SEQUENCE, as in"),
        (["--amount", "5200", "--currency", "CNY"], "write 5200.00 for CNY 5,200.00, or 52.00 for 5200 minor units"),
        (["--amount", "0.00", "--currency", "CNY"], "--amount 0.00: out of range"),
        (["--amount", "-5"], "--amount -5: give a positive number"),
        (["--debtor", "17", "--amount", "1.00", "--creditor", "0"], "--creditor 0: participants are numbered"),
        (["--debtor", "17", "--amount", "1.00", "--creditor", "021000021"], "with its clearing system"),
        (["--kind", "gift"], "choose one of agreementDebit, "),
        (["--currency", "1"], "The ISO 4217 code, as in CNY"),
        (["--authorise", "--authorise-creditor"], "not both"),
        (["--response-timeout", "3s"], "--response-timeout goes with --authorise"),
        (["--authorise", "--response-timeout", "11m"], "'--response-timeout <response-timeout>': give 100ms to 10m"),
        (["--authorise", "--wait", "soon"], "'--wait <wait>': give 0s to 24h"),
    ])
    func aPaymentThatCannotBe(arguments: [String], says: String) throws {
        let outcome = try run(["pay"] + arguments)
        #expect(outcome.code == 64 && outcome.error.contains(says) && outcome.out.isEmpty, "\(outcome)")
    }

    @Test(arguments: [
        (["payment", "refund", "17"], "DEBTOR-INSTRUCTING-YYYYMMDD-REFERENCE, as in"),
        (["payment", "refund", "17-1-20261123-1", "--id", "2"], "'2' is invalid for '--id <id>'"),
        (["payment", "refund", "17-1-20261123-1", "--amount", "0.5", "--currency", "CNY"], "write 0.50"),
        (["payment", "refund", "17-1-20261123-1", "--payee", "2"], "give --payee and --paid together"),
        (["payment", "resume", "17-1-20261123-1", "--from", "18"], "BANK:ACCOUNT, as in"),
        (["payment", "resume", "17-1-20261123-1", "--wait", "soon"], "'--wait <wait>': give 0s to 24h"),
        (["load", "--resume", "2"], "--resume '2': give a share"),
        (["load", "--resume", "0.5:luck"], "The kinds of guidance are fund, "),
        (["load", "--resume", "0.5:fund:soon"], "--resume '0.5:fund:soon'"),
    ])
    func aPurchaseThatCannotGoOn(arguments: [String], says: String) throws {
        let outcome = try run(arguments)
        #expect(outcome.code == 64 && outcome.error.contains(says) && outcome.out.isEmpty, "\(outcome)")
    }

    @Test(arguments: [
        (["agreement", "sign"], "--debtor"),
        (["agreement", "sign", "--debtor", "0", "--instructing", "1"], "--debtor 0: participants are numbered"),
        (["agreement", "sign", "--debtor", "17", "--instructing", "1", "--until", "soon"], "as in 20271231"),
        (
            ["agreement", "sign", "--debtor", "17", "--instructing", "1", "--wait", "soon"],
            "'--wait <wait>': give 0s to 24h"
        ),
        (["agreement", "sign", "--debtor", "17", "--instructing", "1", "--id", "2"], "'2' is invalid for '--id <id>'"),
        (["pay", "--kind", "payout", "--agreement", "5"], "--agreement goes with --kind agreementDebit"),
    ])
    func anAgreementThatCannotBe(arguments: [String], says: String) throws {
        let outcome = try run(arguments)
        #expect(outcome.code == 64 && outcome.error.contains(says) && outcome.out.isEmpty, "\(outcome)")
    }

    @Test(arguments: [
        (["a", "b", "c"], "3 runs: name one, or two to compare them"), (["/no/such"], "there is no run in /no/such"),
        (["/"], "there is no run in /"), (["/dev/null"], "/dev/null has no runs"),
        (["/", "--output", "/no/such/report.html"], "--output /no/such/report.html cannot be written"),
    ])
    func aReportThatCannotBe(arguments: [String], says: String) throws {
        let outcome = try run(["chaos", "report"] + arguments)
        #expect([64, 78].contains(outcome.code) && outcome.error.contains(says) && outcome.out.isEmpty, "\(outcome)")
    }

    @Test(arguments: [
        (["--slo", "20ms"], "such as p99=20ms"), (["--growth", "much"], "give 0% to 300%"),
        (["--machine", "price=cheap"], "price="), (["--budget", "1s"], "give 10s to 24h"),
        (["--out", "/no/such/run.json"], "--out /no/such/run.json cannot be written"),
        (["--from", "/no/such.json"], "there is no run in /no/such.json"),
        (["--from", "/dev/null"], "/dev/null has no runs"),
        (["--from", "/dev/null", "--budget", "3m"], "leave out --budget"),
    ])
    func aPlanThatCannotBe(arguments: [String], says: String) throws {
        let outcome = try run(["plan"] + arguments)
        #expect([64, 78].contains(outcome.code) && outcome.error.contains(says) && outcome.out.isEmpty, "\(outcome)")
    }

    @Test func aPlanOfAnotherVersion() throws {
        let file = "\(NSTemporaryDirectory())suanpan-\(UUID().uuidString).json"
        try Data(#"{"version": 999}"#.utf8).write(to: URL(fileURLWithPath: file))
        defer { try? FileManager.default.removeItem(atPath: file) }
        let outcome = try run(["plan", "--from", file])
        #expect(outcome.code == 78 && outcome.error.contains("use the program that made it"), "\(outcome)")
    }

    /// Presses Tab at the end of a line.
    @Test(arguments: [
        (["clu"], ["cluster"]), (["cluster", "kill", "a"], ["all"]), (["cluster", "cert"], ["certificates"]),
        (["cluster", "up", "--log-level", "de"], ["debug"]), (["load", "--mix", ""], ["transfers", "clearing"]),
        (["load", "--credits", "a"], ["across"]), (["pay", "--kind", "pay"], ["payout"]),
        (["participants", "set", "17", "--status", "act"], ["active"]), (["bench", "--case", "lo"], ["lone", "long"]),
    ])
    func bashCompletes(words: [String], with completions: [String]) throws {
        let script = """
            suanpan() { "$0" "$@"; }
            source <(suanpan --generate-completion-script bash)
            COMP_WORDS=("$@") COMP_CWORD=$(($# - 1)) COMP_LINE="$*"
            COMP_POINT=${#COMP_LINE}
            _suanpan "$1" "${COMP_WORDS[COMP_CWORD]}" "${COMP_WORDS[COMP_CWORD - 1]}"
            printf '%s\\n' "${COMPREPLY[@]}"
            """
        let outcome = try Outcome(of: ["bash", "-c", script, LocalCluster.binary(), "suanpan"] + words)
        #expect(outcome.out.split(separator: "\n").map(String.init) == completions, "\(outcome)")
    }
}
