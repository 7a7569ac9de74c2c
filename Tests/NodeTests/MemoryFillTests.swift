import Glibc
import SuanpanNode
import SuanpanService
import Testing

struct MemoryFillTests {
    @Test func theLimitIsAtMostTheMemoryOfTheMachine() {
        let machine = Double(sysconf(Int32(_SC_PHYS_PAGES)) * sysconf(Int32(_SC_PAGESIZE)))
        // Other tests take and free memory meanwhile.
        let least = Double(ProcessClock.residentBytes) / machine / 4
        #expect(least > 0 && (least..<1).contains(FreeMemory.fill))
    }

    @Test func lessIsFreeThanTheMachineHas() {
        #expect(
            (1..<UInt64(sysconf(Int32(_SC_PHYS_PAGES)) * sysconf(Int32(_SC_PAGESIZE)))).contains(FreeMemory.measure()))
    }
}
