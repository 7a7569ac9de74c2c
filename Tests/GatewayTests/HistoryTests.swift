import Foundation
import Testing

/// One order pays once, and its credit names its account, whatever fails. See `History`.
@MainActor
struct HistoryTests {
    /// SUANPAN_TEST_HISTORIES=100 runs more of them.
    nonisolated static let count = ProcessInfo.processInfo.environment["SUANPAN_TEST_HISTORIES"].flatMap { UInt64($0) }

    @Test(arguments: 1...(count ?? 3))
    func anOrderPaysOnceAndItsCreditNamesItsAccount(seed: UInt64) throws {
        let network = try TestNetwork(minute: 23 * 60 + 56)
        defer { network.end() }
        try History(network, seed: seed).run()
    }
}
