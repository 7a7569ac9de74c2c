import Foundation
import Testing

/// A cluster in a user's tests and scripts. Tests/Judges/integration-page.sh runs the commands of the guide.
extension RealProcesses {
    private static let single = ["--nodes", "1", "--shards", "1", "--participants", "30"]

    /// Starts `cluster run` with a shell script, whose command line names `place`. `$TMPDIR` is `place.path`.
    private func startRun(_ script: String, flags: [String] = [], in place: LocalCluster) throws -> Child {
        let environment = ["env", "TMPDIR=\(place.path)", "XDG_STATE_HOME=\(place.path)"]
        return try place.launch(
            environment + [LocalCluster.binary(), "cluster", "run"] + flags + ["--", "sh", "-c", script, place.root])
    }

    @Test(arguments: [nil, SIGINT, SIGKILL])
    func aRunLeavesNothingBehind(signal: Int32?) throws {
        let place = try LocalCluster()
        defer { place.end() }
        let script = """
            setsid -f env -i sh -c 'sleep 600; :' "$0"
            du -sm "$SUANPAN_DIR"
            \(signal == nil ? "exit 7" : "sleep 600; :")
            """
        let run = try startRun(script, in: place)
        if let signal {
            try run.awaitWhileRunning("the program") { !run.out.isEmpty }
            run.signal(signal)
        }
        let outcome = try run.wait()
        #expect(outcome.code == signal.map { 128 + $0 } ?? 7, "\(outcome)")
        #expect(Int(outcome.out.prefix(while: \.isNumber)) ?? .max < 150, "\(outcome)")
        if signal == SIGKILL { try eventually("the end of all processes") { place.processes.isEmpty } }
        #expect(try place.processes.isEmpty && FileManager.default.contentsOfDirectory(atPath: place.path).isEmpty)
    }

    @Test func aKeptRunHasTheVariablesOfEnvAndCanBeAudited() throws {
        let place = try LocalCluster()
        defer { place.end() }
        let script = """
            before=$(env | sort) && again=$(suanpan cluster env) && eval "$again" && [ "$before" = "$(env | sort)" ] &&
            suanpan pay --debtor 17 --creditor 2 --amount 1.00 >&2 && printf %s "$SUANPAN_DIR"
            """
        let outcome = try startRun(script, flags: ["--keep", "--nodes", "1"], in: place).wait()
        try #require(outcome.code == 0 && outcome.error.contains("kept \(outcome.out)"), "\(outcome)")
        let audit = try place.launch([LocalCluster.binary(), "audit", "--dir", outcome.out]).wait()
        #expect(audit.code == 0, "\(audit)")
    }

    @Test func eachTestAccountHasItsDocumentedOutcomeAndChangesNoOther() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 2, banksAuthorise: true, gateways: 1)
        defer { cluster.end() }
        let page = try String(
            contentsOfFile: "\(CommandHelp.repository)/docs/test-your-integration.md", encoding: .utf8)
        let rows = page.matches(of: /\| `(9999\d+)` \| `(\w+)`/).map { (String($0.1), String($0.2)) }
        #expect(rows.count == 12)
        let bank = try cluster.gateway(as: 3001)
        func outcome(_ account: String, at creditor: Int) throws -> String? {
            let order = """
                {"amount": "1", "currency": "CNY", "authorisedBy": "creditor", "authorisationTimeout": 3,
                "creditor": {"participant": \(creditor), "account": "\(account)"}}
                """
            return try bank.put("/v1/payments/\(bank.id(UUID().uuidString))", order).json["outcome"] as? String
        }
        // A simulated bank, and the stand-in. The row after the silent account would find its bank offline.
        for creditor in [17, 3002] {
            for (account, expected) in rows { #expect(try outcome(account, at: creditor) == expected) }
            #expect(try outcome("0012345678", at: creditor) == "accepted")
        }
        try cluster.expectValidAudit()
    }

    @Test func aProgramInAnotherNetworkReachesOnlyTheGateway() throws {
        let cluster = try LocalCluster(ownNetwork: true)
        defer { cluster.end() }
        func shell(_ script: String) throws -> Outcome {
            let variables = #"eval "$("$0" cluster env --dir "$1")"; "#
            return try cluster.launch(["sh", "-ec", variables + script, LocalCluster.binary(), cluster.directory])
                .wait()
        }
        func openAddresses() throws -> [Substring] {
            let listing = try cluster.launch(["ss", "-Hltn"]).wait().out
            return listing.matches(of: /(\S+):[0-9]+\s/).map(\.1).filter { !$0.hasPrefix("127.") && $0 != "[::1]" }
                .map { $0 == "*" ? "0.0.0.0" : $0 }
        }
        let link = """
            mount -t tmpfs none /run && ip netns add program
            ip link add host type veth peer name eth0 netns program
            ip address add 192.0.2.1/24 dev host && ip link set host up
            ip -n program address add 192.0.2.2/24 dev eth0 && ip -n program link set eth0 up
            echo '127.0.0.1 localhost\n192.0.2.1 clearing' >/run/hosts && mount --bind /run/hosts /etc/hosts
            """
        let linked = try cluster.launch(["sh", "-ec", link]).wait()
        try #require(linked.code == 0, "\(linked)")
        let pay = """
            https_proxy=http://192.0.2.1:1 nsenter --net=/run/netns/program \
            curl -sS --cacert "$SUANPAN_CA" --cert "$SUANPAN_CERT" --key "$SUANPAN_KEY" -w '%{url}' \
            -X PUT "$SUANPAN_GATEWAY/v1/payments/3001-3001-$SUANPAN_DAY-1" \
            -d '{"amount": "1", "currency": "CNY", "creditor": {"participant": 3002}}'
            """
        let up = ["cluster", "up", "--detach"] + Self.single
        for (host, address) in [("clearing", "0.0.0.0"), ("192.0.2.1", "192.0.2.1")] {
            let started = try cluster.mustRun(up + ["--gateway-host", host, "--card-link"])
            #expect(!started.error.contains("exited"), "the gateway and the issuer need different ports: \(started)")
            let paid = try shell(pay)
            #expect(paid.out.contains("accepted") && paid.out.contains("https://\(host):"), "\(paid)")
            #expect(try openAddresses() == [address[...]])
            #expect(try cluster.gateway(as: 3001).get("/v1/caller").status == 200, "on loopback")
            try cluster.down()
        }
        try cluster.mustRun(up)
        #expect(try openAddresses() == [])
        #expect(try cluster.run(up + ["--gateway-host", "clearing"]).error.contains("cannot change a running cluster"))
    }

    @Test func aTestSeesItsRequestsAndWhatHasChanged() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, gateways: 1, "--allow-faults")
        defer { cluster.end() }
        let bank = try cluster.gateway(as: 3001)
        let file = "logs/gateway-1-requests.log"
        try #require(truncate("\(cluster.path)/\(file)", 17 << 20) == 0)
        try cluster.mustRun(["fault", "lose-response"])
        let order = #"{"amount": "1", "currency": "CNY", "creditor": {"participant": 3002}}"#
        #expect(try bank.put("/v1/payments/\(bank.id("Zoe"))", order).status == 0)
        let items = ["66", "9999000043"].map { account in
            """
            {"id": "\(bank.id("Zoe\(account)"))", "amount": "1", "currency": "CNY",
            "creditor": {"participant": 3002, "account": "\(account)", "name": "Zoe"}}
            """
        }
        _ = try bank.post("/v1/payments", #"{"payments": [\#(items.joined(separator: ","))]}"#)
        try eventually("the last request") { cluster.text(file).contains(#"reason="1 accepted, 1 invalid""#) }
        #expect(cluster.text(file).utf8.count < 1 << 20, "a full file begins anew")
        for target in ["all", "gateway:1"] {
            let log = try cluster.mustRun(["cluster", "logs", target]).out
            #expect(log.contains("reason=accepted status=200 undelivered=injectedFault") && !log.contains("Zoe"))
        }

        let openNext = ["window", "calendar", "open-next"]
        #expect(try cluster.mustRun(openNext).out.hasPrefix("changed"))
        #expect(try !cluster.mustRun(openNext).out.contains("changed"))
        #expect(try cluster.mustRun(openNext + ["--json"]).json["isChanged"] as? Bool == false)
    }

    @Test func upCanBeRepeated() throws {
        let cluster = try LocalCluster()
        defer { cluster.end() }
        let up = ["cluster", "up", "--detach", "--json", "--log-level", "debug"] + Self.single
        let status = try cluster.mustRun(up).json
        let files = try #require(status["certificates"] as? [String: [String: String]])
        #expect(files["participant-3001"]?["key"] == "\(cluster.directory)/certificates/participant-3001.key")
        #expect(status["cardLink"] == nil && cluster.text(".gitignore").hasSuffix("\n*\n"))
        let pid = try cluster.node(1).pid
        #expect(try cluster.mustRun(up + ["--card-link"]).json["isCardLinkReady"] as? Bool == true)
        #expect(try cluster.node(1).pid == pid)
        try cluster.mustRun(["fault", "disk", "1", "--slow", "1ms"])
        try cluster.run("cluster", "up", "--nodes", "3").expect(78, "--nodes (it has 1)")
        try cluster.down()
        try cluster.mustRun(up)
    }

    @Test func aWorkspaceAmongOtherFilesIgnoresOnlyItsOwn() throws {
        let cluster = try LocalCluster()
        defer { cluster.end() }
        try FileManager.default.createDirectory(atPath: cluster.path, withIntermediateDirectories: false)
        _ = try cluster.file("cluster/.gitignore", "mine")
        try cluster.mustRun(["cluster", "create"] + Self.single)
        let rules = cluster.text(".gitignore").split(separator: "\n")
        #expect(rules.contains("mine") && rules.contains("/certificates") && !rules.contains("*"))
        #expect(cluster.text("node-1/node.yaml").contains("allowFaults: false"), "it may be deployed")
        try cluster.mustRun(["cluster", "purge"])
        #expect(cluster.text(".gitignore").hasPrefix("mine\n"))
    }
}
