import CYaml

/// Measures a YAML text before Yams builds its tree. Yams hashes a key with all that its aliases stand for, so a few
/// lines could take all memory.
enum YAMLSize {
    private static let mostValues = 300_000

    /// Leaves errors of syntax to Yams.
    static func check(_ text: String, file: String) throws(ConfigurationError) {
        var text = text
        guard let line = text.withUTF8(lineOfExcess) else { return }
        throw ConfigurationError(
            file: file, line: line, problem: "with its aliases, the file has over \(mostValues) values",
            remedy: "write it in a simpler way")
    }

    private static func lineOfExcess(in bytes: UnsafeBufferPointer<UInt8>) -> Int? {
        guard let start = bytes.baseAddress else { return nil }
        // The parser keeps its own address.
        let parser = UnsafeMutablePointer<yaml_parser_t>.allocate(capacity: 1)
        yaml_parser_initialize(parser)
        defer {
            yaml_parser_delete(parser)
            parser.deallocate()
        }
        yaml_parser_set_input_string(parser, start, bytes.count)
        var event = yaml_event_t()
        var values = 0
        var open: [(anchor: String?, valuesBefore: Int)] = []
        var sizes: [String: Int] = [:]
        while yaml_parser_parse(parser, &event) == 1, event.type != YAML_STREAM_END_EVENT {
            defer { yaml_event_delete(&event) }
            switch event.type {
            case YAML_SCALAR_EVENT:
                // A long text costs as much as many values.
                let size = 1 + event.data.scalar.length / 64
                if let anchor = event.data.scalar.anchor { sizes[String(cString: anchor)] = size }
                values += size
            case YAML_ALIAS_EVENT: values += sizes[String(cString: event.data.alias.anchor)] ?? 1
            case YAML_SEQUENCE_START_EVENT, YAML_MAPPING_START_EVENT:
                let anchor =
                    event.type == YAML_MAPPING_START_EVENT
                    ? event.data.mapping_start.anchor : event.data.sequence_start.anchor
                open.append((anchor.map { String(cString: $0) }, values))
                values += 1
            case YAML_SEQUENCE_END_EVENT, YAML_MAPPING_END_EVENT:
                if case (let anchor?, let before) = open.removeLast() { sizes[anchor] = values - before }
            default: break
            }
            if values > mostValues { return event.start_mark.line + 1 }
        }
        return nil
    }
}
