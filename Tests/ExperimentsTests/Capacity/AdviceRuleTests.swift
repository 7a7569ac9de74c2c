import SuanpanCapacity
import SuanpanClearingModel
import Testing

/// Rules that hold for every answer: real measurements get random questions.
struct AdviceRuleTests {
    private static let questions = 16

    /// Limits for the latency from below that of a light load to above that of an overload.
    private func objective(_ random: inout SeededRandom) -> ServiceLevelObjective {
        var slo = ServiceLevelObjective()
        slo.quantile = [.p50, .p90, .p99, .p99, .p99, .p999].randomElement(using: &random)!
        slo.milliseconds = [10.0, 20, 40, 80, 160, 320].randomElement(using: &random)! * (1 + random.fraction())
        slo.errors = [0.0001, 0.0001, 0, 0.05].randomElement(using: &random)!
        return slo
    }

    private func question(for record: PlanRecord, _ random: inout SeededRandom) -> PlanRequirements {
        var question = record.requirements
        question.slo = objective(&random)
        question.peak =
            [500.0, 5_000, 15_000, 50_000, 150_000].randomElement(using: &random)! * (1 + 3 * random.fraction())
        question.events = [1, 1.6].randomElement(using: &random)!
        question.average = nil
        question.survive = [nil, nil, .nothing, .machine, .both].randomElement(using: &random)!
        question.largestDebtor = [nil, nil, nil, 0.08, 0.5].randomElement(using: &random)!
        question.https = [nil, 0, 0.5].randomElement(using: &random)!
        question.machine.cores = [nil, nil, 1, 2, 16].randomElement(using: &random)!
        question.machine.diskBytes = [nil, nil, nil, 4e12].randomElement(using: &random)!
        return question
    }

    @Test(arguments: SavedPlan.allCases)
    func aPeakThatWasCarriedWithHeadroomGetsAdvice(plan: SavedPlan) throws {
        let record = try plan.record()
        var random = SeededRandom(seed: 1)
        var answered = 0
        for number in 0..<Self.questions {
            let slo = objective(&random)
            guard let carried = record.curve(.city, slo).best?.rate else { continue }
            let peak = carried * (number.isMultiple(of: 2) ? 0.799 : 0.799 * random.fraction())
            let forecast = record.forecast { ($0.slo, $0.peak, $0.events, $0.average) = (slo, peak, 1, nil) }
            let advice = try #require(forecast.summary.advice, "\(forecast.text)")
            #expect(!advice.lacksHeadroom && advice.largestShard.rate >= 0.999 * carried, "\(forecast.text)")
            answered += 1
        }
        #expect(answered >= 3)
    }

    @Test(arguments: SavedPlan.allCases)
    func anAdviceHasItsHeadroomOrSaysThatItCannot(plan: SavedPlan) throws {
        let record = try plan.record()
        var random = SeededRandom(seed: 2)
        var answered = 0
        for _ in 0..<2 * Self.questions {
            let question = question(for: record, &random)
            let forecast = Forecast(record, question)
            let summary = forecast.summary
            // For a running cluster, what its trials have shown comes first.
            let lines = Array(summary.conclusion.drop { !$0.hasPrefix("No advice") && !$0.hasPrefix("For a peak") })
            let warnings = summary.conclusion.prefix { $0.hasPrefix("This layout cannot survive") }
            #expect(record.dirOption != nil || warnings + lines == summary.conclusion)
            #expect(record.dirOption != nil || warnings.count == (question.survive == .both ? 1 : 0))
            guard let advice = summary.advice else {
                #expect(lines[0].hasPrefix("No advice") && summary.verdict != .valid)
                #expect(!forecast.text.contains("even without payments") || question.machine.diskBytes != nil)
                continue
            }
            let today = advice.today
            let fullest = today.used.map { $0.value / (today.sizes[$0.key] ?? .infinity) }.max() ?? 0
            let saysSo = lines.prefix(3).contains { $0.contains("cannot carry the peak with 20%") }
            #expect(saysSo ? (0.799...1.001).contains(fullest) : fullest <= 0.801, "\(forecast.text)")
            #expect(Double(today.cluster.nodesPerMachine) <= today.sizes[.cores] ?? 0, "\(forecast.text)")
            #expect(advice.peak == question.peak * question.events)
            #expect(lines[0].contains("you need \(advice.cores) cores"))
            let namesSize = question.machine.cores != nil || question.machine.diskBytes != nil
            #expect(forecast.text.contains("runs out of headroom") == namesSize)
            answered += 1
        }
        #expect(answered >= 3)
    }

    @Test(arguments: SavedPlan.allCases)
    func aHarderQuestionNeverGetsFewerCores(plan: SavedPlan) throws {
        let record = try plan.record()
        var random = SeededRandom(seed: 3)
        var compared = 0
        for _ in 0..<Self.questions {
            let easy = question(for: record, &random)
            var harder = [easy, easy, easy, easy]
            harder[0].peak *= 1 + random.fraction()
            harder[1].slo.milliseconds *= 1 - 0.5 * random.fraction()
            harder[2].slo.quantile = .p9999
            harder[3].slo.errors = 0
            let cores = Forecast(record, easy).summary.advice?.cores ?? .max
            for question in harder {
                guard let advice = Forecast(record, question).summary.advice else { continue }
                #expect(advice.cores >= cores, "\(easy)\n\(question)")
                compared += 1
            }
        }
        #expect(compared >= 4)
    }
}
