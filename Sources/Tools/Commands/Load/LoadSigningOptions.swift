import ArgumentParser
import LocalCluster
import Workload

/// The options of `suanpan load` for payers who sign an agreement and pay for the first time.
struct LoadSigningOptions: ParsableArguments {
    @Option(
        help: """
            Send only first payments of new payers, and show how many succeed: classic (the payer signs an agreement, \
            and then pays) or one-step (both at once).
            """,
        completion: .list(LoadSigning.Way.allCases.map(\.rawValue)))
    var signing: String?
    @Option(
        help: """
            With --signing classic: the share of payers who sign, and then leave before they pay. It is an assumption \
            (default \(LoadSigning.usualLeaving)).
            """)
    var leaving: Double?

    /// `nil` = the payers of the load have agreements already.
    func checked() throws(FlagError) -> LoadSigning? {
        let way = signing.flatMap { LoadSigning.Way(rawValue: $0) }
        if let signing, way == nil { throw FlagError("--signing '\(signing)': classic or one-step") }
        guard let leaving else { return way.map { LoadSigning($0) } }
        guard way == .classic else { throw FlagError("--leaving goes with --signing classic") }
        guard (0...1).contains(leaving) else {
            throw FlagError("--leaving \(leaving): a share is a number from 0 to 1, as in 0.05")
        }
        return LoadSigning(.classic, leaving: leaving)
    }
}
