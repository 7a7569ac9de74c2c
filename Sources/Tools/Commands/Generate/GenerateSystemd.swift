import ArgumentParser
import ClearingModel
import LocalCluster

struct GenerateSystemd: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "systemd", abstract: "Write a systemd unit, and each node's configuration.",
        discussion: """
            Example:
              suanpan cluster generate systemd
            """)
    @OptionGroup var options: GenerateOptions

    func run() throws {
        let topology = try options.read()
        let nodes = topology.nodes.map { node in
            GeneratedFile(name: "node-\(node.id)/node.yaml", text: NodeFile.installed(node, of: topology))
        }
        try options.write(
            [GeneratedFile(name: "suanpan-node@.service", text: Self.unit)] + nodes, folder: "systemd")
    }

    /// The same for every node of every cluster.
    private static let unit = """
        # One node per unit: 'systemctl enable --now suanpan-node@3' runs the node of /etc/suanpan/node-3/node.yaml.
        [Unit]
        Description=Suanpan clearing node %i
        Documentation=file:/usr/local/share/doc/suanpan/operating/runbook.md
        # A disk or a clock that needs minutes must not leave the node down, however often the node has ended.
        StartLimitIntervalSec=0
        RequiresMountsFor=/var/lib/suanpan
        Wants=network-online.target
        After=network-online.target time-sync.target

        [Service]
        ExecStart=/usr/local/bin/suanpan node --config /etc/suanpan/node-%i/node.yaml
        # The node reloads its certificates, without a restart.
        ExecReload=/bin/kill -HUP $MAINPID
        User=suanpan
        Group=suanpan
        # After SIGTERM the node hands its leadership over, syncs its disk, and ends.
        KillSignal=SIGTERM
        TimeoutStopSec=30
        Restart=on-failure
        RestartSec=2
        # 78 is a wrong configuration or a lost disk, and 64 a wrong command. Waiting does not help: an operator has to
        # look. The node ends with 1 if the reason may go away by itself.
        RestartPreventExitStatus=78 64
        # A reload in the first moments of a node ends it.
        RestartForceExitStatus=SIGHUP
        LimitNOFILE=65536
        ReadWritePaths=/var/lib/suanpan
        ProtectSystem=strict
        ProtectHome=true
        PrivateTmp=true
        NoNewPrivileges=true

        [Install]
        WantedBy=multi-user.target

        """
}

extension NodeFile {
    /// The text of `node.yaml` for a machine that keeps the cluster's files in `/etc/suanpan`.
    static func installed(_ node: TopologyNode, of topology: ClusterTopology) -> String {
        text(node.id, data: "/var/lib/suanpan/node-\(node.id)", metrics: topology.metricsAddress(of: node))
    }
}
