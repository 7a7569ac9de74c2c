import ArgumentParser
import SuanpanAdmin
import SuanpanCommandSupport
import SuanpanFaults
import SuanpanSupervisor
import SuanpanWorkspace

/// How long a fault lasts, and how it is printed. The commands that inject faults share it.
struct FaultOptions: ParsableArguments {
    @Option(
        name: .customLong("for"),
        help: "End the fault after this duration, as in 10s, or at Ctrl-C (default: wait for 'fault heal').")
    var duration: DurationOption?
    @OptionGroup var output: OutputOptions

    /// With a duration, waits for it, and then ends the fault. If this command is killed, the supervisor ends it.
    func inject(_ fault: Fault, in workspace: Workspace) async throws {
        guard workspace.admin.processes == nil, try fault.kind == .kill || workspace.supervision() == nil else {
            return try await inject(fault, SupervisorClient.noting(workspace))
        }
        guard duration != nil || fault.kind == .kill || fault.kind.needsNodesHere else {
            throw Failure.usage("the nodes run on other machines, so the fault ends with this command: add --for 10s")
        }
        try await Supervisor.visit(workspace) { supervisor in
            guard fault.kind == .kill else { return try await inject(fault, supervisor) }
            if duration != nil { Terminal.note("--for has no effect on a kill on other machines") }
            let done = try await supervisor.inject(fault)
            output.render(FaultRow(done), text: "done: \(done.text). Only a service manager starts it again")
        }
    }

    private func inject(_ fault: Fault, _ supervisor: SupervisorClient) async throws {
        let status = try await supervisor.status()
        // The warning must be about the same nodes as the fault, also if they are chosen at random.
        let fault = try fault.fixed(in: status)
        if let warning = try await status.warning(of: supervisor.preview(fault)) { Terminal.note(warning) }
        guard let duration else {
            let begun = try await supervisor.inject(fault)
            return output.render(
                FaultRow(begun),
                text: "fault \(begun.number) is active: \(begun.text). 'suanpan fault heal \(begun.number)' ends it")
        }
        try await untilInterrupted {
            let begun = try await supervisor.inject(fault, for: duration.duration, endsWithCaller: true)
            Terminal.note("fault \(begun.number) lasts \(duration), or until Ctrl-C: \(begun.text)")
            try? await Task.sleep(for: duration.duration)
            // Another supervisor may have the cluster by now, and give the same number to another fault.
            if try await supervisor.faults().contains(where: { $0.since == begun.since }) {
                try await supervisor.end(begun)
            }
            output.render(FaultRow(begun), text: "ended: \(begun.text)")
            if Task.isCancelled { throw ExitCode(ExitStatus.interrupted) }
        }
    }
}

extension DurationOption {
    /// The allowed range for the delay of a link or a sync.
    static let delays = DurationOption(argument: "1ms")!...DurationOption(seconds: 60)
    static let skews = DurationOption(argument: "1ms")!...DurationOption(argument: "720h")!

    var wholeMilliseconds: UInt32 { UInt32((seconds * 1_000).rounded()) }
}
