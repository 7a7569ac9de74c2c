import Glibc

/// Reads a node's address and machine.
extension TopologyFile {
    /// An IP address or a host name.
    static func address(_ value: YAMLValue) throws(ConfigurationError) -> String {
        let text = try value.text("address")
        if !isNumericAddress(text), let fault = faultOfName(text) {
            throw value.error(
                "'\(text)' is neither an IP address nor a host name: \(fault)",
                "write it as in 10.77.0.1 or node3.example.com, without the port")
        }
        return text
    }

    /// Capitals are refused, so that two spellings of one machine cannot count as two machines.
    static func machine(_ value: YAMLValue) throws(ConfigurationError) -> String {
        let text = try value.text("machine")
        guard text.wholeMatch(of: #/[a-z0-9][a-z0-9._-]{0,62}/#) != nil else {
            throw value.error(
                "the machine '\(text)' is not a name of up to 63 small letters, digits, '.', '_' and '-'",
                "write it as in rack2-m1")
        }
        return text
    }

    package static func isNumericAddress(_ text: String) -> Bool {
        var four = in_addr()
        var six = in6_addr()
        return inet_pton(AF_INET, text, &four) == 1 || inet_pton(AF_INET6, text, &six) == 1
    }

    /// Why this is no host name (RFC 1123, section 2.1); `nil` if it is one.
    package static func faultOfName(_ text: String) -> String? {
        if let strange = text.firstMatch(of: #/[^A-Za-z0-9.-]/#) { return "it has '\(strange.output)'" }
        let parts = text.split(separator: ".", omittingEmptySubsequences: false)
        if parts.contains(where: \.isEmpty) { return "it has an empty label" }
        if parts.contains(where: { $0.hasPrefix("-") || $0.hasSuffix("-") }) {
            return "a label begins or ends with '-'"
        }
        if text.count > 253 || parts.contains(where: { $0.count > 63 }) {
            return "a name has at most 253 characters, and 63 between two dots"
        }
        // A mistyped IPv4 address must not be looked up as a name.
        return parts.last!.allSatisfy(\.isNumber) ? "its last label is a number" : nil
    }
}
