/// The tags of a page or of a piece of it, and what is wrong with them.
package struct PageTags {
    package struct Tag {
        package var name: String
        package var attributes: [String: String] = [:]
    }

    package private(set) var all: [Tag] = []
    /// Tags that are not closed, or close another one. Attributes of drawings that hold anything but numbers.
    package private(set) var problems: [String] = []

    package init(_ html: String) {
        var unclosed: [String] = []
        for part in html.split(separator: "<") {
            guard let end = part.firstIndex(of: ">") else {
                problems.append("no end: \(part)")
                continue
            }
            let text = part[..<end]
            if text.hasPrefix("/") {
                let name = String(text.dropFirst())
                if unclosed.popLast() != name { problems.append("wrong end: \(name)") }
            } else if !text.hasPrefix("!") {
                let tag = Self.tag(text)
                all.append(tag)
                if !text.hasSuffix("/"), tag.name != "meta" { unclosed.append(tag.name) }
            }
        }
        problems += unclosed.map { "not closed: \($0)" }
        let names = ["x", "y", "x1", "x2", "y1", "y2", "dx", "width", "height", "viewBox", "d"]
        let numbers = all.flatMap { tag in names.compactMap { tag.attributes[$0] } }
        problems += numbers.filter { value in
            value.isEmpty || !value.allSatisfy { "0123456789.%- MLHVhvz".contains($0) }
        }
    }

    /// Why a report is not one file that works without a network. Empty = it is.
    package static func problems(ofReport html: String) -> [String] {
        let tags = PageTags(html)
        var problems = tags.problems
        let ids = Set(tags.all.compactMap { $0.attributes["id"] })
        for tag in tags.all {
            if let link = tag.attributes["href"], !link.hasPrefix("#") || !ids.contains(String(link.dropFirst())) {
                problems.append("leads nowhere: \(link)")
            }
            if tag.attributes["src"] != nil || ["script", "link"].contains(tag.name) {
                problems.append("loads something: \(tag.name)")
            }
        }
        if html.utf8.count >= 500_000 { problems.append("too large: \(html.utf8.count) bytes") }
        return problems
    }

    /// Reads `rect x='1' y='2'/`.
    private static func tag(_ text: Substring) -> Tag {
        let parts = text.split(separator: "'", omittingEmptySubsequences: false)
        var tag = Tag(name: String(text.prefix { $0.isLetter || $0.isNumber }))
        for position in stride(from: 0, to: parts.count - 1, by: 2) {
            let name = parts[position].split(separator: " ").last ?? ""
            tag.attributes[String(name.dropLast())] = String(parts[position + 1])
        }
        return tag
    }
}
