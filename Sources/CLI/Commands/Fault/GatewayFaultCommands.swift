import ArgumentParser
import SuanpanFaults

/// What the commands for faults inside the gateways share.
struct GatewayFaultOptions: ParsableArguments {
    @OptionGroup var location: WorkspaceOptions
    @Option(in: GatewayFault.counts, help: "End the fault after so many hits (default: 1, or all with --for).")
    var count: Int?
    @OptionGroup var length: FaultOptions

    func inject(_ effect: GatewayFault.Effect) async throws {
        let fault = GatewayFault(effect, count: count ?? (length.duration == nil ? 1 : nil))
        try await length.inject(.insideGateways(fault), in: location.workspace)
    }
}

struct FaultLoseResponse: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "lose-response", abstract: "Lose the gateway's response to the next payment.",
        discussion: """
            The payment is made, and then its sender's connection closes. Rejections and errors are never lost.

            Example:
              suanpan fault lose-response --count 2 --for 1s
            """)
    @OptionGroup var options: GatewayFaultOptions

    func run() async throws { try await options.inject(.loseResponse) }
}

struct FaultDelayResponse: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "delay-response", abstract: "Delay the gateway's response to the next payment.",
        discussion: """
            The payment is made at once. Rejections and errors are never late.

            Example:
              suanpan fault delay-response --delay 10s --for 1s
            """)
    @Option(in: DurationOption.delays, help: "How long the response waits, as in 10s.")
    var delay = DurationOption(seconds: 35)
    @OptionGroup var options: GatewayFaultOptions

    func run() async throws { try await options.inject(.delayResponse(milliseconds: delay.wholeMilliseconds)) }
}

struct FaultRepeatEvents: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "repeat-events", abstract: "Let the gateway deliver its next events twice.",
        discussion: """
            Example:
              suanpan fault repeat-events --for 1s
            """)
    @OptionGroup var options: GatewayFaultOptions

    func run() async throws { try await options.inject(.repeatEvents) }
}

struct FaultRefuseRequest: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "refuse-request", abstract: "Let the gateway respond to the next request with 429 or 503.",
        discussion: """
            It hits payments, their look-ups and cancellations, polls, and answers to authorisation requests. The \
            request has no effect. To refuse the retry of a payment that was made, run 'suanpan fault \
            lose-response' first.

            Example:
              suanpan fault refuse-request --status 429 --for 1s
            """)
    @Option(help: "The HTTP status: 429 or 503.") var status = 503
    @OptionGroup var options: GatewayFaultOptions

    func validate() throws {
        if !GatewayFault.refusals.contains(status) { throw ValidationError("--status \(status): give 429 or 503") }
    }

    func run() async throws { try await options.inject(.refuseRequest(status: status)) }
}
