import SuanpanSupervisor
import Testing

struct IdleUseTests {
    private func warning(nodes: Int, shards: Int = 12, cores: Double = 2, memory: UInt64 = 24 << 30) -> String? {
        IdleUse(nodes: nodes, replicas: 3 * shards).warning(cores: cores, memoryBytes: memory)
    }

    @Test func tooManyNodesForTheCores() {
        #expect(warning(nodes: 63)?.contains("take about 4 cores, and may not start. Choose at most 22") == true)
        #expect(warning(nodes: 22) == nil && warning(nodes: 30) != nil && warning(nodes: 63, cores: 16) == nil)
        #expect(warning(nodes: 3, cores: 0.01) == nil && warning(nodes: 12, cores: 0.5) != nil)
    }

    @Test func tooManyShardsForTheMemory() {
        #expect(warning(nodes: 3, shards: 256, memory: 1 << 30)?.contains("1,188 MB of the 1,073 MB") == true)
        #expect(warning(nodes: 3, shards: 256) == nil && warning(nodes: 3, memory: 256 << 20) == nil)
    }
}
