import SuanpanScenarios
import SuanpanWorkload

/// The demo's loads: the files of `cluster/scenarios/demo`, scaled to a peak and its duration.
package struct DemoPlan: Sendable {
    private static let files = Scenario.builtIn(in: "demo")
    package static let usual = DemoPlan(peak: Int(files[1].load.rate!.highest), seconds: files[1].load.seconds!)
    static let holdSeconds = 5
    private static let usualShare = 0.7

    /// In payments per second.
    package let peak: Int
    package let seconds: Double
    /// The cores that the demo may use.
    private let cores: Double

    package init(peak: Int, seconds: Double, cores: Double = 2) {
        self.peak = peak
        self.seconds = seconds
        self.cores = cores
    }

    /// The share of the trial's rate that the peak may have, because the city that comes back has to catch up beside
    /// it. With less than two cores, a peak of 70% had payments refused.
    private var share: Double { cores < 2 ? 0.5 : Self.usualShare }

    /// The trial offers more if the share is lower, so that a machine that is fast enough keeps its peak.
    package var trial: Scenario {
        var trial = scaled(Self.files[0], inTime: false)
        trial.load.rate = RateCurve(Int(trial.load.rate!.highest * (Self.usualShare / share)))
        return trial
    }

    package var midnight: Scenario { scaled(Self.files[1]) }

    /// The plan for a machine that has reached so many TPS in the trial.
    package func fitted(toTrial reached: Double) -> DemoPlan {
        let most = reached * share
        return most < Double(peak) ? DemoPlan(peak: most.roughRate, seconds: seconds, cores: cores) : self
    }

    /// The peak without a fault, for a machine that carries it but lacks the headroom for a fault. Otherwise `nil`.
    package func hold(afterTrial reached: Double) -> Scenario? {
        guard reached >= Double(peak), fitted(toTrial: reached).peak < peak else { return nil }
        var hold = trial
        hold.load.rate = RateCurve(peak)
        hold.load.seconds = Double(Self.holdSeconds)
        return hold
    }

    private func scaled(_ file: Scenario, inTime: Bool = true) -> Scenario {
        var scenario = file
        scenario.load.rate = RateCurve(max(Int(file.load.rate!.highest) * peak / Self.usual.peak, 1))
        if inTime { scenario.resize(toSeconds: file.load.seconds! * seconds / Self.usual.seconds) }
        return scenario
    }
}
