import Foundation
import SuanpanEmbedded
import Testing

struct EmbeddedTests {
    @Test func everyFileIsEmbeddedUnderItsOwnPath() throws {
        let root = URL(fileURLWithPath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
            .deletingLastPathComponent()
        var files: [String: String] = [:]
        for top in ["cluster", "Sources/Support/CEmbeddedFiles"].map({ root.appending(path: $0) }) {
            for path in try FileManager.default.subpathsOfDirectory(atPath: top.path)
            where path.contains("/") && !path.hasPrefix("helm/") {
                files[path] = try? String(contentsOf: top.appending(path: path), encoding: .utf8)
            }
        }
        files["openapi.yaml"] = try String(
            contentsOf: root.appending(path: "docs/reference/openapi.yaml"), encoding: .utf8)
        files["VERSION"] = try String(contentsOf: root.appending(path: "VERSION"), encoding: .utf8)
        // Only the program links the commit.
        files["COMMIT"] = "unknown"
        #expect(files.count > 20)
        let wrong = Set(files.keys).union(Embedded.files.keys).filter { files[$0] != Embedded.files[$0] }
        #expect(wrong.isEmpty, "correct Sources/Support/CEmbeddedFiles/files.c")
    }

    @Test func aFolderIsSortedByName() {
        #expect(Embedded.folder("console").map(\.name) == ["console.css", "console.html", "console.js"])
        #expect(Embedded.folder("cons").isEmpty)
    }
}
