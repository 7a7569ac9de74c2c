import SuanpanFaults

extension Fault.Kind {
    /// What a report calls this kind of step where it names no target.
    var noun: String {
        switch self {
        case .kill, .pause, .partition, .restart, .wipe, .command: rawValue
        case .powerOff: "power-off"
        case .slow: "slow links"
        case .reset: "connection resets"
        case .disk: "disk fault"
        case .clock: "wrong clock"
        case .bank: "outage of a bank"
        case .centralBank: "outage of the central bank"
        case .gateway: "kill of a gateway"
        case .pauseGateway: "pause of a gateway"
        case .day: "change of the business day"
        case .loseResponse: "lost responses"
        case .delayResponse: "late responses"
        case .repeatEvents: "repeated events"
        case .refuseRequest: "refused requests"
        case .addNode: "addition of nodes"
        case .decommission: "decommissioning"
        case .rebalance: "rebalancing of the replicas"
        case .recover: "recovery"
        case .upgrade: "upgrade of the cluster version"
        }
    }
}
