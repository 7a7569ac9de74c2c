import Glibc
import SuanpanAudit
import SuanpanClearingModel
import SuanpanTestKit
import Testing

/// Other programs write journals too, so the audit must read any spelling of a line, and must not guess at a wrong one.
struct JournalLineTests {
    private static let line =
        #"{"id":"7-8-20261123-42","outcome":"accepted","shard":3,"index":12,"slot":0,"window":2,"ledgerTime":99}"#

    /// The accepted payments of a journal that has `line` with one change; `nil` if it is refused.
    private func accepted(_ old: String, _ new: String) throws -> [String]? {
        try #require(Self.line.contains(old))
        let directory = TemporaryDirectory()
        defer { withExtendedLifetime(directory) {} }
        let path = "\(directory.path)/journal"
        let file = try #require(fopen(path, "w"))
        fputs(Self.line.replacing(old, with: new) + "\n", file)
        fclose(file)
        return Auditor.acceptedPayments(in: path)?.map(\.description)
    }

    @Test(arguments: [
        (":", " :\t"), (",", " , "), ("}", " } \r"), (":99", ":18446744073709551615"),
        (":99", ":000000000000000000000099"), ("{", #"{"ids":"a,b}","slots":null,"#),
        (#""shard":3,"index":12"#, #""index":12,"shard":3"#),
    ])
    func anotherSpellingIsRead(old: String, new: String) throws {
        #expect(try accepted(old, new) == ["7-8-20261123-42"])
    }

    @Test(arguments: [
        (":99", ":18446744073709551616"), (":99", ":"), (":99", ":-1"), (":99", ":9 9"), ("}", ""), ("}", "}}"),
        (#""slot":0,"#, ""), (#""slot":"#, #""slot""#), ("accepted", "acceptedd"), ("accepted", "accepte"),
        ("-42", "-42-"), ("-42", "- 42"), ("1123", "1131"), ("7-8", "4294967296-8"), ("{", #"{"a":"\n","#),
    ])
    func aWrongLineIsRefused(old: String, new: String) throws {
        #expect(try accepted(old, new) == nil)
    }

    /// A wrong path may lead to gigabytes without a line break, so the first long line ends the reading.
    @Test func aLongLineIsRefusedOnce() {
        let long = String(repeating: "x", count: 3 << 20)
        let report = AuditedCluster(seed: 1, rounds: 1).audit(notifications: [long, "no journal line"])
        #expect(report.unchecked.count == 1, "\(report.unchecked)")
        #expect(report.unchecked.first?.hasSuffix("line 1: over 1 MiB, too long for a journal line") == true)
    }

    @Test func anotherOutcomeIsNoAcceptance() throws {
        #expect(try accepted("accepted", "insufficientFunds") == [])
    }
}
