import SuanpanFaults

extension Evaluation {
    /// What one fault has done to the payments.
    package struct Row: Sendable {
        /// Whether the fault has tested anything.
        package enum Effect: Hashable, Sendable {
            /// The fault was there, and at least one payment was in flight to a shard that it could affect.
            case effective
            case ineffective(why: String)
            case notInjected(why: String)
        }

        package let effect: Effect
        /// Payments that were late after the fault, and after its end, each time until the next steady second. If
        /// faults overlap, nobody knows which of them made a payment late. Then it counts for each of them.
        package let late: UInt64

        let fault: RunRecord.Fault
        let figures: Outages
        /// The indices of the tenths with these late payments.
        let lateTenths: Set<Int>
        /// `nil` if the fault was ineffective.
        private let recovery: SteadyState.Recovery?
        /// `nil` if the fault was ineffective, or did not end.
        private let recoveryAfterHealing: SteadyState.Recovery?

        init(_ fault: RunRecord.Fault, _ steady: SteadyState) {
            let effect = Self.effect(of: fault)
            let affected = effect == .effective ? Self.affected(fault) : []
            let figures = Outages([affected.map { $0.milliseconds ?? Double.infinity }])
            let back = fault.begin + (figures.longest ?? 0) / 1_000
            func recover(from moment: Double?) -> SteadyState.Recovery? {
                guard let moment, !affected.isEmpty else { return nil }
                return steady.recovery(after: moment, back: back)
            }
            let (recovery, recoveryAfterHealing) = (recover(from: fault.begin), recover(from: fault.end))
            let positions = [recovery, recoveryAfterHealing].compactMap { $0 }.flatMap { Array($0.tenths) }
            let lateTenths = Set(positions.filter { steady.late(in: $0) > 0 })

            self.fault = fault
            self.effect = effect
            self.figures = figures
            self.recovery = recovery
            self.recoveryAfterHealing = recoveryAfterHealing
            self.lateTenths = lateTenths
            late = lateTenths.reduce(0) { $0 + steady.late(in: $1) }
        }

        /// The number of the step in the scenario.
        package var number: Int { fault.number }
        package var kind: Fault.Kind { fault.kind }
        package var text: String { fault.text }
        package var isEffective: Bool { effect == .effective }
        var isIneffective: Bool { if case .ineffective = effect { true } else { false } }

        /// How long each affected shard accepted nothing, in milliseconds, the shortest first. `silentShards` are not
        /// among them.
        package var outages: [Double] { figures.values.filter(\.isFinite) }
        /// The affected shards that accepted nothing until the load ended.
        package var silentShards: [UInt16] {
            isEffective ? Self.affected(fault).filter { $0.milliseconds == nil }.map(\.shard) : []
        }
        /// Seconds from the fault to the next steady second. `nil` if there was none, or if the fault was ineffective.
        package var recoveryTime: Double? { recovery?.seconds }
        /// The same from the end of the fault.
        package var recoveryTimeAfterHealing: Double? { recoveryAfterHealing?.seconds }
        /// Whether payments were disturbed from the end of the fault until the load ended.
        var neverRecoversAfterHealing: Bool { recoveryAfterHealing != nil && recoveryTimeAfterHealing == nil }

        /// The shards to which payments were in flight.
        private static func affected(_ fault: RunRecord.Fault) -> [RunRecord.Outage] {
            fault.shards.filter(\.hadPayments)
        }

        private static func effect(of fault: RunRecord.Fault) -> Effect {
            if let failure = fault.failure { return .notInjected(why: failure) }
            if fault.evidence.isEmpty { return .ineffective(why: "there is no evidence of it") }
            if fault.shards.isEmpty { return .ineffective(why: "no shard was exposed to it") }
            return affected(fault).isEmpty ? .ineffective(why: "its shards had no payments in flight") : .effective
        }
    }
}
