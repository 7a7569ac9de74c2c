/// A test of a cluster under load: which faults are injected, when, and what is expected. docs/operating/chaos.md has
/// the file format.
///
///     load ──▶ baseline (`Load.steady`) ──▶ faults, each with its beginning and its end ──▶ everything heals ──▶ audit
///
/// All times are in seconds from the beginning of the load.
package struct Scenario: Hashable, Sendable {
    /// The cluster that is made for the run. Only its shape: it always has simulated banks if `load.mix` needs them.
    package struct Cluster: Hashable, Sendable {
        package var nodes = 6
        /// Cities x data centres, as in `3x2`; `nil` = by the number of nodes.
        package var sites: String?
        package var shards = 12
        package var replicas = 3
        package init() {}
    }

    package struct Load: Hashable, Sendable {
        /// Payments per second.
        package var rate = 20_000
        /// `transfers` (no authorisation) or `clearing` (most payments need it).
        package var mix = "transfers"
        /// How long the load runs before the first fault may begin. What is normal is measured in this time.
        package var steady = 5.0
        package init() {}
    }

    package struct Step: Hashable, Sendable {
        package enum Beginning: Hashable, Sendable {
            case at(Double)
            /// After the end of this step, when its nodes have caught up. The first step has the number 1.
            case after(Int)
        }

        /// Steps have the numbers 1, 2, 3 … in the order of the file. A run that leaves some out keeps the numbers.
        package var number: Int
        package var begins: Beginning
        /// A pause before a step that begins `after` another one. It starts when the nodes have caught up.
        package var wait = 0.0
        package var fault: Fault
        /// How long the fault lasts. A `restart` ends by itself, and has 0 here.
        package var seconds: Double

        package init(_ number: Int, _ begins: Beginning, _ fault: Fault, seconds: Double) {
            self.number = number
            self.begins = begins
            self.fault = fault
            self.seconds = seconds
        }
    }

    /// The most that faults of one kind may cost. `nil` = no limit.
    package struct Limit: Codable, Hashable, Sendable {
        /// The longest outage of a shard.
        package var outage: Double?
        /// The longest recovery time: until payments are as fast as in the baseline.
        package var recovery: Double?
        package init(outage: Double? = nil, recovery: Double? = nil) {
            self.outage = outage
            self.recovery = recovery
        }
    }

    package var name: String
    /// The comment at the beginning of the file, as one paragraph: which public incident or question the scenario
    /// stands for.
    package var about: String
    /// `nil` = the cluster in `--dir`.
    package var cluster: Cluster?
    package var load = Load()
    package var steps: [Step] = []
    package var limits: [Fault.Kind: Limit] = [:]
    /// True if faults may take away the quorum of some shard for good. Then the shard may stop, but never be wrong.
    package var mayStop = false

    package init(name: String, about: String = "") {
        self.name = name
        self.about = about
    }
}

extension Scenario {
    /// When each step begins and ends, by its number, if all nodes catch up at once.
    var plan: [Int: ClosedRange<Double>] {
        var plan: [Int: ClosedRange<Double>] = [:]
        for step in steps {
            let begin =
                switch step.begins {
                case .at(let seconds): seconds
                case .after(let earlier): (plan[earlier]?.upperBound ?? load.steady) + step.wait
                }
            plan[step.number] = begin...(begin + step.seconds)
        }
        return plan
    }

    /// When the last fault ends, if all nodes catch up at once. The load must run longer than this.
    package var plannedEnd: Double { plan.values.map(\.upperBound).max() ?? load.steady }
}
