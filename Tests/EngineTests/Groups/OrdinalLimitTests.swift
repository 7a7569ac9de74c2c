import SuanpanClearingModel
import SuanpanEngineTestKit
import SuanpanFileFormats
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("A shard that has numbered all the records it can")
struct OrdinalLimitTests {
    private let shard = ShardID(1)

    /// The newest checkpoint of the shard, where nothing was applied after it.
    private func checkpoint(_ machine: EngineCluster.Machine) -> FileName? {
        let applied = machine.engine?.groupStatuses().first { $0.shard == shard }?.applied
        return machine.disk.names.last { name in
            if case .checkpoint(shard, let index) = name { index == applied } else { false }
        }
    }

    private func put<T: FixedWidthInteger>(_ value: T, _ bytes: inout [UInt8], at offset: Int) {
        withUnsafeBytes(of: value.littleEndian) { bytes.replaceSubrange(offset..<offset + $0.count, with: $0) }
    }

    /// Changes the next ordinal and the horizon in a checkpoint, empties its memtable, and mends the checksums
    /// (docs/reference/log.md, docs/reference/entries.md).
    private func setNextOrdinal(_ ordinal: UInt64, _ bytes: inout [UInt8]) {
        func number(at offset: Int) -> Int { bytes.withUnsafeBytes { $0.load(fromByteOffset: offset, as: Int.self) } }
        let sizes = [Limits.runRecords, Limits.ceilings].map { UInt32($0) }.withUnsafeBytes { Array($0) }
        let (horizon, memtable) = (bytes.firstRange(of: sizes)!.lowerBound - 16, number(at: 88))
        let from = ordinal - ordinal % UInt64(Limits.runRecords)
        put(ordinal, &bytes, at: 4_096 + 48)
        put(from, &bytes, at: horizon)
        // The head of the memtable begins with the same two fields: ordinal and digest.
        bytes[memtable...] = bytes[horizon..<horizon + 16] + repeatElement(0, count: 16)
        put(32, &bytes, at: 96)
        for section in [64, 88] {
            let content = bytes[number(at: section)...].prefix(number(at: section + 8))
            put(content.withUnsafeBytes { crc32c($0) }, &bytes, at: section + 16)
        }
        let header = bytes[0..<4_092].withUnsafeBytes { crc32c($0) }
        put(header, &bytes, at: 4_092)
    }

    @Test("refuses the next one, says why, and starts again")
    func last() throws {
        let scenario = try Scenario(shards: 1) { $0.ledgerOptions.checkpointIntervalBytes = 512 }
        let cluster = scenario.cluster
        var number: UInt64 = 0
        while !cluster.machines.allSatisfy({ checkpoint($0) != nil }), number < 100 {
            number += 1
            #expect(scenario.decide(scenario.payment(number, from: 0, to: 1))?.outcome == .accepted)
            cluster.run(milliseconds: 200)
        }
        let names = try cluster.machines.map { try #require(checkpoint($0)) }
        for machine in cluster.machines { cluster.kill(machine.node) }
        for (machine, name) in zip(cluster.machines, names) {
            machine.disk.edit(name) { setNextOrdinal(Ordinal.count - 3, &$0) }
            cluster.start(machine.node)
        }
        try cluster.require(cluster.allGroupsAreLed)
        let paid = try scenario.pay(201...203)
        #expect(paid.allSatisfy { $0.1.outcome == .accepted })
        #expect(scenario.refusal(scenario.payment(204, from: 0, to: 1)) == .notSupported)
        let message = scenario.client.refusals.values.first { $0.code == .notSupported }?.message
        #expect(message?.contains("\(Ordinal.count) records") == true)

        cluster.run(milliseconds: 1_000)
        for machine in cluster.machines { cluster.kill(machine.node, power: true) }
        for machine in cluster.machines { cluster.start(machine.node) }
        let again = cluster.reaches(cluster.allGroupsAreLed && cluster.isLevel)
        #expect(again && cluster.machines.allSatisfy { $0.fatal == nil } && cluster.hashesAgree)
        for (payment, decision) in paid {
            // A record that is known takes an ordinal as well: it is queried, not sent again.
            #expect(scenario.refusal(payment) == .notSupported)
            #expect(decision.status == .decided)
        }
    }
}
