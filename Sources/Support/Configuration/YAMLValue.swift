import SuanpanText
import Yams

/// One value of a YAML file. The value knows its line and column, for error messages.
///
/// Reads texts, numbers, lists and blocks. The files that use this do not need anchors, aliases, tags and merges.
package struct YAMLValue {
    let file: String
    let node: Node

    /// Reads a whole file, which must have version 1 and the keys in `required`.
    ///
    /// - Parameter example: the text of a small file. The user sees it if something is missing.
    package static func top(
        _ text: String, file: String, _ what: String, required: [String], optional: [String], example: String
    ) throws(ConfigurationError) -> YAMLBlock {
        guard let value = try parse(text, file: file) else {
            throw ConfigurationError(file: file, problem: "the file is empty", remedy: "write for example:\n\(example)")
        }
        let required = ["version"] + required
        let block = try value.block(what, keys: required + optional)
        let missing = required.filter { block[$0] == nil }.map { "'\($0)'" }
        guard missing.isEmpty else {
            throw value.error(
                "\(what) has no \(missing.joined(separator: ", "))", "add what is missing, for example:\n\(example)")
        }
        let version = try block.required("version")
        let number = try version.number("version", in: 1...Int.max)
        guard number == 1 else {
            throw version.error("version \(number) is not known here", "this suanpan reads version 1")
        }
        return block
    }

    /// Reads a text, and accepts any keys. Returns `nil` if the text is empty, or has only comments.
    package static func parse(_ text: String, file: String) throws(ConfigurationError) -> YAMLValue? {
        let remedy = "mend the YAML there"
        try YAMLSize.check(text, file: file)
        do {
            return try Yams.compose(yaml: text).map { YAMLValue(file: file, node: $0) }
        } catch YamlError.scanner(_, let problem, let mark, _), YamlError.parser(_, let problem, let mark, _),
            YamlError.composer(_, let problem, let mark, _)
        {
            throw ConfigurationError(file: file, line: mark.line, column: mark.column, problem: problem, remedy: remedy)
        } catch YamlError.duplicatedKeysInMapping(let keys, let context) {
            throw ConfigurationError(
                file: file, line: context.mark.line, column: context.mark.column,
                problem: "key '\(keys.sorted()[0].excerpt)' stands here and again below", remedy: "keep one of the two")
        } catch {
            throw ConfigurationError(file: file, problem: "not YAML: \(error)", remedy: remedy)
        }
    }

    /// Makes an error with the position of this value.
    package func error(_ problem: String, _ remedy: String) -> ConfigurationError {
        ConfigurationError(
            file: file, line: node.mark?.line, column: node.mark?.column, problem: problem, remedy: remedy)
    }

    /// Reads the value as a block of keys. A key that is not in `known` is an error.
    package func block(_ what: String, keys known: [String]) throws(ConfigurationError) -> YAMLBlock {
        guard case .mapping(let mapping) = node else {
            throw error("\(what) should be a block of keys", "write it as 'key: value' lines")
        }
        var values: [String: YAMLValue] = [:]
        for (key, value) in mapping {
            let name = key.scalar?.string ?? ""
            guard known.contains(name) else {
                let near = Spelling(name.excerpt.lowercased()).closest(of: known) { $0.lowercased() }
                throw YAMLValue(file: file, node: key).error(
                    "unknown key '\(name.excerpt)' in \(what)",
                    near.map { "did you mean '\($0)'?" } ?? "known keys: \(known.joined(separator: ", "))")
            }
            values[name] = YAMLValue(file: file, node: value)
        }
        return YAMLBlock(what: what, whole: self, values: values)
    }

    /// The keys of a block, in the order of the file. `nil` = the value is no block.
    package var keys: [YAMLValue]? { node.mapping?.map { YAMLValue(file: file, node: $0.key) } }

    /// The values of a list. `nil` = the value is no list.
    package var items: [YAMLValue]? { node.sequence?.map { YAMLValue(file: file, node: $0) } }

    package func list(_ what: String) throws(ConfigurationError) -> [YAMLValue] {
        guard let items else { throw error("\(what) should be a list", "write one '- …' line for each, or [a, b]") }
        return items
    }

    package func text(_ what: String) throws(ConfigurationError) -> String {
        guard case .scalar(let scalar) = node, !scalar.string.isEmpty else {
            throw error("\(what) should be a text", "write it behind the colon")
        }
        return scalar.string
    }

    /// A text in the spelling of a known name, if it differs from that only in letter case.
    package func name(_ what: String, among known: [String]) throws(ConfigurationError) -> String {
        let text = try text(what)
        return known.first(where: text.spells) ?? text
    }

    package func number<T: FixedWidthInteger>(_ what: String, in range: ClosedRange<T>) throws(ConfigurationError) -> T
    {
        guard case .scalar(let scalar) = node, let value = T(scalar.string), range.contains(value) else {
            let found = node.scalar.map { "'\($0.string.excerpt)'" } ?? "something else"
            throw error("\(what) is \(found)", "give a whole number from \(range.lowerBound) to \(range.upperBound)")
        }
        return value
    }

    package func flag(_ what: String) throws(ConfigurationError) -> Bool {
        switch node.scalar?.string {
        case "true": return true
        case "false": return false
        default: throw error("\(what) is neither true nor false", "write true or false")
        }
    }
}

/// A block of a YAML file. All its keys are allowed.
package struct YAMLBlock {
    let what: String
    /// The block itself, for errors that concern no single key.
    package let whole: YAMLValue
    let values: [String: YAMLValue]

    package subscript(key: String) -> YAMLValue? { values[key] }

    package func required(_ key: String) throws(ConfigurationError) -> YAMLValue {
        guard let value = values[key] else { throw whole.error("\(what) has no '\(key)'", "add '\(key): …'") }
        return value
    }
}
