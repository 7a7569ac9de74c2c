import Foundation
import Ledger
import SuanpanClient

/// Each name would be ambiguous if the library exported its namesake.
typealias Namesakes = (Limits, RareEvent, SeededRandom, Term)

do {
    _ = try await SuanpanClient.connect(to: ["localhost:1"], authority: "no.pem", certificate: "no.pem", key: "no.key")
    fatalError("the library has connected without a certificate")
} catch {
    guard case .misconfigured = error else { fatalError("missing files must be `misconfigured`, not: \(error)") }
    precondition(error.localizedDescription.contains("no.pem"), "unreadable: \(error.localizedDescription)")
    precondition(RefusalCode.diskFull.localizedDescription == "refused: disk full")
    print("The library builds, links and runs in another package.")
}
