import ArgumentParser
import ClearingModel

extension TransactionID: ExpressibleByArgument {
    public init?(argument: String) { self.init(argument) }

    /// For the help of an option, which the argument parser also shows after a wrong value.
    static let form = "DEBTOR-INSTRUCTING-YYYYMMDD-SEQUENCE, as in 104-7-20261123-42"
}

extension BusinessDay: ExpressibleByArgument {
    public init?(argument: String) { self.init(compactText: argument) }
}
