import ArgumentParser
import SuanpanClient
import SuanpanCommandSupport

/// A command whose exit code 1 says that a payment is not made. An error on its way, such as a look-up without a reply
/// or an expired certificate, says nothing about an earlier try. So such an error has the exit code 2.
protocol PaymentRetry: AsyncParsableCommand {
    /// Whether the payment may have been sent before this command.
    var isRepeated: Bool { get }
}

extension Failure {
    /// The error for a look-up to which the cluster has not replied in time.
    static func unanswered(_ what: String, _ error: ClientError) -> Failure {
        Failure(.unavailable, "\(what): \(error). See 'suanpan cluster status'")
    }

    /// What this failure means for a payment that may have been sent before.
    var inRetry: Failure {
        // These codes say that the payment is not made, whatever was tried before.
        let certain: [Code] = [.idConflict, .possibleDuplicate, .notResumable, .billRefused, .transferRefused]
        guard exitCode == ExitStatus.failed, !certain.contains(code) else { return self }
        let warning = "the outcome is unknown: an earlier try may have been accepted, so do not pay in another way"
        return Failure(.outcomeUnknown, "\(message)\n\(warning)")
    }
}
