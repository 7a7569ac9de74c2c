import SuanpanClearingModel
import SuanpanScenarios
import SuanpanWorkload

struct ServiceFigures: Codable, Sendable {
    var availability: Availability
    var p99Ms: Double
}

extension RunRecord {
    /// The main load, or the HTTPS load. Each is judged alone, or the larger one would hide the other's failures.
    struct MeasuredLoad {
        let isHTTPS: Bool
        let whole: ServiceFigures
        /// Leaves out the payments that the injected faults made impossible.
        let unexcused: ServiceFigures
        /// The p99 without the payments of banks that the scenario has failed. A written limit judges it.
        let p99OfWorkingBanksMs: Double
        /// What made them impossible; empty = nothing did.
        let excuse: String

        /// What follows a figure in a sentence.
        var suffix: String { isHTTPS ? " over HTTPS" : "" }
        var unexcusedSuffix: String {
            suffix + (excuse.isEmpty ? "" : isHTTPS || excuse != lostQuorum ? " without excuse" : " with a quorum")
        }
    }

    static let p99WithoutExclusions: String = "p99 without excluded time"
    static let lostQuorum = "a lost quorum"

    /// When the load was meant to be too high, with the time for the recovery. These times excuse every shard.
    var overloads: [Span<ShardID>] { scenario.load.overloads.map { Span("an overload", during: $0) } }
    var pauses: [Span<ShardID>] { scenario.load.pauses.map { Span("a pause", during: $0) } }

    var loads: [MeasuredLoad] {
        let main = MeasuredLoad(
            isHTTPS: false, whole: ServiceFigures(availability: load.availability, p99Ms: load.p99Ms),
            unexcused: ServiceFigures(availability: load.availabilityWithQuorum, p99Ms: load.p99WithQuorumMs),
            p99OfWorkingBanksMs: faults.contains { $0.kind == .bank } ? load.p99WaitMs : load.p99Ms,
            excuse: ((withoutQuorum.isEmpty ? [] : [Self.lostQuorum]) + overloads.prefix(1).map(\.value))
                .joined(separator: " and "))
        let excuse = Set(httpsExcuses.map(\.value)).sorted().joined(separator: " and ")
        let other = https.map {
            MeasuredLoad(
                isHTTPS: true, whole: $0.whole, unexcused: $0.unexcused, p99OfWorkingBanksMs: $0.whole.p99Ms,
                excuse: excuse)
        }
        return [scenario.load.isIdle ? nil : main, other].compactMap { $0 }
    }

    /// The lowest availability of any load.
    package var availability: Availability {
        loads.map(\.whole.availability).min { $0.share ?? 1 < $1.share ?? 1 } ?? Availability()
    }

    /// The highest p99 of any load.
    var p99Ms: Double { loads.map(\.whole.p99Ms).max() ?? 0 }
}

extension RunRecord.Span<ShardID> {
    /// A time that concerns all shards.
    fileprivate init(_ value: String, during time: Range<Double>) {
        self.init(of: .directory, value: value, begin: time.lowerBound, end: time.upperBound)
    }
}

extension Scenario.Load {
    /// The times of the pauses, in seconds from the end of the warm-up. A load with a rate of 0 has none.
    package var pauses: [Range<Double>] { isIdle ? [] : times { $0 == 0 } }

    /// The times of the steps that are meant to be too high, each with the time for the recovery after it.
    var overloads: [Range<Double>] {
        times(where: isMeantTooHigh).map { $0.lowerBound..<$0.upperBound + LoadPlan.overloadRecovery }
    }

    /// Steps that follow one another have one time.
    private func times(where isMeant: (_ rate: Double) -> Bool) -> [Range<Double>] {
        (rate?.timed ?? []).filter { isMeant($0.rate) }.reduce(into: []) { times, step in
            let earlier = times.last?.upperBound == step.time.lowerBound ? times.removeLast() : step.time
            times.append(earlier.lowerBound..<step.time.upperBound)
        }
    }
}
