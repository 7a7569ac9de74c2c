import SuanpanClearingModel
import SuanpanCommands
import SuanpanText
import SuanpanWorkload
import Testing

struct DemoTests {
    @Test(arguments: [(120_000.0, 80_000), (114_300, 80_000), (114_000, 79_000), (11_829, 8_200), (0, 1)])
    func aSlowerMachineGetsALowerPeak(reached: Double, peak: Int) {
        let plan = DemoPlan.usual.fitted(toTrial: reached)
        #expect(plan.midnight.load.rate?.highest == Double(peak))
        let line = DemoFindings.machine(reached: reached, peak: plan.peak, wanted: 80_000)[0]
        #expect(line.contains("the peak is \(peak.grouped), not 80,000") == (reached < 80_000))
    }

    @Test(arguments: [0.5, 1, 1.5])
    func lessThanTwoCoresNeedMoreHeadroom(cores: Double) throws {
        let plan = DemoPlan(peak: 80_000, seconds: 16, cores: cores)
        #expect(plan.fitted(toTrial: 82_000).peak == 41_000)
        // A machine that serves nearly all of the trial keeps the peak.
        #expect(plan.fitted(toTrial: try #require(plan.trial.load.rate).highest * 0.96).peak == 80_000)
    }

    @Test(arguments: [(79_999.0, false), (80_000, true), (114_000, true), (114_300, false)])
    func aMachineWithoutHeadroomHoldsThePeakFirst(reached: Double, holds: Bool) {
        let hold = DemoPlan.usual.hold(afterTrial: reached)
        #expect((hold != nil) == holds)
        if let hold { #expect(hold.load.rate == 80_000 && hold.load.seconds == 5 && hold.steps.isEmpty) }
        let peak = DemoPlan.usual.fitted(toTrial: reached).peak
        let line = DemoFindings.machine(reached: reached, peak: peak, wanted: 80_000)[0]
        #expect(line.hasSuffix("headroom for a fault only at \(peak.grouped)") == holds && line.count <= 67)
    }

    private func surge(decided: UInt64, accepted: Double, _ change: (inout LoadResult) -> Void = { _ in }) -> [String] {
        var load = LoadResult()
        (load.seconds, load.sent, load.decidedInTime, load.acceptedPerSecond) = (8, 640_000, decided * 8, accepted)
        change(&load)
        return DemoFindings.surge(load, peak: 80_000)
    }

    @Test func theSurgeClaimsOnlyWhatItReached() {
        #expect(surge(decided: 79_950, accepted: 76_000)[0] == "79,950 TPS for 8 s, of 80,000 offered")
        #expect(surge(decided: 61_000, accepted: 58_000)[0].hasPrefix("61,000 TPS for 8 s: this machine fell behind"))
        // Timeouts are decisions too, but serve nobody.
        let troubled = surge(decided: 80_000, accepted: 50_000) {
            $0.availability = Availability(served: 400_000, unserved: [.bankTimeout: 240_000])
        }
        #expect(troubled[0].hasPrefix("50,000 TPS for 8 s: this machine fell behind"))
    }

    private func screen(rates: [UInt64]) -> DemoScreen {
        var screen = DemoScreen(title: "title")
        screen.expect(.usual)
        screen.seconds = rates.map { rate in
            var second = LoadInterval()
            (second.seconds, second.accepted) = (1, rate)
            return second
        }
        return screen
    }

    @Test func theChartHasABarForEachSecond() {
        var screen = screen(rates: [10_000, 0, 40_000, 80_000, 120_000])
        screen.mark("kill", at: 1)
        screen.steps[.audit] = Array(repeating: "text", count: 13)
        let chart = """
             80,000 TPS│         ██████
                      0│▂▂▂   █████████
                           ↑kill\u{20}
            """
        #expect(screen.summary(columns: 79)[1...3].joined(separator: "\n") == chart)
    }

    @Test(arguments: [0, 5, 18, 500])
    func theScreenFitsEveryTerminal(seconds: Int) {
        var screen = screen(rates: Array(repeating: 80_000, count: seconds))
        screen.mark("kill", at: 3)
        // The most that the steps say, with the console's address and the closing line.
        for (step, count) in zip(DemoScreen.Step.allCases, [1, 2, 3, 4, 1, 1]) {
            screen.steps[step] = Array(repeating: String(repeating: "x", count: 67), count: count)
        }
        screen.notes = ["console", "closing"]
        #expect(screen.summary(columns: 79).count <= 17)
        for (columns, rows) in [(79, 23), (200, 60), (39, 11), (1, 0)] {
            let lines = screen.live(columns: columns, rows: rows)
            #expect(lines.count <= rows && lines.allSatisfy { $0.displayWidth <= columns })
        }
    }
}
