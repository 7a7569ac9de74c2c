import Foundation
import Testing

/// The documentation has no broken link, no orphaned page, and no page that is too long.
struct DocumentationTests {
    private static let root = SourceFile.repository

    private let pages: [MarkdownPage]
    private let anchors: [String: Set<String>]

    init() throws {
        let paths = try FileManager.default.contentsOfDirectory(atPath: Self.root).sorted() + Self.files(in: "docs")
        pages = try paths.filter { $0.hasSuffix(".md") }.map {
            MarkdownPage(path: $0, text: try String(contentsOfFile: "\(Self.root)/\($0)", encoding: .utf8))
        }
        anchors = Dictionary(uniqueKeysWithValues: pages.map { ($0.path, $0.anchors) })
    }

    private static func files(in folder: String) throws -> [String] {
        try FileManager.default.subpathsOfDirectory(atPath: "\(root)/\(folder)").sorted().map { "\(folder)/\($0)" }
    }

    private func exists(_ link: MarkdownPage.Link) -> Bool {
        guard let anchor = link.anchor else {
            return FileManager.default.fileExists(atPath: "\(Self.root)/\(link.path)")
        }
        return anchors[link.path]?.contains(anchor) ?? false
    }

    /// The pages that a source file names. A comma and the title of a section in quotes may follow the path.
    private static func mentions(in text: String) -> [(link: MarkdownPage.Link, section: String?)] {
        let pattern = #"(?<![\w/])(docs/[\w./-]*\w(?:#[\w-]+|,(?:\s|//+|#)+\\?"[A-Z][^"\\\n]*(?=\\?"))?)"#
        return text.captures(pattern).map { mention in
            let section = mention.split(separator: "\"").dropFirst().first.map(String.init)
            return (MarkdownPage.Link(String(mention.prefix { $0 != "," })), section)
        }
    }

    @Test func everyLinkHasItsTarget() {
        #expect(!pages.flatMap(\.links).isEmpty)
        for page in pages {
            for link in page.links where !exists(link) { Issue.record("\(page.path): broken link to \(link)") }
        }
    }

    @Test(arguments: ["Sources", "scripts", "Tests/Harness", "Tests/Judges", "Tests/System", "cluster"])
    func everyPageThatTheCodeNamesExists(folder: String) throws {
        for path in try Self.files(in: folder) {
            // Folders and binary files are no text.
            guard let text = try? String(contentsOfFile: "\(Self.root)/\(path)", encoding: .utf8) else { continue }
            for (link, section) in Self.mentions(in: text) {
                if !exists(link) { Issue.record("\(path): there is no \(link)") }
                if let section, pages.first(where: { $0.path == link.path })?.hasSection(section) == false {
                    Issue.record("\(path): \(link) has no section '\(section)'")
                }
            }
        }
    }

    /// A link to a folder reaches the pages in it, because GitHub lists them.
    @Test func everyPageIsReachableFromTheIndex() {
        let docs = pages.filter { $0.path.hasPrefix("docs/") }
        var reached: Set<String> = []
        var targets = ["docs/README.md"]
        while let target = targets.popLast() {
            for page in docs where page.path == target || page.path.hasPrefix("\(target)/") {
                if reached.insert(page.path).inserted { targets += page.links.map(\.path) }
            }
        }
        #expect(docs.map(\.path).filter { !reached.contains($0) } == [])
    }

    @Test func theReadmeHasAtMost150Lines() throws {
        let readme = try #require(pages.first { $0.path == "README.md" })
        let lines = readme.text.filter(\.isNewline).count
        #expect(lines <= 150)
    }

    @Test func onlyReferencesHaveOver3000Words() {
        let long = pages.filter { !$0.path.hasPrefix("docs/reference/") && $0.words > 3_000 }
        #expect(long.map { "\($0.path): \($0.words) words" } == [])
    }

    @Test func aPageIsReadAsGitHubRendersIt() {
        let page = MarkdownPage(
            path: "docs/a/b.md",
            text: """
                # `SubmitReply` (17), and more
                [up](../c.md#x) [here](#ends) [site](https://example.com) `[code](no.md)` ![a
                picture](d.png)
                ```
                # a comment, and [no link](no.md)
                ```
                ## Ends
                ## Ends
                | <a name="NoLeader">NoLeader</a> |
                """)
        #expect(page.anchors == ["submitreply-17-and-more", "ends", "ends-1", "NoLeader"])
        #expect(page.hasSection("Ends") && !page.hasSection("a comment"))
        #expect(page.links.map(\.description) == ["docs/c.md#x", "docs/a/b.md#ends", "docs/a/d.png"])
    }

    @Test func mentionsAreFoundInCommentsAndStrings() {
        let text = #"""
            /// See docs/a.md. Or docs/b.md,
            /// "Two words".
            let help = "docs/c.md, \"Ends\", and docs/d.md#x, but not https://example.com/docs/e"
            """#
        let found = Self.mentions(in: text)
        #expect(found.map(\.link.description) == ["docs/a.md", "docs/b.md", "docs/c.md", "docs/d.md#x"])
        #expect(found.map(\.section) == [nil, "Two words", "Ends", nil])
    }
}
