import SuanpanExperiments
import SuanpanFaults
import SuanpanWorkload

/// The demo's loads: the files of `cluster/scenarios/demo`, scaled to a peak and its duration.
package struct DemoPlan: Sendable {
    private static let files = Scenario.builtIn(in: "demo")
    package static let usual = DemoPlan(peak: files[1].load.rate!, seconds: files[1].load.seconds!)
    static let holdSeconds = 5

    /// In payments per second.
    package let peak: Int
    package let seconds: Double

    package init(peak: Int, seconds: Double) {
        self.peak = peak
        self.seconds = seconds
    }

    package var trial: Scenario { scaled(Self.files[0], inTime: false) }
    package var midnight: Scenario { scaled(Self.files[1]) }

    /// The plan for a machine that has reached so many TPS in the trial. The peak is at most 70% of that, because
    /// the city that comes back has to catch up beside it.
    package func fitted(toTrial reached: Double) -> DemoPlan {
        reached * 0.7 < Double(peak) ? DemoPlan(peak: (reached * 0.7).roughRate, seconds: seconds) : self
    }

    /// The peak without a fault, for a machine that carries it but lacks the headroom for a fault. Otherwise `nil`.
    package func hold(afterTrial reached: Double) -> Scenario? {
        guard reached >= Double(peak), fitted(toTrial: reached).peak < peak else { return nil }
        var hold = trial
        hold.load.rate = peak
        hold.load.seconds = Double(Self.holdSeconds)
        return hold
    }

    private func scaled(_ file: Scenario, inTime: Bool = true) -> Scenario {
        var scenario = file
        scenario.load.rate = max(file.load.rate! * peak / Self.usual.peak, 1)
        if inTime { scenario.resize(toSeconds: file.load.seconds! * seconds / Self.usual.seconds) }
        return scenario
    }
}
