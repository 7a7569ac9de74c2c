import SuanpanCommandSupport
import SuanpanFaults

extension Scenario {
    /// Throws an error if nobody would make the payments that the scenario needs.
    package func requirePayer(hasProgram: Bool) throws(Failure) {
        guard traps == nil || hasProgram else {
            throw .usage(
                "'\(name)' has traps for your program: name it, as in 'suanpan chaos run integration -- ./payer'")
        }
        guard load.isIdle else { return }
        guard hasProgram || hasLoad else {
            throw .usage(
                "'\(name)' has a rate of 0, so only your program would pay: name it, as in 'suanpan chaos run "
                    + "integration -- ./payer'")
        }
        guard load.payments == nil else { throw .usage("a load with a rate of 0 has no 'payments': leave it out") }
    }

    /// Throws an error if `expect` has a limit that nothing measures, because no run could miss it.
    package func requireMeasuredLimits() throws(Failure) {
        func refusal(_ limit: String, _ why: String, _ remedy: String) -> Failure {
            .usage("nothing measures '\(limit)' in 'expect', because \(why): \(remedy), or leave the limit out")
        }
        func withoutRate(_ limit: String) -> Failure { refusal(limit, "the load has a rate of 0", "raise the rate") }

        if !hasLoad, leastAvailability != nil { throw withoutRate("availability") }
        if !hasLoad, longestP99 != nil { throw withoutRate("p99") }
        if !hasLoad, longestCreditDelay != nil { throw withoutRate("credits") }
        if load.isIdle, forbidsCollapse { throw withoutRate("collapse") }
        if longestCreditDelay != nil, windows == nil, cluster?.shards == 1 {
            throw refusal("credits", "there is only one shard, and no window closes", "add 'windows: 2s'")
        }
        for kind in Fault.Kind.allCases where limits[kind] != nil {
            let name = kind.name
            guard steps.contains(where: { $0.fault.kind == kind }) else {
                throw refusal(name, "the scenario has no such fault", "add one to 'faults'")
            }
            if mayStop { throw refusal(name, "shards may stop permanently", "remove 'may-stop'") }
            if kind.needsGateways, gateways == nil {
                throw refusal(name, "no load uses a gateway", "add 'gateways: {count: 1, rate: 20}'")
            }
            if !hasLoad { throw withoutRate(name) }
            if load.isIdle, limits[kind]?.recovery != nil { throw withoutRate("recovery") }
        }
    }
}
