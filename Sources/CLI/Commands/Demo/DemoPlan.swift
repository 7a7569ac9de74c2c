import SuanpanExperiments
import SuanpanFaults
import SuanpanWorkload

/// The demo's three loads: the files of `cluster/scenarios/demo`, scaled to a peak and its duration.
package struct DemoPlan: Sendable {
    private static let files = Scenario.builtIn(in: "demo")
    package static let usual = DemoPlan(peak: files[2].load.rate!, seconds: files[2].load.seconds!)

    /// In payments per second.
    package let peak: Int
    package let seconds: Double

    package init(peak: Int, seconds: Double) {
        self.peak = peak
        self.seconds = seconds
    }

    package var trial: Scenario { scaled(Self.files[0], inTime: false) }
    package var evening: Scenario { scaled(Self.files[1]) }
    package var midnight: Scenario { scaled(Self.files[2]) }

    /// The plan for a machine that has reached so many TPS in the trial. The peak needs a tenth in reserve.
    package func fitted(toTrial reached: Double) -> DemoPlan {
        guard reached < Double(peak) * 1.1 else { return self }
        // A saturated cluster has full batches and long queues. It keeps up only with less than it reaches then.
        return DemoPlan(peak: (reached * 0.8).roughRate, seconds: seconds)
    }

    private func scaled(_ file: Scenario, inTime: Bool = true) -> Scenario {
        var scenario = file
        scenario.load.rate = max(file.load.rate! * peak / Self.usual.peak, 1)
        if inTime { scenario.resize(toSeconds: file.load.seconds! * seconds / Self.usual.seconds) }
        return scenario
    }
}
