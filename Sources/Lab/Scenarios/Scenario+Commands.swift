import SuanpanCommandSupport

extension Scenario {
    /// What the scenario executes, each once: shell commands, and builds of the nodes.
    package var executed: [(key: String, text: String)] {
        let all = steps.flatMap { step -> [(key: String, text: String)] in
            switch step.fault {
            case .command(_, let command): [("run", command.run), ("undo", command.undo)]
            case .restart(_, let program?): [("program", program)]
            default: []
            }
        }
        var seen = Set<[String]>()
        return ((cluster?.program.map { [("program", $0)] } ?? []) + all).filter { seen.insert([$0.0, $0.1]).inserted }
    }

    /// Throws an error that shows everything that the scenario would execute, if there is anything.
    package func requireNoCommands() throws(Failure) {
        guard !executed.isEmpty else { return }
        let lines = executed.map { "    \($0): " + $1.split(separator: "\n").joined(separator: "\n        ") }
        throw .usage(
            "'\(name)' would execute the following with your rights. If you trust it, give --allow-commands to "
                + "chaos run:\n\(lines.joined(separator: "\n"))")
    }
}
