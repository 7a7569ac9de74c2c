import SuanpanAudit
import SuanpanClearingModel
import SuanpanLogTestKit
import Testing

private let versions = (ClusterVersion.first.rawValue...ClusterVersion.highest.rawValue).map {
    ClusterVersion(rawValue: $0)
}

/// This program must read the data of every cluster version, and decide as that version did. If one of these tests
/// fails, your change needs a new cluster version: see CONTRIBUTING.md.
struct FixtureTests {
    @Test(arguments: versions, ["node", "loss"])
    func theLogReplaysToTheSameDecisionsAndHashes(version: ClusterVersion, folder: String) throws {
        let fixture = try Fixture.unpack(version)
        let replayed = try FixtureReplay(fixture.disk(folder)).lines
        let recorded = try fixture.lines(of: "\(folder).txt")
        for (now, then) in zip(replayed, recorded) {
            try #require(now == then, "a changed rule or state needs a new cluster version: see CONTRIBUTING.md")
        }
        #expect(replayed.count == recorded.count)
    }

    @Test func theHighestVersionHasEveryOutcomeAndKindOfRecord() throws {
        let replay = try FixtureReplay(Fixture.unpack(.highest).disk("node"))
        let decided = replay.decided.filter { $0.version == .highest }
        let missingOutcomes = Set(Outcome.allCases).subtracting(decided.compactMap { $0.decision.outcome })
        let records = decided.filter { $0.decision.outcome != .unsupported }.map { $0.record }
        let missingKinds = Set(InstructionKind.allCases).subtracting(records.compactMap { $0.kind })
        let acts = (UInt8.min...UInt8.max).compactMap { Act(rawValue: $0) }
        let missingActs = Set(acts).subtracting(records.compactMap { $0.act })
        #expect(missingOutcomes == [])
        #expect(missingKinds == [])
        #expect(missingActs == [])
    }

    @Test(arguments: versions)
    func aNodeStartsOnTheDataDirectory(version: ClusterVersion) throws {
        let fixture = try Fixture.unpack(version)
        let disk = try fixture.disk("node")
        let replay = try FixtureReplay(disk)
        let report = Auditor.run(topology: replay.topology, directories: [NodeID(1): fixture.path("node")])
        #expect(report.verdict == .valid && report.checkpointsCompared > 0, "\(report.text)")
        let runs = try fixture.files(in: "node").keys.filter { $0.hasSuffix(".run") }
        #expect(!runs.isEmpty)
        let node = FixtureNode(replay.topology, minutes: 4)
        try node.start(on: disk)
        node.expectPayments(of: replay)
        node.expectNoDamage()
    }

    @Test(arguments: versions)
    func theBackupVerifiesAndRestores(version: ClusterVersion) throws {
        let fixture = try Fixture.unpack(version)
        let report = Auditor.run(backup: fixture.path("backup"), patience: 0)
        #expect(report.verdict == .valid, "\(report.text)")
        let replay = try FixtureReplay(fixture.disk("node"))
        let node = FixtureNode(replay.topology, minutes: 4)
        try node.verifyAndRestore(fixture.files(in: "backup"))
        node.expectPayments(of: replay)
    }

    @Test(arguments: versions)
    func theMessageStoreIsRead(version: ClusterVersion) async throws {
        try await FixtureMessages().expectStored(in: Fixture.unpack(version))
    }

    @Test(arguments: versions)
    func derivedIdsTokensAndLimitsAreTheSame(version: ClusterVersion) throws {
        let changed = try Set(Fixture.unpack(version).lines(of: "pinned.txt")).subtracting(pinned())
        #expect(changed == [])
    }

    /// A small history does not reach these limits of applying and of sorted runs.
    private func pinned() throws -> [String] {
        let limits: [String] = [
            "ceilings: \(Limits.ceilings)",
            "checkpointIntervalBytes: \(Limits.checkpointIntervalBytes)",
            "filterBits: \(Limits.filterBits)",
            "keptReports: \(Limits.keptReports)",
            "longestTimeout: \(Limits.longestTimeout)",
            "maximumBlocks: \(Limits.maximumBlocks)",
            "maximumMerchants: \(Limits.maximumMerchants)",
            "maximumNetDebitCap: \(Limits.maximumNetDebitCap)",
            "maximumOpenDays: \(Limits.maximumOpenDays)",
            "maximumPermissions: \(Limits.maximumPermissions)",
            "maximumUnconfirmedBatches: \(Limits.maximumUnconfirmedBatches)",
            "offlineProbeInterval: \(Limits.offlineProbeInterval)",
            "profileIdentifiers: \(Limits.profileIdentifiers)",
            "refundDays: \(Limits.refundDays)",
            "reservations: \(Limits.reservations)",
            "runFanIn: \(Limits.runFanIn)",
            "runLevels: \(Limits.runLevels)",
            "runRecords: \(Limits.runRecords)",
            "unsettledWindows: \(Limits.unsettledWindows)",
            "windowsAfterLoss: \(Limits.windowsAfterLoss)",
        ]
        return try FixtureMessages().derived() + limits
    }

    @Test(.enabled(if: Fixture.outputFolder != nil))
    func writeFixture() async throws {
        let fixture = Fixture()
        let disk = try FixtureHistory().withAllOutcomes()
        // The engine adds checkpoints and sorted runs to the log.
        let node = FixtureNode(try FixtureReplay(disk).topology, minutes: 2)
        try node.start(on: disk)
        try fixture.save(files: node.backUp(), in: "backup")
        let loss = try FixtureHistory().withALoss()
        for (folder, data) in [("node", disk), ("loss", loss)] {
            try fixture.save(disk: data, in: folder)
            try fixture.save(lines: FixtureReplay(data).lines, as: "\(folder).txt")
        }
        try fixture.save(lines: pinned(), as: "pinned.txt")
        try await FixtureMessages().write(to: fixture)
        let folder = try #require(Fixture.outputFolder)
        try fixture.pack(into: folder)
    }
}
