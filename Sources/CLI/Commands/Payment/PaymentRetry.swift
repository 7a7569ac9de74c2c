import ArgumentParser

/// A command whose exit code 1 says that a payment is not made. An error on its way, such as a look-up without a reply
/// or an expired certificate, says nothing about an earlier try. So such an error has the exit code 2.
protocol PaymentRetry: AsyncParsableCommand {
    /// Whether the payment may have been sent before this command.
    var isRepeated: Bool { get }
}

/// Why a payment is not made, whatever was tried before (exit code 1).
package struct NotPaid: Error, CustomStringConvertible {
    package let description: String

    package init(_ description: String) { self.description = description }
}
