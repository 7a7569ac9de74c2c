import ArgumentParser
import SuanpanCards
import SuanpanCommandSupport
import SuanpanConfiguration
import SuanpanSupervisor
import SuanpanWorkspace

struct IssuerCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "issuer", abstract: "Simulate the issuer behind a card network, until Ctrl-C.",
        discussion: """
            It speaks ISO 8583 with the network's card link, knows every token, and bills in euros. It declines a payment \
            of more than 10,000.00. Its books are only in memory. 'suanpan cluster up --card-link' runs one.

            Example:
              suanpan simulate issuer --listen 127.0.0.1:0
            """,
        shouldDisplay: false)

    @OptionGroup var options: CardNetworkOptions
    @Option(help: "Where to listen, as HOST:PORT; port 0 = any (default: as in the cluster).") var listen: CardAddress?

    func run() async throws {
        let workspace = options.workspace
        let (network, usual, _) = try options.chosen()
        guard let address = listen ?? usual else { throw Failure.usage("give --listen HOST:PORT") }
        let name = Certificates.issuerName(of: network)
        let cluster = try TopologyFile.topology(path: workspace.topologyFile).cluster
        try await onThread { try workspace.certifyIssuer(of: network) }
        _ = try Access.identity(name, workspace)
        try await untilInterrupted {
            try await SimulatedIssuer.serve(network, of: cluster, at: address) {
                try workspace.certificates.credentials(name)
            } ready: {
                Terminal.note("the issuer of card network \(network) listens on \($0)")
                Supervisor.report(ChildReport(address: "\($0)"))
            }
        }
    }
}
