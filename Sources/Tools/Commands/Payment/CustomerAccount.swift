import ClearingModel
import LocalCluster

/// An account of a bank's customer, as in `17:9001`. The bank is a `ParticipantOption`, so it may have a colon too.
struct CustomerAccount {
    let bank: ParticipantID
    /// The token of the account at the bank.
    let number: UInt64

    init(_ text: String, flag: String, in workspace: Workspace) throws {
        guard let colon = text.lastIndex(of: ":"), let number = UInt64(text[colon...].dropFirst()) else {
            throw FlagError("--\(flag) '\(text)': give BANK:ACCOUNT, as in 17:9001")
        }
        bank = try ParticipantOption(argument: String(text[..<colon])).id(in: workspace, flag: "--\(flag)")
        self.number = number
    }
}
