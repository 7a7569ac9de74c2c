import SuanpanClearingModel

/// `cluster.json` as the builds just before release 0.1.0 wrote it. The properties are the keys of those files, so they
/// never change.
struct ClusterStateVersion3: Codable {
    static let number = 3
    /// The key of `--cities` in `flags`, in this version and in the current one.
    private static let citiesFlag = (old: "--sites", new: "--cities")

    private var version = number
    private let cluster: String
    private let nodes: [ClusterState.Node]
    private let mapNumber: UInt64
    private let recoveries: RecoveryRecord?
    private let dropped: [NodeID]
    private let unwatched: ClusterState.Addition?
    /// It has no default, because a wrong stage could let a cluster be bootstrapped twice.
    private let founding: ClusterState.BootstrapStage
    private let allowFaults: Bool
    private let participants: Int
    private let isImported: Bool
    private let hasBanks: Bool
    private let foreign: ForeignParticipants?
    private let newAuthority: AuthorityStep?
    private let seeds: [Seed]?
    private let hasCardLink: Bool?
    private let isTemporary: Bool?
    private let flags: [String: String]?
    private let programs: [String: String]?
    private let gatewayPorts: [ClusterState.Gateway]?

    init(_ state: ClusterState) {
        var renamed = state.flags
        let cities = renamed.removeValue(forKey: Self.citiesFlag.new)
        renamed[Self.citiesFlag.old] = cities
        cluster = state.cluster
        nodes = state.nodes
        mapNumber = state.mapNumber
        recoveries = state.recoveries
        dropped = state.dropped
        unwatched = state.unwatched
        founding = state.bootstrap
        allowFaults = state.allowFaults
        participants = state.participants
        isImported = state.isImported
        hasBanks = state.hasBanks
        foreign = state.foreign
        newAuthority = state.newAuthority
        seeds = state.seeds
        hasCardLink = state.hasCardLink
        isTemporary = state.isTemporary
        flags = renamed
        programs = state.programs
        gatewayPorts = state.gateways
    }

    /// The same state in the current version.
    var migrated: ClusterState {
        var state = ClusterState(cluster: cluster, nodes: nodes, allowFaults: allowFaults, participants: participants)
        state.mapNumber = mapNumber
        state.recoveries = recoveries
        state.dropped = dropped
        state.unwatched = unwatched
        state.bootstrap = founding
        state.isImported = isImported
        state.hasBanks = hasBanks
        state.foreign = foreign
        state.newAuthority = newAuthority
        state.seeds = seeds
        state.hasCardLink = hasCardLink ?? false
        state.isTemporary = isTemporary ?? false
        state.flags = flags ?? [:]
        let cities = state.flags.removeValue(forKey: Self.citiesFlag.old)
        state.flags[Self.citiesFlag.new] = cities
        state.programs = programs ?? [:]
        state.gateways = gatewayPorts ?? []
        return state
    }
}
