import Foundation
import SuanpanClearingModel
import SuanpanExperiments
import SuanpanText
import Testing

/// Builds the advised clusters as `cluster create` does, and adds up what each machine gets. It shares no code with
/// the forecast.
struct PossibleAdviceTests {
    /// What the fullest machine and the largest shard have of all payments.
    private static func place(
        _ shares: [Double], on machines: Int, _ advice: Forecast.Summary
    ) throws -> (fullest: Double, largest: Double) {
        let nodes = (0..<machines).map { number in
            let city = "city \(number / (machines / advice.cities))"
            return TopologyNode(
                id: NodeID(UInt32(number + 1)), city: city, dataCentre: city, address: "", port: 0, adminPort: 0)
        }
        var loads: [NodeID: Double] = [:]
        for placement in try ShardPlacement.spread(
            shardCount: shares.count - 1, replicas: advice.replicas, nodes: nodes)
        {
            for node in placement.nodes { loads[node, default: 0] += shares[Int(placement.shard.rawValue)] }
        }
        return (loads.values.max() ?? 0, shares.max() ?? 0)
    }

    /// By the id of the shard.
    private static func shares(of shards: Int, debtors: [Double]) -> [Double] {
        let largest = debtors.enumerated().map { (participant: ParticipantID(UInt32($0 + 1)), share: $1) }
        let map = SlotMap(shardCount: shards, largest: largest)
        var shares = [Double](repeating: 0, count: shards + 1)
        for (participant, share) in largest { shares[Int(map.home(of: participant).rawValue)] += share }
        let ofSlot = (1 - debtors.reduce(0, +)) / Double(SlotMap.slotCount)
        for shard in map.shards { shares[Int(shard.rawValue)] += ofSlot }
        return shares
    }

    /// Checks an offer in each year for which it names a number of machines.
    private static func check(
        _ offer: Offer, _ advice: Forecast.Summary, _ record: PlanRecord, _ wanted: PlanRequirements
    ) throws {
        let (cluster, machine) = (record.cluster, offer.machine)
        let shares = shares(of: offer.shards, debtors: record.debtors)
        let measuredCores = record.share ?? Double(record.cores) / Double(cluster.nodes)
        let speed = machine.speed * min(machine.cores, max(measuredCores, 1)) / measuredCores
        let whole = record.searches.first.map(\.found.rate).flatMap { $0 > 0 ? $0 : nil } ?? record.references[0] / 2
        let nodeRate = whole * min(1, record.imbalance * Double(cluster.replicas) / Double(cluster.nodes))
        for (year, machines) in offer.machines.enumerated() {
            #expect(machines % advice.cities == 0 && (advice.replicas...Limits.maximumNodes).contains(machines))
            let (fullest, largest) = try place(shares, on: machines, advice)
            // Slots are not infinitely small.
            let growth = pow(1 + wanted.growth.middle, Double(year)) * 0.99
            let peak = wanted.peak * wanted.events * growth
            let daily = (wanted.average ?? 0) * growth * 86_400
            let kept = fullest * daily * Double(wanted.retainedDays + 2)
            // The institution with half of all refunds may be on the same machine.
            let rows = max(fullest, 0.5) * daily * 0.03 * 30
            #expect(fullest * peak <= 0.7 * nodeRate * speed, "\(offer)")
            #expect(largest * peak <= 0.7 * (record.shardRate ?? nodeRate) * speed, "\(offer)")
            #expect((fullest * daily * 2 + rows) * 2.5 + 9e8 <= 0.8 * machine.memoryBytes, "\(offer)")
            #expect(kept * ((record.logBytesPerPayment ?? 300) + 22) + rows * 39 <= 0.8 * machine.diskBytes, "\(offer)")
        }
    }

    @Test(arguments: UInt64(1)...100)
    func anyAdviceIsPossible(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        func pick<Value>(_ values: [Value]) -> Value { values[Int(random.below(UInt64(values.count)))] }
        func draw(_ low: Double, _ high: Double) -> Double { low * pow(high / low, random.fraction()) }

        var wanted = PlanSample.requirements
        wanted.peak = draw(1_000, 1_000_000)
        wanted.average = wanted.peak * draw(0.05, 1)
        (wanted.years, wanted.retainedDays, wanted.growth.middle) = (pick([1, 3, 5]), pick([1, 2, 30]), draw(0.05, 1))
        wanted.survive = pick([nil] + PlanRequirements.Survival.allCases)
        wanted.machines = (0..<pick([1, 2, 3])).map { _ in
            var machine = PlanSample.machine(draw(2e9, 1e12), pick([nil, 0.5, 2]))
            (machine.cores, machine.speed, machine.diskBytes) = (pick([0.5, 2, 16]), pick([1, 1.5]), draw(1e11, 5e13))
            return machine
        }
        var record = PlanSample.record()
        let (nodes, cities, replicas) = pick([(6, 3, 3), (6, 3, 3), (1, 1, 1), (3, 1, 3), (8, 4, 3), (10, 5, 5)])
        record.cluster = .init(nodes: nodes, cities: cities, shards: 12, replicas: replicas)
        let rate = draw(20_000, 600_000)
        record.references = [2 * rate, 2 * rate * pick([1, 1.3])]
        record.searches = pick([[], [PlanSample.search(.nothing, nodes, rate, pick([.found, .noisy, .atLeast]))]])
        record.debtors = pick([[], [0.6], [0.1, 0.1, 0.1], Population.generate().largest.map(\.share)])
        (record.share, record.imbalance) = (draw(0.2, 4), draw(1, 1.4))
        (record.shardRate, record.logBytesPerPayment) = (
            pick([nil, rate * draw(0.2, 1)]), pick([nil, draw(130, 400)])
        )

        let forecast = Forecast(record, wanted)
        let advice = forecast.summary
        let buy = try #require(advice.buy)
        #expect(forecast.text.hasPrefix("Buy \(try #require(buy.machines.first)) machine"))
        #expect(
            forecast.text.split(separator: "\n").allSatisfy { $0.count < 80 || $0.hasPrefix("  suanpan ") },
            "\(forecast.text)")
        let fits = advice.sizes.prefix(wanted.machines.count).contains { !$0.machines.isEmpty }
        #expect(wanted.machines.contains(buy.machine) == fits && (fits || advice.verdict == .failed))
        for offer in advice.sizes where !offer.machines.isEmpty { try Self.check(offer, advice, record, wanted) }
    }

    @Test func theExampleOfTheDocsIsRealAndPossible() throws {
        let root = (1...4).reduce(URL(fileURLWithPath: #filePath).absoluteURL) { url, _ in
            url.deletingLastPathComponent()
        }
        let folder = root.appendingPathComponent("docs/operating")
        let bytes = try Data(contentsOf: folder.appendingPathComponent("capacity-example.json"))
        let record = try #require(try JSON.decode(RunFile.self, from: Array(bytes)).plan)
        let forecast = Forecast(record, record.requirements)
        let page = try String(contentsOf: folder.appendingPathComponent("capacity-planning.md"), encoding: .utf8)
        #expect(page.contains("```text\n\(forecast.text)```"), "run scripts/plan-example.sh --keep")
        let advice = forecast.summary
        #expect(advice.buy?.machines.isEmpty == false)
        for offer in advice.sizes { try Self.check(offer, advice, record, record.requirements) }
    }
}
