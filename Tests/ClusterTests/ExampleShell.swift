import Foundation
import Testing

/// A reader's shell: `suanpan` is in its PATH, and it has a new workspace and the repository's `cluster` and `docs`.
struct ExampleShell {
    let cluster: LocalCluster
    private let setUp: String

    init() throws {
        cluster = try LocalCluster()
        let (files, home) = (FileManager.default, "\(cluster.root)/home")
        try files.createDirectory(atPath: "\(home)/bin", withIntermediateDirectories: true)
        try files.createSymbolicLink(atPath: "\(home)/bin/suanpan", withDestinationPath: LocalCluster.binary())
        for folder in ["cluster", "docs"] {
            try files.createSymbolicLink(
                atPath: "\(home)/\(folder)", withDestinationPath: "\(CommandHelp.repository)/\(folder)")
        }
        setUp = "set -o pipefail; cd '\(home)'; export PATH='\(home)/bin':$PATH SUANPAN_DIR='\(cluster.directory)'; "
    }

    /// Runs a command, and expects that it succeeds. One that runs until Ctrl-C is interrupted once it works.
    @discardableResult
    func run(_ command: String) throws -> Outcome {
        if command.hasSuffix(" &") {
            // It ends with the cluster.
            _ = try cluster.launch(["bash", "-c", setUp + "exec " + command.dropLast(2)])
            return try run("true")
        }
        let sign = Self.signOfLife(command)
        var command = command
        // The cluster of this machine stands in for one elsewhere.
        if command.hasPrefix("suanpan cluster connect") {
            let seed = try cluster.node(1).listener
            command = command.replacing("10.0.1.1:7401", with: "\(seed.address):\(seed.port)")
                .replacing(" keys ", with: " $SUANPAN_DIR/certificates ")
        }
        let child = try cluster.launch(["bash", "-c", setUp + (sign == nil ? "" : "exec ") + command])
        if let sign {
            try child.awaitWhileRunning("'\(sign)' from '\(command)'") { (child.out + child.error).contains(sign) }
            child.signal(SIGINT)
        }
        let outcome = try child.wait(seconds: 180)
        // A measurement on a busy machine may be inconclusive.
        let isMeasurement = command.contains(/^suanpan (load|bench|plan|chaos|demo)/)
        var codes: [Int32] = sign != nil ? [0, 130] : isMeasurement ? [0, 3] : [0]
        // A short plan on a busy machine may fail its self-check, or miss the SLO.
        if command.hasPrefix("suanpan plan"), outcome.out.contains(/^No advice|The self-check is/) { codes += [1, 2] }
        #expect(codes.contains(outcome.code), "'\(command)' ended with \(outcome.code)\n\(outcome.out)\(outcome.error)")
        return outcome
    }

    /// What a command that runs until Ctrl-C prints when it works. `nil` = the command ends by itself.
    private static func signOfLife(_ command: String) -> String? {
        let words = command.split(separator: " ").dropFirst()
        if words.starts(with: ["cluster", "up"]), !words.contains("--detach") { return "Send a payment" }
        if words.first == "console" { return "http://" }
        if words.first == "gateway", !words.contains("add"), !words.contains("card-link") { return "listening" }
        if words.starts(with: ["simulate", "issuer"]) { return "listens" }
        if words.first == "backup", !words.contains("verify"), !words.contains("rehearse") { return "is current" }
        if words.first == "node" { return "node_waiting" }
        let isEndless =
            words.starts(with: ["payment", "subscribe"]) || words.contains("--follow") || words.contains("--watch")
            || words.starts(with: ["simulate", "bank"])
        return isEndless && !words.contains("--for") ? "\n" : nil
    }

    func end() {
        _ = try? cluster.run("cluster", "down")
        cluster.end()
    }
}
