import Foundation

/// One Markdown file of the repository, as GitHub renders it.
struct MarkdownPage {
    /// Relative to the repository.
    let path: String
    let text: String
    /// The lines outside of fenced code blocks.
    private let prose: [String]

    init(path: String, text: String) {
        self.path = path
        self.text = text
        var isCode = false
        prose = text.components(separatedBy: "\n").filter { line in
            guard line.trimmed.hasPrefix("```") else { return !isCode }
            isCode.toggle()
            return false
        }
    }

    /// As `wc -w` counts them.
    var words: Int { text.split(whereSeparator: \.isWhitespace).count }

    /// The anchors of the headings, and those that are written as HTML. A repeated heading gets a number.
    var anchors: Set<String> {
        var anchors = Set(prose.joined(separator: "\n").captures(#"<a (?:name|id)="([^"]+)""#))
        var repeats: [String: Int] = [:]
        for heading in prose.filter({ $0.hasPrefix("#") }).flatMap({ $0.captures("^#+ +(.*)") }) {
            let anchor = Self.anchor(of: heading)
            anchors.insert(repeats[anchor].map { "\(anchor)-\($0)" } ?? anchor)
            repeats[anchor, default: 0] += 1
        }
        return anchors
    }

    /// Whether a heading or a bold phrase begins with this title.
    func hasSection(_ title: String) -> Bool {
        prose.contains { $0.contains("# \(title)") || $0.contains("**\(title)") }
    }

    private static func anchor(of heading: String) -> String {
        let kept = heading.trimmed.lowercased().filter { $0.isLetter || $0.isNumber || " -_".contains($0) }
        return kept.replacingOccurrences(of: " ", with: "-")
    }

    /// The targets of links and images, relative to the repository. Links to other sites are left out.
    var links: [Link] {
        let text = prose.joined(separator: "\n").replacingOccurrences(
            of: "`[^`]*`", with: "", options: .regularExpression)
        return text.captures(#"\]\(([^)\s]+)\)"#).filter { !$0.matches("^[a-z]+:") }.map { target in
            var link = Link(target)
            var parts = path.split(separator: "/")
            if !link.path.isEmpty { parts.removeLast() }
            for part in link.path.split(separator: "/") where part != "." {
                if part == "..", !parts.isEmpty { parts.removeLast() } else { parts.append(part) }
            }
            link.path = parts.joined(separator: "/")
            return link
        }
    }

    struct Link: Hashable, CustomStringConvertible {
        var path: String
        var anchor: String?

        init(_ target: String) {
            let parts = target.split(separator: "#", maxSplits: 1, omittingEmptySubsequences: false)
            path = String(parts[0])
            anchor = parts.count > 1 ? String(parts[1]) : nil
        }

        var description: String { path + (anchor.map { "#\($0)" } ?? "") }
    }
}
