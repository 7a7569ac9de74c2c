import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanFiles
import SuanpanSettlement
import SuanpanWire

/// No node can know why a closed window cannot be settled. Only the command that tries it does, and it leaves a note
/// for `cluster status`. The note counts until that window is settled.
extension Workspace {
    package var centralBankFile: String { "\(root)/central-bank.json" }
    /// The revision of the central bank's books that was written last. Whoever changes the books locks this file.
    package var centralBankRevisionFile: String { "\(root)/central-bank.revision" }
    /// The window in the first line, and the reason after it.
    var settlementRefusalFile: String { "\(root)/settlement-refused.txt" }

    package func noteRefusal(of window: WindowID, why: String) throws(Failure) {
        try FileStore.replace(settlementRefusalFile, with: "\(window)\n\(why)\n")
    }

    /// - Parameter settled: the last settled window.
    package func settlementRefusal(after settled: WindowID) -> Blocker? {
        if (try? centralBank())?.awaitsDifference == true {
            return Blocker(.settlementRefused, "the difference after the loss is not booked", do: "suanpan settle")
        }
        let lines = FileStore.read(settlementRefusalFile)?.split(separator: "\n") ?? []
        guard let window = lines.first.flatMap({ UInt32($0) }), WindowID(window) > settled else { return nil }
        return Blocker(
            .settlementRefused, "window \(window) cannot be settled (\(lines.dropFirst().joined(separator: " ")))",
            do: "remove the cause; then suanpan settle")
    }
}
