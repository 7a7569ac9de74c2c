import Foundation
import SuanpanTestKit
import Testing

/// The files that `suanpan chaos run` reads too.
@Suite("The simulator with a scenario file")
struct SimScenarioTests {
    private let directory = TemporaryDirectory()

    /// Each kind of fault once.
    private static let faults = """
        load: {rate: 20000}
        faults:
          - {at: 5s, kill: leader:busiest, for: 1s}
          - {after: 1, pause: leader:1, for: 1s}
          - {after: 2, powerOff: 2, for: 1s}
          - {after: 3, partition: {from: city:Beijing, to: 3, oneWay: true}, for: 1s}
          - {after: 4, slow: {node: 1, delay: 50ms}, for: 1s}
          - {after: 5, reset: 2, for: 1s}
          - {after: 6, wait: 500ms, disk: {node: 3, stall: 800ms}}
          - {after: 7, clock: {node: 1, jump: +3s}, for: 1s}
          - {after: 8, restart: all}
          - {after: 9, wipe: 2, for: 1s}

        """

    private func run(_ text: String, _ more: [String] = []) throws -> Simulator.Result {
        let file = "\(directory.path)/scenario.yaml"
        try "version: 1\nname: test\n\(text)".write(toFile: file, atomically: true, encoding: .utf8)
        return try Simulator().run(["--scenario", file] + more)
    }

    @Test("causes each fault, and says what is different")
    func everyFault() throws {
        let text = "cluster: {nodes: 3, shards: 4}\n" + Self.faults
        let run = try run(text)
        #expect(run.status == 0, "\(run.text)")
        #expect(!run.text.contains("found nothing to break"), "\(run.text)")
        #expect(run.text.contains("load: 200 TPS instead of 20000"))
        #expect(run.text.contains("fault 3: here the disks also lose what they have not synced"))
        #expect(run.hash != nil)
        #expect(try self.run(text, ["--seed", "1"]).hash == run.hash)
        let without = try self.run(text, ["--without", "1,3"])
        #expect(without.status == 0 && without.text.contains(", kill 0,"), "\(without.text)")
    }

    @Test("adds nodes, rebalances and decommissions")
    func growth() throws {
        let faults = """
              - {at: 5s, add-node: {city: Beijing, count: 2, rebalance: false}}
              - {after: 1, rebalance: all}
              - {after: 2, decommission: 4}
              - {after: 3, kill: 5, for: 1s}

            """
        let run = try run("cluster: {nodes: 3, shards: 2}\nfaults:\n" + faults)
        #expect(run.status == 0 && !run.text.contains("found nothing to break"), "\(run.text)")
        #expect(run.text.contains("nodeAdmitted 2,") && !run.text.contains("nodeDropped 0"), "\(run.text)")
    }

    @Test("recovers from a loss, and restores a backup", arguments: ["two-disks-lost", "all-cities-lost"])
    func disasters(name: String) throws {
        let file = URL(filePath: #filePath).appending(path: "../../../cluster/scenarios/\(name).yaml").standardized
        let run = try Simulator().run(["--scenario", file.path])
        #expect(run.status == 0 && !run.text.contains("found nothing to break"), "\(run.text)")
        #expect(run.text.contains(/shardEntriesLost [1-9]/), "\(run.text)")
        #expect(run.text.contains(/, restore [1-9]/) == (name == "all-cities-lost"), "\(run.text)")
    }

    @Test("names a fault that cannot be simulated")
    func impossible() throws {
        let run = try run(
            "cluster: {nodes: 3, shards: 2}\nfaults:\n  - {at: 5s, slow: {node: 1, rate: 500KB}, for: 1s}\n")
        #expect(run.status == 0)
        #expect(run.text.contains("fault 1: cannot be simulated"))
        #expect(run.text.contains("fault 1 found nothing to break"))
    }

    @Test("leaves out the gateways, and says so")
    func gateways() throws {
        let faults = "  - {at: 5s, gateway: 1, for: 1s}\n  - {after: 1, kill: 2, for: 1s}\n"
        let run = try run("cluster: {nodes: 3, shards: 2}\ngateways: {count: 2}\nfaults:\n" + faults)
        #expect(run.status == 0 && run.text.contains(", kill 1,"), "\(run.text)")
        #expect(run.text.contains("gateways: left out") && run.text.contains("fault 1: left out"), "\(run.text)")
    }

    @Test("takes a machine as a target")
    func machines() throws {
        let cluster = "cluster: {nodes: 6, nodesPerMachine: 2, sites: 1x1, shards: 2}\n"
        let known = try run(cluster + "faults:\n  - {at: 5s, kill: machine:m2, for: 1s}\n")
        #expect(known.status == 0 && !known.text.contains("found nothing to break"), "\(known.text)")
        let unknown = try run(cluster + "faults:\n  - {at: 5s, kill: machine:m4, for: 1s}\n")
        #expect(unknown.status == 78 && unknown.text.contains("no machine 'm4'"), "\(unknown.text)")
    }

    @Test("complains about a file that it cannot use")
    func complaints() throws {
        let large = try run("cluster: {nodes: 12, shards: 4}\n" + Self.faults)
        #expect(large.status == 78 && large.text.contains("at most 9 nodes and 16 shards"), "\(large.text)")
        let missing = try run("faults:\n  - {at: 5s, kill: 7, for: 1s}\n")
        #expect(missing.status == 78 && missing.text.contains("the usual one has no '7'"), "\(missing.text)")
        let nowhere = try Simulator().run(["--scenario", "\(directory.path)/nowhere.yaml"])
        #expect(nowhere.status == 78 && nowhere.text.contains("check the path"), "\(nowhere.text)")
        let twice = try run(Self.faults, ["--standard"])
        #expect(twice.status == 64 && twice.text.contains("Leave out --standard"), "\(twice.text)")
    }
}
