import Foundation
import SuanpanClearingModel
import Testing

extension RealProcesses {
    /// `SUANPAN_EXPORT_KILLS=20` kills exporter and leaders that often.
    @Test func theExportHasEachOutcomeOnceAfterCrashes() throws {
        let kills = ProcessInfo.processInfo.environment["SUANPAN_EXPORT_KILLS"].flatMap(Int.init) ?? 2
        let cluster = try LocalCluster.up(nodes: 3, shards: 2, banksAuthorise: true)
        defer { cluster.end() }
        try cluster.mustRun(["participants", "fund", "17", "10.00"])
        try cluster.mustRun(["window", "schedule", "1s"])
        let settle = try cluster.start("settle", "--follow")
        let load = try Load(cluster, rate: 1_000, seconds: 3_600)
        for kill in 0..<kills {
            let exporter = try cluster.start("oversight", "export")
            try exporter.awaitWhileRunning("a write") { exporter.out.contains("lag") }
            let victim = try cluster.awaitLeader(of: 1 + kill % 2)
            try cluster.kill(.node(victim))
            if kill == 0 {
                let second = try cluster.run("oversight", "export", "--once")
                #expect(second.code == 1 && second.failure == .archive, "\(second)")
            }
            let seen = exporter.out.count
            try exporter.awaitWhileRunning("a window") { exporter.out.dropFirst(seen).contains("complete") }
            // It dies at some point of a write or a check.
            try exporter.awaitWhileRunning("DuckDB") { cluster.isStaging }
            usleep(.random(in: 0...200_000))
            exporter.signal(SIGKILL)
            _ = try exporter.wait()
            try cluster.restart(.node(victim))
        }
        load.interrupt()
        _ = try load.finish()
        // The last window ends with a rejection, which no report has.
        #expect(try cluster.submit(Payment(sequence: 1, creditor: 99_999)).out.contains("creditorUnknown"))
        try cluster.mustRun(["window", "schedule", "off"])
        try cluster.mustRun(["window", "cut-off"])
        settle.signal(SIGINT)
        try cluster.mustRun(["oversight", "export", "--once"])

        let python = try cluster.launch(["\(CommandHelp.repository)/scripts/build/python.sh"]).wait(seconds: 300)
        let judge = [
            python.out.trimmingCharacters(in: .newlines) + "/python",
            "\(CommandHelp.repository)/Tests/Judges/judge-export.py",
            try LocalCluster.binary(), cluster.directory, load.journal,
        ]
        let verdict = try cluster.launch(judge).wait(seconds: 180)
        #expect(verdict.code == 0, "\(verdict)")
        let query = "SELECT kind, outcome FROM outcomes WHERE creditor IN (0, 99999) AND amount > 0 ORDER BY time"
        let rows = try cluster.mustRun(["oversight", "sql", "--csv", query])
        #expect(rows.out.contains(/^kind,outcome\ndeposit,accepted\n\w+,creditorUnknown\n$/), "\(rows)")
        #expect(rows.error.isEmpty, "\(rows)")
    }

    @Test func theArchiveHasWhatTheClusterHasForgotten() throws {
        let cluster = try LocalCluster.up(
            nodes: 1, shards: 1, gateways: 1, "--replicas", "1", "--retained-days", "1", "--allow-faults")
        defer { cluster.end() }
        for party in 1...2 { try cluster.addToGateway(party) }
        let (paid, failed) = (Payment(sequence: 1, creditor: 2), Payment(debtor: 18, sequence: 2, creditor: 2))
        #expect(try cluster.submit(paid).code == 0)
        try cluster.mustRun(["participants", "set", "18", "--net-debit-cap", "0.00"])
        #expect(try cluster.submit(failed).out.contains("insufficientFunds"))
        try cluster.mustRun(["participants", "fund", "18", "100.00"])
        try cluster.mustRun(["payment", "resume", "\(failed.id)"])
        try cluster.mustRun(["window", "cut-off"])
        try cluster.mustRun(["settle"])
        try cluster.expectErrorsOfTheExport()
        try cluster.mustRun(["oversight", "export", "--until-window", "1"])
        let questions = [
            ["payment", "\(paid.id)"], ["window", "statement", "2", "--window", "1"],
        ]
        let answers = try questions.map { try cluster.mustRun($0).out }

        for jump: UInt16 in 1...2 {
            try cluster.moveClock(by: "120h", confirming: BusinessDay(paid.id.day.rawValue + 5 * jump).compactText)
        }
        try eventually("the first day's end") { try cluster.run(questions[0]).error.contains("no longer keeps") }
        for (question, answer) in zip(questions, answers) {
            let again = try cluster.mustRun(question)
            #expect(again.out == answer && again.error.contains("read from the archive"), "\(again)")
        }

        // The ledger would believe a wrong amount, so the gateway's inbox must contradict it.
        let refund = ["payment", "refund", "\(paid.id)"]
        #expect(try cluster.run(refund + ["--payee", "2", "--paid", "99.99"]).failure == .usage)
        #expect(try cluster.run(refund).failure == .expired)
        let unpaid = try cluster.run("payment", "refund", "\(failed.id)", "--payee", "2", "--paid", "52.00")
        #expect(unpaid.failure == .notRefundable, "\(unpaid)")

        // This exporter comes too late.
        let late = ["--archive", "\(cluster.root)/late"]
        let export = try cluster.run(["oversight", "export", "--once"] + late)
        #expect(export.code == 4 && export.out.contains("no longer kept their day"), "\(export)")
        let query = try cluster.mustRun(["oversight", "sql", "--json", "SELECT count(*) AS n FROM payments"] + late)
        #expect(query.out == "[{\"n\":0}]\n" && query.error.contains("window 1: the sums differ"), "\(query)")
        let unknown = try cluster.run(questions[0] + late)
        #expect(unknown.code == 2 && unknown.error.contains("in no complete window"), "\(unknown)")
        let unread = try cluster.run(questions[0] + ["--archive", "\(cluster.root)/none"])
        #expect(unread.code == 2 && unread.error.contains("cannot be read"), "\(unread)")
    }
}

extension LocalCluster {
    fileprivate var isStaging: Bool {
        (try? FileManager.default.contentsOfDirectory(atPath: "\(path)/oversight/staging"))?.isEmpty == false
    }

    /// A full disk, a wrong query, and no DuckDB. In between, the export goes on, and the shell reads it.
    fileprivate func expectErrorsOfTheExport() throws {
        let script = """
            mkdir "$2" && mount -t tmpfs -o size=32k none "$2" || exit
            suanpan() { "$0" oversight "$@" --dir "$directory" --archive "$archive"; echo "exit $?"; }
            directory=$1 archive=$2
            suanpan export --once
            mount -o remount,size=8m none "$2"
            suanpan export --once > /dev/null 2>&1
            echo 'SELECT count(*) AS paid FROM payments;' | suanpan sql --csv
            suanpan sql 'SELECT nothing FROM payments'
            cp "$0" "$2/../suanpan" && PATH=/nowhere "$2/../suanpan" oversight sql --archive "$2" 'SELECT 1'
            """
        let command = ["sh", "-c", script, try Self.binary(), directory, "\(root)/small"]
        let outcome = try launch(["unshare", "--mount"] + (geteuid() == 0 ? [] : ["--map-root-user"]) + command).wait()
        #expect(outcome.out.hasSuffix("exit 1\npaid\n2\nexit 0\nexit 1\n") && outcome.code == 78, "\(outcome)")
        for text in ["No space left on device", "export again", "\"nothing\" not found", "scripts/build/duckdb.sh"] {
            #expect(outcome.error.contains(text), "\(outcome)")
        }
    }
}
