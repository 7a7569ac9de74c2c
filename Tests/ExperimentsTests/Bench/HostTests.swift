import SuanpanFiles
import SuanpanRunner
import SuanpanTestKit
import Testing

/// What became of the CPU time that a run was allowed to use, in one second on four CPUs.
struct HostTests {
    private let mount = TemporaryDirectory()

    /// CPUs 0 and 1 are idle for half of the second, and CPUs 2 and 3 are never.
    private static let stat = """
        cpu  250 2 40 90 10 2 4 2 0 0
        cpu0 25 1 20 45 5 1 2 1 0 0
        cpu1 25 1 20 45 5 1 2 1 0 0
        cpu2 100 0 0 0 0 0 0 0 0 0
        cpu3 100 0 0 0 0 0 0 0 0 0
        intr 1 2 3 4 5 6 7 8 9
        """

    /// Returns the milliseconds that were busy, idle and stolen.
    private func time(on processors: [Int], quota: Double? = nil, usedMilliseconds: Int? = nil) throws -> [UInt64] {
        func reading(_ stat: String, used: Int?) throws -> HostReading {
            if let quota { try FileStore.replace("\(mount.path)/cpu.max", with: "\(Int(quota * 1_000)) 1000") }
            if let used {
                try FileStore.replace("\(mount.path)/cpu.stat", with: "user_usec \(used * 1_000)\nsystem_usec 40")
            }
            let limits = ResourceLimits(processors: processors, machineBytes: 1, groups: "0::/", mount: mount.path)
            return HostReading(limits: limits, stat: stat)
        }
        let before = try reading("", used: usedMilliseconds.map { _ in 70 })
        let time = try reading(Self.stat, used: usedMilliseconds.map { $0 + 70 }).time(since: before)
        return [time.busy, time.idle, time.stolen].map { $0 / 1_000_000 }
    }

    @Test func onlyTheCPUsOfTheAffinityCount() throws {
        #expect(try time(on: [0, 1, 2, 3]) == [2_980, 1_000, 20])
        #expect(try time(on: [1]) == [490, 500, 10])
        #expect(try time(on: [2, 3]) == [2_000, 0, 0])
    }

    @Test func aFileWithOtherNumbersCountsAsAWhole() throws {
        #expect(try time(on: [2, 3, 8, 9]) == [2_980, 1_000, 20])
    }

    @Test func aQuotaThatIsUsedUpLeavesNoIdleTime() throws {
        #expect(try time(on: [0, 1, 2, 3], quota: 1, usedMilliseconds: 1_000) == [1_000, 0, 0])
        #expect(try time(on: [0, 1, 2, 3], quota: 1, usedMilliseconds: 1_020) == [1_020, 0, 0])
    }

    @Test func theRestOfAQuotaIsIdleAsFarAsTheCPUsAre() throws {
        #expect(try time(on: [0, 1, 2, 3], quota: 0.5, usedMilliseconds: 200) == [200, 300, 0])
        #expect(try time(on: [0, 1, 2, 3], quota: 3, usedMilliseconds: 500) == [500, 1_000, 1_500])
    }

    @Test func withoutACounterAllWorkOfTheCPUsCountsAgainstTheQuota() throws {
        #expect(try time(on: [0, 1], quota: 1.5) == [980, 520, 0])
    }

    @Test func thisMachineHasCounters() {
        #expect(HostReading().time(since: HostReading(stat: "")).total > 0)
    }
}
