import Foundation
import SuanpanWorkspace
import Synchronization
import Testing

struct PortProbeTests {
    /// If a probe took the port even for a moment, a node that starts then would end. Another probe would see it too.
    @Test func aProbeLeavesThePortFree() {
        // No cluster takes a port below 7400 by itself.
        @Sendable func isFree() -> Bool { PortProbe.blocker("127.77.250.1", 7_398) == 0 }
        let isOtherDone = Atomic(false)
        Thread.detachNewThread {
            for _ in 0..<50_000 { _ = isFree() }
            isOtherDone.store(true, ordering: .relaxed)
        }
        var hindered = 0
        while !isOtherDone.load(ordering: .relaxed) { hindered += isFree() ? 0 : 1 }
        #expect(hindered == 0)
    }
}
