import Foundation
import Synchronization

extension String {
    /// Compiling a pattern takes far longer than matching a line.
    private static let expressions = Mutex<[String: NSRegularExpression]>([:])

    private func results(of pattern: String) -> [NSTextCheckingResult] {
        let expression = Self.expressions.withLock { known in
            if known[pattern] == nil { known[pattern] = try? NSRegularExpression(pattern: pattern) }
            return known[pattern]
        }
        guard let expression else { preconditionFailure("\(pattern) is no regular expression") }
        return expression.matches(in: self, range: NSRange(startIndex..., in: self))
    }

    func matches(_ pattern: String) -> Bool { !results(of: pattern).isEmpty }
    var trimmed: String { trimmingCharacters(in: .whitespaces) }

    /// The first capture group of every match.
    func captures(_ pattern: String) -> [String] {
        results(of: pattern).compactMap { match in
            Range(match.range(at: 1), in: self).map { String(self[$0]) }
        }
    }
}

/// One Swift source as lines of code: comments and the contents of string literals are blanked out.
struct SourceFile {
    let path: String
    let lines: [(number: Int, text: String)]

    init(path: String, text: String) {
        self.path = path
        var inBlockText = false
        lines = text.split(separator: "\n", omittingEmptySubsequences: false).enumerated().map { index, line in
            var code = String(line)
            guard inBlockText || strpbrk(code, "\"/") != nil else { return (index + 1, code) }
            let quotes = code.components(separatedBy: "\"\"\"").count - 1
            defer { if quotes % 2 == 1 { inBlockText.toggle() } }
            if inBlockText { return (index + 1, "") }
            code = code.replacingOccurrences(of: #""(\\.|[^"\\])*""#, with: "\"\"", options: .regularExpression)
            if let comment = code.range(of: "//") { code.removeSubrange(comment.lowerBound...) }
            return (index + 1, code)
        }
    }

    struct NoSources: Error { var target: String }

    static let repository = URL(fileURLWithPath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
        .deletingLastPathComponent().path

    /// Every Swift file of a target in `Sources`, in order of name.
    static func all(of target: String) throws -> [SourceFile] {
        let layers = try FileManager.default.contentsOfDirectory(atPath: "\(repository)/Sources")
        let files = try layers.flatMap { try all(in: "Sources/\($0)/\(target)") }
        guard !files.isEmpty else { throw NoSources(target: target) }
        return files
    }

    /// Tests read the same folders again and again, and blanking out is slow.
    private static let folders = Mutex<[String: [SourceFile]]>([:])

    /// Every Swift file below a folder of the repository, in order of name.
    static func all(in folder: String) throws -> [SourceFile] {
        if let known = folders.withLock({ $0[folder] }) { return known }
        let root = URL(fileURLWithPath: "\(repository)/\(folder)")
        let names = FileManager.default.enumerator(atPath: root.path)?.compactMap { $0 as? String } ?? []
        let files = try names.filter { $0.hasSuffix(".swift") }.sorted().map { name in
            SourceFile(
                path: "\(root.lastPathComponent)/\(name)",
                text: try String(contentsOf: root.appendingPathComponent(name), encoding: .utf8))
        }
        folders.withLock { $0[folder] = files }
        return files
    }

    /// What the file imports, with the line of each. Our own modules have the names of their folders.
    var imports: [(number: Int, target: String)] {
        let statement =
            #"^\s*(?:@\w+(?:\(\w+\))?\s+)*(?:(?:public|package|internal|private)\s+)?import\s+"#
            + #"(?:(?:struct|class|enum|func|protocol|typealias|var|let)\s+)?(\w+)"#
        return lines.filter { strstr($0.text, "import") != nil }.flatMap { line in
            line.text.captures(statement).map { module in
                (line.number, module == "SuanpanClient" ? module : module.replacing("Suanpan", with: ""))
            }
        }
    }
}

// MARK: - Unordered collections

extension SourceFile {
    /// A name followed by a type or a value that is a Set or a Dictionary.
    private static let declaration =
        #"\b(\w+)\s*:\s*(?:inout\s+)?(?:Set<|Dictionary<|\[[^\[\]:(]+:(?:[^\[\]]|\[[^\]]*\])+\])"#
    private static let inferred =
        #"\b(?:var|let)\s+(\w+)\s*=\s*(?:Set[<(]|Dictionary[<(]|\[:\]|\[[^\[\]:(]+:[^\[\]]+\]\(\))"#
    private static let typeHeader = #"\b(?:struct|class|enum|extension|protocol)\s+(\w+)"#
    private static let orderedUse =
        "map|flatMap|compactMap|forEach|first|reduce|makeIterator|enumerated|lazy|keys|values|popFirst"

    /// What makes the order of a walk not matter.
    private static let orderedAfterAll = #"\.sorted\b|\.min\b|\.max\b|\.count\b"#

    private struct Block {
        var type: String?
        var unordered: Set<String> = []
        /// Names that this block declares anew with an ordered type, hiding an outer one.
        var ordered: Set<String> = []
    }

    /// Adds this file's stored properties of unordered type to `members`, by the type that holds them.
    func collectUnorderedMembers(into members: inout [String: Set<String>]) {
        walk { _, line, blocks in
            guard let type = blocks.last?.type else { return }
            for name in Self.unorderedNames(in: line) where line.matches(#"\b(var|let)\s+\#(name)\b"#) {
                members[type, default: []].insert(name)
            }
        }
    }

    /// A Set or a Dictionary that is made and walked in one expression; arguments may hold parentheses, two deep.
    private static let inlineIteration = #"\bfor\b.*\bin\s+\#(made)\s*(\{|where\b)|\#(made)\.(\#(orderedUse))\b"#
    private static let made =
        #"\b(?:Set|Dictionary)(?:<[^>]*>)?\((?:[^()]|\((?:[^()]|\([^()]*\))*\))*\)(?:\.(?:keys|values))?"#

    /// Places where an unordered collection is walked without its result being sorted at once.
    func unorderedIterations(members: [String: Set<String>]) -> [String] {
        var findings: [String] = []
        walk { number, line, blocks in
            if line.matches(Self.inlineIteration), !line.matches(Self.orderedAfterAll) {
                findings.append("\(path):\(number): \(line.trimmed)")
            }
            for name in Set(line.captures(#"(\w+)"#)) {
                guard Self.isUnordered(name, in: blocks, members: members) else { continue }
                let loop = #"\bfor\b.*\bin\s+(self\.)?\#(name)(\.(keys|values))?\s*(\{|where\b)"#
                let call = #"(?<![\w.])(self\.)?\#(name)\.(\#(Self.orderedUse))\b"#
                if line.matches(loop) || line.matches(call), !line.matches(Self.orderedAfterAll) {
                    findings.append("\(path):\(number): \(line.trimmed)")
                }
            }
        }
        return findings
    }

    private static func unorderedNames(in line: String) -> [String] {
        line.captures(declaration) + line.captures(inferred)
    }

    private static func isUnordered(_ name: String, in blocks: [Block], members: [String: Set<String>]) -> Bool {
        for block in blocks.reversed() {
            if block.unordered.contains(name) { return true }
            if block.ordered.contains(name) { return false }
            if let type = block.type { return members[type]?.contains(name) ?? false }
        }
        return false
    }

    /// Visits every line with the blocks around it, innermost last; a line's own declarations are already in them.
    private func walk(_ visit: (Int, String, [Block]) -> Void) {
        var blocks = [Block()]
        var pending = Block()
        for (number, line) in lines {
            let header = line.captures(Self.typeHeader).first
            let unordered = Set(Self.unorderedNames(in: line))
            let declared =
                line.captures(#"\b(\w+)\s*:\s*(?:inout\s+)?[\w\[]"#) + line.captures(#"\b(?:var|let)\s+(\w+)\b"#)
            let ordered = Set(declared).subtracting(unordered)
            let isSignature = line.matches(#"\b(func|init|subscript)\b"#)
            if let header { pending.type = header }
            if isSignature || (!line.contains("{") && !pending.unordered.isEmpty) {
                // Parameters belong to the block that the signature opens.
                pending.unordered.formUnion(unordered)
                pending.ordered.formUnion(ordered)
            } else {
                blocks[blocks.count - 1].unordered.formUnion(unordered)
                blocks[blocks.count - 1].ordered.formUnion(ordered)
                blocks[blocks.count - 1].ordered.subtract(unordered)
            }
            var visible = blocks
            if isSignature { visible.append(pending) }
            visit(number, line, visible)
            for character in line {
                if character == "{" {
                    blocks.append(pending)
                    pending = Block()
                } else if character == "}", blocks.count > 1 {
                    blocks.removeLast()
                }
            }
        }
    }
}
