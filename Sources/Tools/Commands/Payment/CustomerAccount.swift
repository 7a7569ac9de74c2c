import ArgumentParser

/// An account of a bank's customer, as in `17:9001`. The bank is a `ParticipantOption`, so it may have a colon too.
struct CustomerAccount: ExpressibleByArgument {
    let bank: ParticipantOption
    /// The token of the account at the bank.
    let number: UInt64

    init?(argument: String) {
        guard let colon = argument.lastIndex(of: ":"), let number = UInt64(argument[colon...].dropFirst()) else {
            return nil
        }
        bank = ParticipantOption(argument: String(argument[..<colon]))
        self.number = number
    }
}
