import Foundation
import SuanpanClearingModel
import SuanpanConfiguration
import SuanpanFaults
import SuanpanScenarios
import SuanpanText
import Testing

/// A user's own topology, banks and day.
struct OwnNetworkTests {
    private static let files = [
        "three.yaml": """
        version: 1
        cluster: 0123456789abcdef0123456789abcdef
        shards: 6
        replicas: 3
        nodes:
          - {id: 1, city: Bonn, dataCentre: B1, address: 192.0.2.1, port: 443}
          - {id: 2, city: Bonn, dataCentre: B2}
          - {id: 3, city: Ulm, dataCentre: U1}
          - {id: 4, city: Ulm, dataCentre: U2}
          - {id: 5, city: Kiel, dataCentre: K1}
        latency: [{between: [Bonn, Ulm], milliseconds: 14}, {between: [Ulm, Ulm], milliseconds: 1}]
        """,
        "banks.csv":
            "id,name,share,p50Ms,p99Ms,city,responseTimeoutMs\n9002,=B,1,50,900,,\n9001,\"A, Ltd\",3,5,9,ulm,2000\n",
        "day.csv": "time,rate\n23:00,100\n23:30,0\n00:00,400\n",
    ]

    private func scenario(_ rest: String, files: [String: String] = Self.files) throws -> Scenario {
        try ScenarioFile.read("version: 1\nname: own\n\(rest)", file: "own.yaml", beside: ScenarioFolder(files: files))
    }

    private func file(_ text: String) -> InputFile { InputFile(path: "file.csv", bytes: Array(text.utf8)) }

    @Test func aScenarioWithAllFilesIsReadBack() throws {
        let own = try scenario(
            """
            cluster: {topology: three.yaml, replicas: 5, leaders: ULM}
            banks: banks.csv
            load: {day: day.csv, faster: 180, scale: 0.5, city: Bonn}
            faults: [{at: "00:15", kill: city:Kiel, for: 1s}]
            """)
        #expect(own.load.rate?.description == "50:10s,0:10s,200:10s" && own.steps[0].begins == .at(25))
        #expect(own.load.clock?.text(at: 25) == "00:15" && own.bankTable?.shares.map(\.share) == [0.75, 0.25])
        #expect(try ScenarioFile.read(own.yaml, file: "", beside: ScenarioFolder(files: own.files)) == own)
    }

    @Test func aFaultOutsideTheDayIsRefused() {
        let error = #expect(throws: ConfigurationError.self) {
            try scenario("load: {day: day.csv, faster: 180}\nfaults: [{at: '22:00', kill: 1, for: 1s}]")
        }
        #expect(error?.problem == "fault 1 begins outside the load's day")
    }

    @Test(arguments: [1, 3, 5])
    func theLeadersShareOneCityAndNoAddressIsTaken(replicas: Int) throws {
        let own = try scenario("cluster: {topology: three.yaml, replicas: \(replicas), leaders: Ulm}\nload: {for: 1s}")
        let id = ClusterID(high: 1, low: 1)
        let topology = try #require(own.cluster).plan().complete(cluster: id, base: 7_400)
        let leaders = Set(topology.placements.map { "\($0.preferredLeader)" })
        #expect(leaders == ["3", "4"] && topology.cluster == id)
        #expect(topology.placements.allSatisfy { Set($0.nodes).count == replicas })
        #expect(topology.nodes.allSatisfy { $0.address.hasPrefix("127.") && $0.port > 7_400 })
        let ids = topology.nodes.map(\.id)
        #expect([2, 0, 4].map { topology.distance(from: ids[3], to: ids[$0]).milliseconds } == [1, 14, 0])
    }

    @Test(arguments: ["../secret.csv", "link.csv", "FOLDER/secret.csv", ".hidden.csv", "ca.key", "missing.csv"])
    func onlyFilesBesideTheScenarioAreRead(name: String) throws {
        let folder = "\(NSTemporaryDirectory())/suanpan-beside-\(UUID())"
        try FileManager.default.createDirectory(atPath: "\(folder)/own", withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(atPath: folder) }
        let text = "version: 1\nname: own\nload: {for: 1s}\nbanks: \(name.replacing("FOLDER", with: folder))"
        try text.write(toFile: "\(folder)/own/own.yaml", atomically: false, encoding: .utf8)
        for secret in ["secret.csv", "own/.hidden.csv", "own/ca.key"] {
            try Self.files["banks.csv"]!.write(toFile: "\(folder)/\(secret)", atomically: false, encoding: .utf8)
        }
        try FileManager.default.createSymbolicLink(
            atPath: "\(folder)/own/link.csv", withDestinationPath: "../secret.csv")
        let error = #expect(throws: ConfigurationError.self) { try ScenarioFile.read(at: "\(folder)/own/own.yaml") }
        #expect(error?.problem.hasSuffix("lies beside the scenario") == true)
    }

    @Test(arguments: [
        "\"Time\",\"sum(rate(payments[1m]))\"\n2026-11-11 23:00:00,100\n2026-11-11 23:30:00,2.5\n2026-11-12 00:00:00,4e2\n",
        "Timestamp,TPS\n2026-11-12T00:00:00Z,400\n2026-11-11T23:30:00Z,2.5\n2026-11-11T23:00:00Z,100\n",
        "time,value\n1794438000,100\n1794439800,2.5\n1794441600,400\n",
        "time,host,rate\n1794438000000,a,100\n1794439800000,a,2.5\n1794441600000,a,400\n",
        "Zeit;Rate\r\n11.11.2026 23:00;100\r\n11.11.2026 23:30;2,5\r\n12.11.2026 00:00;400\r\n",
        "date,time,tps\n2026-11-12,00:00,400\n2026-11-11,23:00,100\n2026-11-11,23:30,2.5\n",
        "time,rate\n11/11/2026 11:00 PM,100\n11/11/2026 11:30 PM,2.5\n11/12/2026 12:00 AM,400\n",
    ])
    func aDayIsReadAsMonitoringExportsIt(text: String) throws {
        var load = Scenario.Load()
        try load.play(DayCurve(file(text)), faster: 1_800, scale: 1)
        #expect(load.rate?.description == "100:1s,2.5:1s,400:1s" && load.clock?.text(at: 0) == "23:00")
    }

    @Test func aSampleForEachSecondKeepsThePaymentsAndTheLength() throws {
        let rows = (0..<86_400).map { "\(1_794_441_600 + $0),\($0 % 2 == 0 ? 100 : 300)\n" }
        let day = try DayCurve(file("time,rate\n" + rows.joined()))
        var load = Scenario.Load()
        try load.play(day, faster: 7, scale: 1)
        let steps = try #require(load.rate).steps
        #expect(day.peak == 300 && day.mean == 200 && abs(load.length! - 86_400 / 7) < 0.001)
        #expect(abs(steps.reduce(0) { $0 + $1.rate * $1.seconds! } / load.length! - 200) < 0.1)
    }

    @Test(arguments: [
        ("10:00,5\n11:00,6\n12:00,7\n", "must name the columns"), ("time,a,b\n10:00,5,5\n11:00,6,6\n", "must name"),
        ("time,rate\n10:00,5\n11:00,\n", "line 3"), ("time,rate\n10:00,5\n11:00,1.2 K\n", "without a unit"),
        ("time;rate\n10:00;5\n11:00;1.200\n", "thousands"), ("time,rate\n11:00,5\n10:00,5\n", "must rise"),
        ("time,rate\n10:00,5\n10:00,5\n", "one series"), ("time,rate\n10:00,0\n11:00,0\n", "above 0"),
        ("time,rate\n1,5\n2,5\n", "give a time"), ("time,rate\n10:00,NaN\n11:00,5\n", "fill the gap"),
        ("time,rate\n11/11/2026 18:00,5\n11/12/2026 18:30,5\n", "without a midnight"),
        ("date,time,rate\n11.11.2026,18:00,5\n12.11.2026,18:30,5\n", "without a midnight"),
    ])
    func aDoubtfulDayIsRefused(text: String, reason: String) {
        #expect(
            #expect(throws: InputFile.Unreadable.self) { try DayCurve(file(text)) }?.reason.contains(reason) == true)
    }

    @Test(arguments: [
        ("id,share,p50Ms\n20,1,5\n", "p99Ms is missing"), ("id,share,p50Ms,p99Ms,timeout\n20,1,5,9,1\n", "'timeout'"),
        ("id,share,p50Ms,p99Ms\n20,1,5,9\n20,1,5,9\n", "already in line 2"),
        ("id,share,p50Ms,p99Ms\n20,0,5,9\n", "above 0"),
        ("id,share,p50Ms,p99Ms\n20,1,9,5\n", "(p99Ms)"),
        ("id,share,p50Ms,p99Ms\n20,24%,5,9\n21,0.5,5,9\n", "all or none"),
        ("id,share,p50Ms,p99Ms\n20,-1,5,9\n", "(share)"), ("id,share,p50Ms,p99Ms\n", "no line follows"),
    ])
    func aDoubtfulTableOfBanksIsRefused(text: String, reason: String) {
        #expect(
            #expect(throws: InputFile.Unreadable.self) { try BankTable(file(text)) }?.reason.contains(reason) == true)
    }

    @Test func randomFaultsAlsoLastAndTakeLimits() throws {
        var lengths: [Double] = []
        for seed in 1...UInt64(100) {
            var drawn = Scenario.drawn(seed: seed, profile: .minority, seconds: 60, rate: nil, cluster: .init())
            try ScenarioFile.expect(["outage": "1s", "p99": "2s"], in: &drawn)
            #expect(drawn.steps.allSatisfy { drawn.limits[$0.fault.kind]?.outage == 1 } && drawn.longestP99 == 2)
            #expect(drawn.plannedEnd <= 60)
            lengths += drawn.steps.map(\.seconds)
        }
        for range in [4.0...7, 10.5...16, 31...40] { #expect(lengths.count(where: range.contains) > 10) }
    }
}
