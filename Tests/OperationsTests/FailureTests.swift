import Foundation
import SuanpanCommandSupport
import SuanpanFiles
import Testing

func expectFailure(
    _ code: Failure.Code, _ comment: Comment? = nil, sourceLocation: SourceLocation = #_sourceLocation,
    _ work: () throws -> some Any
) {
    let failure = #expect(throws: Failure.self, comment, sourceLocation: sourceLocation) { _ = try work() }
    #expect(failure?.code == code, comment, sourceLocation: sourceLocation)
}

struct FailureTests {
    /// `@` marks each place that gets the option.
    @Test(arguments: [
        "see 'suanpan cluster status@', then 'suanpan settle@'", "keep it; suanpan audit@; then suanpan settle@\nwait",
        #"  suanpan qr pay "Li's; \"tea\"" --from 17:1@"#, "'suanpan cluster down --dir /other' stops it",
        "'suanpan cluster list', 'suanpan chaos list' or 'suanpan gateway --help'", "this suanpan reads version 1",
    ])
    func suggestedCommandsNameTheWorkspace(marked: String) {
        let message = marked.replacing("@", with: "")
        let named = marked.replacing("@", with: #" --dir "/my pay""#)
        #expect(message.naming(workspace: "/my pay") == named)
        #expect(named.naming(workspace: "/my pay") == named)
        #expect(message.naming(workspace: nil) == message)
    }

    @Test func theReferenceHasEveryCodeWithItsExitCode() throws {
        let page = URL(filePath: #filePath).appending(path: "../../../docs/reference/failures.md").standardized
        let rows = try String(contentsOf: page, encoding: .utf8).matches(of: /\| `(\w+)` \| (\d+) \|/)
        #expect(rows.map { "\($0.1) \($0.2)" } == Failure.Code.allCases.map { "\($0) \(Failure($0, "").exitCode)" })
    }

    @Test func aFolderThatCannotBeSyncedIsAnError() throws {
        let folder = "\(NSTemporaryDirectory())suanpan-\(UUID())"
        try FileStore.makeDirectory("\(folder)/old")
        defer { try? FileStore.removeAll(folder) }
        // After the rename, the path to the target's folder leads nowhere.
        expectFailure(.notDurable) { try FileStore.publish([("\(folder)/old", "\(folder)/old/../new")]) }
        expectFailure(.file) { try FileStore.replace("\(folder)/new", with: "a file cannot replace a folder") }
        #expect(FileStore.names(folder) == ["new"])
    }
}
