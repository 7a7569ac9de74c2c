import ArgumentParser
import SuanpanClearingModel
import SuanpanWorkspace

/// An account number, as in `0012345678`, or an IBAN. Records have only its token.
struct AccountOption: ExpressibleByArgument {
    let text: String

    init?(argument: String) {
        guard argument.isAccountNumber else { return nil }
        text = argument
    }

    /// The same token as a gateway makes.
    func token(at bank: ParticipantID, in workspace: Workspace) throws -> UInt64 {
        try workspace.accountKey().token(of: text, at: bank)
    }
}

/// An account of a bank's customer, as in `17:0012345678`. The bank may also be a name or a BIC.
struct CustomerAccount: ExpressibleByArgument {
    let bank: ParticipantOption
    let account: AccountOption

    init?(argument: String) {
        guard let colon = argument.lastIndex(of: ":"),
            let account = AccountOption(argument: String(argument[colon...].dropFirst()))
        else { return nil }
        bank = ParticipantOption(argument: String(argument[..<colon]))
        self.account = account
    }
}
