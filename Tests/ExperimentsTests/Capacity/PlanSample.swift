import SuanpanExperiments

/// A run on six nodes in three cities, with figures that are easy to calculate with.
enum PlanSample {
    static let requirements: PlanRequirements = {
        // 2026-01-01
        var requirements = PlanRequirements(date: 1_767_225_600_000)
        requirements.peak = 90_000
        requirements.average = 10_000
        requirements.events = 1.5
        requirements.growth.low = 0.5
        requirements.growth.middle = 1
        requirements.growth.high = 2
        requirements.years = 2
        requirements.machines = [machine(4e9, 0.2), machine(16e9, 0.4), machine(256e9, 1.6)]
        return requirements
    }()

    static func machine(_ memoryBytes: Double, _ price: Double?) -> PlanRequirements.Machine {
        var machine = PlanRequirements.Machine()
        (machine.memoryBytes, machine.price) = (memoryBytes, price)
        return machine
    }

    static func record(_ change: (inout PlanRecord) -> Void = { _ in }) -> PlanRecord {
        var record = PlanRecord(
            command: "suanpan plan --peak 90000",
            cluster: .init(nodes: 6, cities: 3, shards: 12, replicas: 3), requirements: requirements)
        record.share = 2
        record.references = [1_000_000, 1_050_000, 1_020_000]
        record.searches = [search(.nothing, 6, 600_000), search(.node, 5, 500_000), search(.city, 4, 400_000)]
        record.outages = [
            .init(loss: .node, rate: 420_000, seconds: 0.48, latePayments: 40_000),
            .init(loss: .city, rate: 420_000, seconds: 0.6, latePayments: 92_000),
        ]
        record.overload = PlanRecord.Overload(rate: 780_000, recoveryTime: 1.8, recoveryRate: 540_000)
        (record.debtors, record.shardRate) = ([0.2], 200_000)
        record.logBytesPerPayment = 200
        change(&record)
        return record
    }

    static func search(
        _ loss: Trial.Loss, _ nodes: Int, _ rate: Double, _ verdict: RateSearch.Found.Verdict = .found
    ) -> PlanRecord.Search {
        let found = RateSearch.Found(verdict: verdict, rate: rate, range: rate - 10_000...rate + 10_000)
        return PlanRecord.Search(loss: loss, nodes: nodes, found: found)
    }

    /// A trial in which the nodes use a core, and 2 µs for each payment.
    static func trial(_ loss: Trial.Loss, _ rate: Double, latencyMs: Double = 10) -> Trial {
        var trial = Trial(loss: loss, rate: rate, seconds: 20)
        trial.decidedPerSecond = rate
        trial.latencyMs = latencyMs
        trial.nodeSeconds = 20 * (1 + rate * 2e-6)
        return trial
    }
}
