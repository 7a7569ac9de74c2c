import Foundation
import Glibc
import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanLogStore
import SuanpanNode
import SuanpanTestKit
import SuanpanWire
import Testing

struct DiskThreadsTests {
    private let temporary = TemporaryDirectory()

    @Test func anExhaustedQuotaIsAFullDiskUntilThereIsRoomAgain() throws {
        let disk = try Disk(temporary.path)
        let error = disk.directory.error(EDQUOT, "cannot reserve")
        #expect(error.code == DiskError.noSpaceCode && error.message.contains("quota"))
        // No trial can make its file.
        let trial = "\(temporary.path)/quota-trial"
        #expect(mkdir(trial, 0o700) == 0)
        #expect(disk.perform(.freeSpace, lane: .read).number == 0)
        #expect(rmdir(trial) == 0)
        #expect(disk.perform(.freeSpace, lane: .read).number ?? 0 > 0)
        #expect(try FileManager.default.contentsOfDirectory(atPath: temporary.path) == ["lock"])
    }

    /// A request may cost thousands of reads of whole entries: what they hold must not wait for the last.
    @Test func whatWasReadIsHandedOverInParts() throws {
        let disk = try Disk(temporary.path)
        let megabyte = Slab([UInt8](repeating: 1, count: 1 << 20))
        _ = disk.perform([.open(.segment(1), create: true), .write(.segment(1), offset: 0, [megabyte])])
        let reads = Array(repeating: DiskOperation.Kind.read(.segment(1), offset: 0, count: 1 << 20), count: 40)
        #expect(disk.perform(reads, lane: .read).allSatisfy { $0.bytes?.count == 1 << 20 })
        let largest = disk.batches.wait { _ in true }.map { batch in
            batch.completions.reduce(0) { $0 + ($1.result.bytes?.count ?? 0) }
        }.max()
        #expect(largest == 4 << 20)
    }

    @Test func writesAreGatheredAndReadBack() throws {
        let disk = try Disk(temporary.path)
        let parts = (0..<40).map { Slab([UInt8](repeating: UInt8($0), count: 100 + $0)) } + [Slab.empty]
        let results = disk.perform([
            .open(.segment(1), create: true), .preallocate(.segment(1), bytes: 1 << 20),
            .write(.segment(1), offset: 4_096, parts), .sync(.segment(1)), .syncDirectory,
        ])
        #expect(results.allSatisfy { $0.isDone })
        let expected = parts.flatMap { Array($0.bytes) }
        #expect(disk.perform(.read(.segment(1), offset: 4_096, count: expected.count), lane: .read).bytes == expected)
        let reserved = disk.perform(.read(.segment(1), offset: 0, count: 16), lane: .read)
        #expect(reserved.bytes == Array(repeating: 0, count: 16))
        #expect(disk.perform(.list).names == [FileEntry(name: .segment(1), size: 1 << 20)])
        // Fewer bytes at the end of the file.
        #expect(disk.perform(.read(.segment(1), offset: 1 << 20 - 5, count: 100)).bytes?.count == 5)
        #expect(disk.perform(.read(.segment(1), offset: 1 << 20, count: 100)).bytes == [])
        #expect(try #require(disk.perform(.freeSpace).number) > 0)
    }

    @Test(arguments: [false, true])
    func wholeBlocksPassThePageCacheByAndAreReadBack(deviceRefuses: Bool) throws {
        let disk = try Disk(temporary.path, gate: DiskGate(refusesDirect: deviceRefuses))
        // Larger than the memory that the blocks are gathered in at first, and in parts of any length.
        let block = (0..<5 << 18).map { UInt8(truncatingIfNeeded: $0 &* 7 &+ $0 >> 8) }
        let parts = [Slab(Array(block[..<1_000])), .empty, Slab(Array(block[1_000...]))]
        let results = disk.perform([
            .open(.spareSegment, create: true), .preallocate(.spareSegment, bytes: 2 << 20),
            .write(.spareSegment, offset: 4_096, parts), .fill(.spareSegment, offset: 8_192, count: 8_192),
            .sync(.spareSegment),
        ])
        #expect(results.allSatisfy { $0.isDone })
        var expected = [UInt8](repeating: 0, count: 4_096) + block
        expected.replaceSubrange(8_192..<16_384, with: repeatElement(0, count: 8_192))
        #expect(disk.perform(.read(.spareSegment, offset: 0, count: expected.count), lane: .read).bytes == expected)
        // Written again under another name, over what the read above left in the page cache.
        _ = disk.perform([
            .rename(from: .spareSegment, to: .segment(1)),
            .write(.segment(1), offset: 8_192, [Slab([UInt8](repeating: 9, count: 4_096))]), .sync(.segment(1)),
        ])
        expected.replaceSubrange(8_192..<12_288, with: repeatElement(9, count: 4_096))
        #expect(disk.perform(.read(.segment(1), offset: 0, count: expected.count), lane: .read).bytes == expected)
    }

    @Test func filesAreListedRenamedAndRemoved() throws {
        let disk = try Disk(temporary.path)
        let name = FileName.checkpoint(ShardID(2), LogIndex(77))
        _ = disk.perform([
            .open(.checkpointTemporary(ShardID(2)), create: true),
            .write(.checkpointTemporary(ShardID(2)), offset: 0, [Slab([1, 2, 3])]),
            .rename(from: .checkpointTemporary(ShardID(2)), to: name), .open(.segment(9), create: true),
        ])
        // The lock file has no name that the log knows.
        let expected = [FileEntry(name: name, size: 3), FileEntry(name: .segment(9), size: 0)]
        #expect(disk.perform(.list).names == expected)
        let removed = disk.perform([.close(name), .remove(name), .remove(name)])
        #expect(removed.allSatisfy { $0.isDone })
        #expect(disk.perform(.list).names?.map(\.name) == [.segment(9)])
    }

    @Test func failuresSayWhatAndWhere() throws {
        let disk = try Disk(temporary.path)
        let error = try #require(disk.perform(.open(.segment(4), create: false), lane: .read).error)
        #expect(error.code == ENOENT)
        #expect(error.message.contains("segment-0000000004.log") && error.message.contains("No such file"))
        // No write and no sync: the lane goes on.
        #expect(disk.perform(.read(.segment(5), offset: 0, count: 1)).error?.code == ENOENT)
        #expect(disk.perform(.open(.segment(4), create: true)).isDone)
    }

    @Test func nothingSucceedsBehindAFailedSync() throws {
        let gate = DiskGate()
        let disk = try Disk(temporary.path, gate: gate)
        _ = disk.perform([.open(.segment(1), create: true), .open(.segment(2), create: true)])
        _ = disk.perform(.write(.segment(1), offset: 0, [Slab([1])]))
        var faults = NodeFaults.Disk()
        faults.failingSync = 1
        gate.set(faults)
        let results = disk.perform([
            .write(.segment(1), offset: 1, [Slab([2])]), .sync(.segment(1)), .sync(.segment(1)),
            .rename(from: .segment(1), to: .segment(2)),
        ])
        #expect(results[0].isDone)
        #expect(results[1].error?.code == EIO && results[2].error?.code == EIO && results[3].error?.code == EIO)
        gate.set(NodeFaults.Disk())
        #expect(disk.perform(.sync(.segment(1))).error?.code == EIO)
        // The read lane is not the log.
        #expect(disk.perform(.read(.segment(1), offset: 0, count: 9), lane: .read).bytes == [1, 2])
    }

    @Test func aRenamedFileIsNotReadUnderItsOldName() throws {
        let disk = try Disk(temporary.path)
        _ = disk.perform([.open(.spareSegment, create: true), .write(.spareSegment, offset: 0, [Slab([1])])])
        #expect(disk.perform(.read(.spareSegment, offset: 0, count: 4), lane: .read).bytes == [1])
        _ = disk.perform([
            .rename(from: .spareSegment, to: .segment(1)), .open(.spareSegment, create: true),
            .write(.spareSegment, offset: 0, [Slab([2])]),
        ])
        #expect(disk.perform(.read(.spareSegment, offset: 0, count: 4), lane: .read).bytes == [2])
        #expect(disk.perform(.read(.segment(1), offset: 0, count: 4), lane: .read).bytes == [1])
    }

    @Test func moreFilesThanDescriptorsAreKept() throws {
        let disk = try Disk(temporary.path)
        for number in 1...300 as ClosedRange<UInt64> {
            _ = disk.perform([
                .open(.segment(number), create: true),
                .write(.segment(number), offset: 0, [Slab([UInt8(truncatingIfNeeded: number)])]),
            ])
        }
        for number in [1, 150, 300] as [UInt64] {
            let read = disk.perform(.read(.segment(number), offset: 0, count: 1))
            #expect(read.bytes == [UInt8(truncatingIfNeeded: number)])
        }
        #expect((1..<250).contains(openFiles))
    }

    @Test func aRunIsWrittenOnItsOwnLaneAndListedByItsName() throws {
        let disk = try Disk(temporary.path)
        let run = SortedRunName(
            .refunds, ShardID(3), Ordinal(1 << 18)..<Ordinal(1 << 47), digest: .max, version: .first)
        let results = disk.perform(
            [
                .open(.runTemporary(run), create: true), .write(.runTemporary(run), offset: 0, [Slab([1, 2])]),
                .sync(.runTemporary(run)), .rename(from: .runTemporary(run), to: .run(run)), .syncDirectory,
            ], lane: .runs)
        #expect(results.allSatisfy { $0.isDone })
        #expect(disk.perform(.list).names == [FileEntry(name: .run(run), size: 2)])
        #expect(disk.perform(.read(.run(run), offset: 0, count: 9), lane: .read).bytes == [1, 2])
        #expect(disk.perform(.remove(.run(run)), lane: .runs).isDone)
        #expect(disk.perform(.read(.run(run), offset: 0, count: 9), lane: .read).error?.code == ENOENT)
    }

    @Test func everyOperationIsTimed() throws {
        let disk = try Disk(temporary.path)
        _ = disk.perform([
            .open(.segment(1), create: true), .write(.segment(1), offset: 0, [Slab([1, 2]), Slab([3])]),
            .sync(.segment(1)), .read(.segment(1), offset: 0, count: 3),
        ])
        var statistics = DiskStatistics()
        for batch in disk.batches.all {
            #expect(batch.completions.count == batch.timings.count)
            statistics.add(batch)
        }
        #expect(statistics.bytesWritten == 3 && statistics.syncs == 1 && statistics.writeLaneBusy > 0)
        #expect(statistics.writeTime.count == 1 && statistics.syncTime.count == 1 && statistics.syncTime.sum > 0)
        // A sync is answered before what follows it is performed.
        #expect(disk.batches.all.contains { $0.timings.last?.work == .sync })
    }

    @Test func stopPerformsWhatWasHandedOver() throws {
        let directory = try DataDirectory(path: temporary.path)
        let batches = Collector<DiskBatch>()
        let threads = DiskThreads(directory: directory) { batches.add($0) }
        let operations = (0..<200).map {
            DiskOperation(id: UInt64($0), lane: $0 % 2 == 0 ? .write : .read, kind: .freeSpace)
        }
        threads.submit(operations)
        threads.stop()
        #expect(batches.all.reduce(0) { $0 + $1.completions.count } == 200)
        let written = batches.all.flatMap(\.completions).map(\.id).filter { $0 % 2 == 0 }
        #expect(written == written.sorted())
    }

    /// Number of descriptors of files in this test's directory. Other tests in this process have files and sockets too.
    private var openFiles: Int {
        let files = FileManager.default
        let name = temporary.path.split(separator: "/").last ?? ""
        return ((try? files.contentsOfDirectory(atPath: "/proc/self/fd")) ?? []).count { descriptor in
            (try? files.destinationOfSymbolicLink(atPath: "/proc/self/fd/\(descriptor)"))?.contains("/\(name)/") == true
        }
    }
}

struct DataDirectoryTests {
    private let temporary = TemporaryDirectory()

    @Test func twoNodesNeverShareOne() throws {
        let path = temporary.path + "/node-1/data"
        var first: DataDirectory? = try DataDirectory(path: path)
        #expect(throws: DataDirectoryError.inUse(path: path, pid: Int(getpid()))) { try DataDirectory(path: path) }
        #expect(first?.path == path)
        first = nil
        let again = try DataDirectory(path: path)
        #expect(again.path == path)
    }

    @Test func anImpossiblePathSaysWhy() throws {
        let error = #expect(throws: DataDirectoryError.self) { try DataDirectory(path: "/proc/nothing/here") }
        #expect(error?.description.contains("/proc/nothing") == true)
    }
}
