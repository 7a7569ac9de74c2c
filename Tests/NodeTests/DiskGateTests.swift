import Glibc
import SuanpanClearingModel
import SuanpanLogStore
import SuanpanNode
import SuanpanTestKit
import SuanpanWire
import Testing

struct DiskGateTests {
    private let temporary = TemporaryDirectory()
    private let gate = DiskGate()

    @Test func noOperationEndsDuringAStall() throws {
        let disk = try Disk(temporary.path, gate: gate)
        var faults = NodeFaults.Disk()
        faults.stalls = true
        gate.set(faults)
        let lanes: [DiskOperation.Lane] = [.write, .read, .background]
        let operations = lanes.flatMap { disk.begin([.list, .freeSpace], lane: $0) }
        _ = disk.batches.wait { _ in gate.delayedOperations == 3 }
        #expect(gate.delayedOperations == 3 && disk.batches.all.isEmpty)
        gate.set(NodeFaults.Disk())
        #expect(disk.results(of: operations).allSatisfy { $0.error == nil })
        #expect(gate.delayedOperations == 3 && gate.failedOperations == 0)
    }

    @Test func aNodeStopsWhileItsDiskStalls() throws {
        let directory = try DataDirectory(path: temporary.path)
        let batches = Collector<DiskBatch>()
        let threads = DiskThreads(directory: directory, gate: gate) { batches.add($0) }
        var faults = NodeFaults.Disk()
        faults.stalls = true
        gate.set(faults)
        let ids: [UInt64] = Array(1...9)
        threads.submit(ids.map { DiskOperation(id: $0, lane: .write, kind: .syncDirectory) })
        _ = batches.wait { _ in gate.delayedOperations == 1 }
        #expect(batches.all.isEmpty)
        threads.stop()
        #expect(batches.all.flatMap(\.completions).map(\.id) == ids)
    }

    @Test func noFileGrowsOnAFullDiskUntilItHasRoomAgain() throws {
        let disk = try Disk(temporary.path, gate: gate)
        let page = Slab([UInt8](repeating: 1, count: 4_096))
        _ = disk.perform([.open(.segment(1), create: true), .preallocate(.segment(1), bytes: 8_192)])
        var faults = NodeFaults.Disk()
        faults.isFull = true
        gate.set(faults)
        #expect(disk.perform(.freeSpace).number == 0)
        let growing: [DiskOperation.Kind] = [
            .open(.spareSegment, create: true), .preallocate(.segment(1), bytes: 12_288),
            .fill(.segment(1), offset: 8_192, count: 4_096), .write(.segment(1), offset: 4_096, [page, page]),
        ]
        let refused = disk.perform(growing, lane: .background)
        #expect(refused.allSatisfy { $0.error?.code == DiskError.noSpaceCode })
        #expect(gate.failedOperations == 5)
        // The log goes on in the space that it has reserved.
        let others = disk.perform([
            .open(.segment(1), create: true), .fill(.segment(1), offset: 0, count: 4_096),
            .write(.segment(1), offset: 4_096, [page]), .sync(.segment(1)), .remove(.segment(2)), .syncDirectory,
        ])
        #expect(others.allSatisfy { $0.isDone })
        #expect(disk.perform(.list).names == [FileEntry(name: .segment(1), size: 8_192)])

        gate.set(NodeFaults.Disk())
        #expect(try #require(disk.perform(.freeSpace).number) > 0)
        #expect(disk.perform(growing, lane: .background).allSatisfy { $0.isDone })
        #expect(gate.failedOperations == 5)
    }

    @Test(arguments: [false, true])
    func theThirdWriteOrSyncOfTheLogFails(isSync: Bool) throws {
        let disk = try Disk(temporary.path, gate: gate)
        let operation: DiskOperation.Kind = isSync ? .sync(.segment(1)) : .write(.segment(1), offset: 0, [Slab([1])])
        _ = disk.perform([.open(.segment(1), create: true), operation])
        var faults = NodeFaults.Disk()
        if isSync { faults.failingSync = 3 } else { faults.failingWrite = 3 }
        gate.set(faults)
        #expect(disk.perform([operation, operation]).allSatisfy { $0.isDone })
        // The gate does not count the operations of other threads. The same fault does not start a new count.
        #expect(disk.perform(operation, lane: .background).isDone)
        gate.set(faults)
        #expect(disk.perform(operation).error?.code == EIO)
        #expect(gate.failedOperations == 1)
    }

    @Test func syncsTakeLongerUntilTheFaultEnds() throws {
        let disk = try Disk(temporary.path, gate: gate)
        var faults = NodeFaults.Disk()
        faults.syncDelayMilliseconds = 20
        gate.set(faults)
        _ = disk.perform([.open(.segment(1), create: true), .sync(.segment(1)), .list])
        let syncs = disk.batches.all.flatMap(\.timings).filter { $0.work == .sync }
        #expect(syncs.count == 1 && syncs.allSatisfy { $0.span >= .milliseconds(20) })
        #expect(gate.delayedOperations == 1)
        // The next sync would take an hour.
        faults.syncDelayMilliseconds = 3_600_000
        gate.set(faults)
        let sync = disk.begin([.sync(.segment(1))])
        _ = disk.batches.wait { _ in gate.delayedOperations == 2 }
        gate.set(NodeFaults.Disk())
        #expect(disk.results(of: sync).allSatisfy { $0.isDone })
    }
}
