import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanFiles

/// What a simulated wallet remembers of a code that it has issued to a payer. The code itself is random.
package struct IssuedCode: Hashable, Sendable {
    /// Each code has an id of its own. So if two tills read the code, or one till reads it twice, the payer pays once.
    package var payment: TransactionID
    /// The token of the payer's account.
    package var account: UInt64
    /// Until when the code pays, as in `Instruction.acceptBy`.
    package var acceptBy: UInt32

    package init(payment: TransactionID, account: UInt64, acceptBy: UInt32) {
        self.payment = payment
        self.account = account
        self.acceptBy = acceptBy
    }
}

/// The memory of the wallets: a file for each code, with the code as its name.
extension Workspace {
    package var codeDirectory: String { "\(root)/codes" }
    private func codeFile(_ digits: String) -> String { "\(codeDirectory)/\(digits)" }

    /// - Parameter digits: the whole code.
    package func remember(_ digits: String, _ code: IssuedCode) throws(Failure) {
        try FileStore.makeDirectory(codeDirectory, mode: 0o700)
        let text = "\(code.payment) \(code.account) \(code.acceptBy)\n"
        try FileStore.replace(codeFile(digits), with: text, mode: 0o600)
    }

    /// `nil` = no wallet has issued this code.
    package func issuedCode(_ digits: String) throws(Failure) -> IssuedCode? {
        let path = codeFile(digits)
        guard let bytes = try FileStore.bytesIfPresent(path) else { return nil }
        let fields = String(decoding: bytes, as: UTF8.self).split(whereSeparator: \.isWhitespace)
        guard fields.count == 3, let payment = TransactionID(String(fields[0])), let account = UInt64(fields[1]),
            let acceptBy = UInt32(fields[2])
        else { throw .configuration("\(path) is damaged: the payer's wallet must make another code") }
        return IssuedCode(payment: payment, account: account, acceptBy: acceptBy)
    }
}
