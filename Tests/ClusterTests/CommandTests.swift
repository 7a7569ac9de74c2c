import Foundation
import SuanpanTestKit
import SuanpanToolTestKit
import Testing

/// What the commands say without a cluster: to people who mistype, to scripts and to shells.
@Suite(.needsCluster)
struct CommandTests {
    private func run(_ arguments: [String]) throws -> Outcome { try Outcome(of: [LocalCluster.binary()] + arguments) }

    /// To add a case, add its command to the golden file.
    @Test func goldenMistakes() throws {
        let golden = Golden("mistakes")
        let screens = try golden.text().split(separator: "\n").filter { $0.hasPrefix("$ suanpan ") }.map { command in
            let outcome = try run(command.split(separator: " ").dropFirst(2).map(String.init))
            #expect(outcome.failure != nil && outcome.out.isEmpty, "\(outcome)")
            return "\(command)\n\(outcome.error)exit \(outcome.code)\n"
        }
        #expect(!screens.isEmpty)
        #expect(try golden.differences(from: screens.joined(separator: "\n")) == [])
    }

    @Test(arguments: [["--help"], ["help", "cluster", "up"], ["cluster"], ["cluster", "up", "--help"], ["--version"]])
    func helpIsNoMistake(arguments: [String]) throws {
        let outcome = try run(arguments)
        #expect(outcome.code == 0 && !outcome.out.isEmpty && outcome.error.isEmpty, "\(outcome)")
    }

    @Test func theVersionNamesCommitAndClusterVersion() throws {
        let line = try run(["--version"]).out
        let commit = #"([0-9a-f]{12,}(-modified)?|unknown)"#
        let pattern = #"^suanpan \d+\.\d+\.\d+\S* \(commit \#(commit), cluster version \d+\)$"#
        #expect(line.trimmingCharacters(in: .newlines).range(of: pattern, options: .regularExpression) != nil)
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

    /// Whatever shows data takes `--json` as a flag, and its errors never reach standard output.
    @Test(arguments: [
        ["cluster", "status"], ["admin", "recover"], ["fault", "list"], ["admin", "certificates"],
        ["participants", "list"], ["window", "calendar"], ["load"], ["audit"], ["simulate", "bank"],
        ["payment", "17-1-20261123-1"],
        ["participants", "position", "17"], ["payment", "subscribe", "17"], ["payment", "refund", "17-1-20261123-1"],
        ["payment", "resume", "17-1-20261123-1"],
        ["payment", "void", "17-1-20261123-1"], ["oversight", "export"],
        ["window"], ["window", "show", "1"], ["window", "positions", "1"], ["settle"], ["simulate", "central-bank"],
        ["window", "statement", "17", "--window", "1"], ["plan"], ["agreement", "show"],
        ["agreement", "sign", "--debtor", "17", "--account", "42"], ["exchange", "list"],
        [
            "exchange", "pay", "--debtor", "17", "--instructing", "1", "--source-amount", "0.05", "--merchant", "5001",
            "--amount",
            "0.01",
        ],
        ["pay", "--debtor", "17", "--instructing", "1", "--creditor", "2", "--amount", "52.00"],
    ])
    func errorsAreJSONOnStandardError(arguments: [String]) throws {
        let outcome = try run(arguments + ["--json", "--dir", "/no/such/cluster"])
        #expect(outcome.code == 69 && outcome.failure == .noCluster && outcome.out.isEmpty, "\(outcome)")
        struct Report: Decodable { let next: [String] }
        let line = try #require(outcome.error.split(separator: "\n").last)
        let next = try JSONDecoder().decode(Report.self, from: Data(line.utf8)).next
        #expect(next == ["suanpan cluster up --dir /no/such/cluster", "suanpan cluster list"])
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
        (["clu"], ["cluster"]), (["fault", "kill", "a"], ["all"]), (["admin", "cert"], ["certificates"]),
        (["cluster", "up", "--log-level", "de"], ["debug"]), (["load", "--mix", ""], ["transfers", "clearing"]),
        (["chaos", "run", "--profile", "c"], ["city"]), (["pay", "--kind", "pay"], ["payout"]),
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
