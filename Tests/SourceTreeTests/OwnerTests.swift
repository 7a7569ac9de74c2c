import Foundation
import Testing

/// The owners of the engine call only downwards, and the documents lead a reader to the right places.
struct OwnerTests {
    /// From the bottom up.
    private static let owners = ["Context", "Links", "Replicas", "Payments", "StateTransfer", "Placement"]

    private func text(of path: String) throws -> String {
        try String(contentsOfFile: "\(SourceFile.repository)/\(path)", encoding: .utf8)
    }

    @Test(arguments: owners)
    func anOwnerNamesNoneAboveIt(owner: String) throws {
        let above = Array(Self.owners.drop { $0 != owner }.dropFirst()) + ["Engine", "NodeHeartbeats"]
        let pattern = #"\b(\#(above.joined(separator: "|")))\b"#
        let files = try SourceFile.all(in: "Sources/Core/Engine/\(owner)")
        #expect(!files.isEmpty)
        for file in files {
            for (number, line) in file.lines where line.matches(pattern) {
                Issue.record("\(file.path):\(number): return a value, or raise a ReplicaEvent")
            }
        }
    }

    @Test func theFilesOfAPaymentHaveTheirFunctions() throws {
        let rows = try text(of: "docs/internals/architecture.md").captures(#"\| `(\S+\.swift` \| `\w+)` \|"#)
        #expect(!rows.isEmpty)
        for row in rows.map({ $0.components(separatedBy: "` | `") }) {
            let hasFunction = try text(of: "Sources/Core/Engine/\(row[0])").contains("func \(row[1])(")
            #expect(hasFunction, "\(row)")
        }
    }
}
