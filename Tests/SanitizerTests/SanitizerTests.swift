import Foundation
import Synchronization
import Testing

/// The kind of build, which scripts/build/swift.sh names.
private let build = ProcessInfo.processInfo.environment["SUANPAN_BUILD"]

/// A run without a report means something only if the sanitizer is on, and if a report fails its process.
struct SanitizerTests {
    @Test(.enabled(if: build == "asan")) func aUseAfterFreeFails() async throws {
        let result = try await #require(processExitsWith: .failure, observing: [\.standardErrorContent]) {
            let number = UnsafeMutablePointer<Int>.allocate(capacity: 1)
            print(number)  // Otherwise the optimiser removes the allocation.
            number.deallocate()
            print(number.pointee)
        }
        #expect(String(decoding: result.standardErrorContent, as: UTF8.self).contains("heap-use-after-free"))
    }

    @Test(.enabled(if: build == "asan")) func anOverrunInsideAnAllocationFails() async {
        await #expect(processExitsWith: .failure) {
            [UInt8](repeating: 0, count: 16).withUnsafeBytes { print(UnsafeRawBufferPointer(rebasing: $0[..<8])[8]) }
        }
    }

    @Test(.enabled(if: build == "tsan")) func aDataRaceFails() async throws {
        let result = try await #require(processExitsWith: .failure, observing: [\.standardErrorContent]) {
            nonisolated(unsafe) var count = 0
            repeatOnTwoThreads { count += 1 }
        }
        #expect(String(decoding: result.standardErrorContent, as: UTF8.self).contains(/ThreadSanitizer: .* race/))
    }

    /// ThreadSanitizer reports this test unless Tests/CMutexAnnotations is at work.
    @Test(.enabled(if: build == "tsan")) func aContendedMutexIsNoRace() {
        let count = Mutex(0)
        repeatOnTwoThreads { count.withLock { $0 += 1 } }
        #expect(count.withLock { $0 } == 2 * repetitions)
    }
}

private let repetitions = 100_000

private func repeatOnTwoThreads(_ body: @escaping @Sendable () -> Void) {
    let threads = DispatchGroup()
    let started = Atomic(0)
    for _ in 1...2 {
        threads.enter()
        Thread.detachNewThread {
            // If one thread ended before the other began, their accesses could be ordered by chance.
            started.add(1, ordering: .relaxed)
            while started.load(ordering: .relaxed) < 2 { sched_yield() }
            for _ in 1...repetitions { body() }
            threads.leave()
        }
    }
    threads.wait()
}
