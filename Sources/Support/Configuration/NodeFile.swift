import Glibc
import SuanpanClearingModel
import SuanpanText

/// The content of `node.yaml`, which has the settings of one node. Relative paths start at the directory of this file.
package struct NodeFile: Hashable, Sendable {
    package static let logLevels = ["trace", "debug", "info", "notice", "warning", "error", "critical"]
    /// With `smallDisk`, in bytes: the size of a segment of the log, and the space that must stay free.
    package static let smallDisk = (segmentBytes: 16 << 20, reserveBytes: 32 << 20)

    package var node: NodeID
    /// The node also connects to other nodes from this address. 0.0.0.0 = all addresses of the machine.
    package var listen: Listener
    /// The port of the admin listener, on 127.0.0.1.
    package var adminPort: UInt16
    /// All paths are absolute after the file was read.
    package var data: String
    package var certificate: String
    package var key: String
    package var authority: String
    /// The revocation lists; `nil` = nothing is revoked.
    package var revoked: String?
    package var allowFaults: Bool
    package var hasSmallDisk: Bool
    package var logLevel: String
    package var logFormat = LogFormat.text
    /// The address that serves the node's metrics without authentication; `nil` = none.
    package var metrics: Listener?

    package init(path: String) throws(ConfigurationError) {
        let path = absolutePath(path)
        let text = try TopologyFile.readText(path)
        let block = try YAMLValue.top(
            text, file: path, "the node file",
            required: ["node", "listen", "adminPort", "data", "certificate", "key", "authority"],
            optional: ["revoked", "allowFaults", "smallDisk", "logLevel", "logFormat", "metrics"], example: Self.example
        )
        let directory = path.lastIndex(of: "/").map { String(path[..<$0]) } ?? "."
        func resolved(_ key: String) throws(ConfigurationError) -> String {
            let text = try block.required(key).text(key)
            return Self.normalised(text.hasPrefix("/") ? text : "\(directory)/\(text)")
        }
        node = NodeID(try block.required("node").number("node", in: 1...UInt32.max))
        listen = try Self.listener(block.required("listen"), "listen", example: "0.0.0.0:7401")
        adminPort = try block.required("adminPort").number("adminPort", in: 1...UInt16.max)
        data = try resolved("data")
        certificate = try resolved("certificate")
        key = try resolved("key")
        authority = try resolved("authority")
        if block["revoked"] != nil { revoked = try resolved("revoked") }
        allowFaults = try block["allowFaults"]?.flag("allowFaults") ?? false
        hasSmallDisk = try block["smallDisk"]?.flag("smallDisk") ?? false
        logLevel = try block["logLevel"]?.text("logLevel") ?? "info"
        guard Self.logLevels.contains(logLevel) else {
            throw block["logLevel"]!.error(
                "there is no log level '\(logLevel)'", "choose one of \(Self.logLevels.joined(separator: ", "))")
        }
        logFormat = try block.logFormat()
        if let value = block["metrics"] { metrics = try Self.listener(value, "metrics", example: "0.0.0.0:7421") }
    }

    private static let example = text(
        TopologyNode(id: NodeID(1), city: "", dataCentre: "", address: "10.77.0.1", port: 7_401, adminPort: 7_411))

    private static func listener(
        _ value: YAMLValue, _ key: String, example: String
    ) throws(ConfigurationError) -> Listener {
        let text = try value.text(key)
        // An IPv6 address is usually written in brackets.
        guard let parts = text.wholeMatch(of: #/\[?([0-9A-Fa-f.:]+)\]?:([0-9]+)/#),
            TopologyFile.isNumericAddress(String(parts.1)), let port = UInt16(parts.2), port > 0
        else {
            throw value.error(
                "\(key) is '\(text)'", "give an IP address of this machine and a port, as in \(example)")
        }
        return Listener(address: String(parts.1), port: port)
    }

    /// The text of `node.yaml` for a node whose directory is next to `certificates`.
    ///
    /// - Parameter metrics: see `ClusterTopology.metricsAddress`.
    package static func text(
        _ node: TopologyNode, allowFaults: Bool = false, logLevel: String = "info",
        logFormat: LogFormat = .text, metrics: String? = nil, hasSmallDisk: Bool = false
    ) -> String {
        let line = metrics.map { "metrics: \(JSON.text($0))\n" } ?? ""
        return """
            # Node \(node.id) of the cluster in the directory above. Paths count from this file.
            version: 1
            node: \(node.id)
            \(addressLines(node).joined(separator: "\n"))
            data: data
            certificate: ../certificates/node-\(node.id).pem
            key: ../certificates/node-\(node.id).key
            authority: ../certificates/ca.pem
            revoked: ../certificates/revoked.pem
            allowFaults: \(allowFaults)
            logLevel: \(logLevel)
            logFormat: \(logFormat.rawValue)
            \(line)\(hasSmallDisk ? "smallDisk: true\n" : "")
            """
    }

    /// The same text with the node's new address and ports.
    package static func readdress(_ text: String, to node: TopologyNode, metrics: String? = nil) -> String {
        let lines = addressLines(node) + (metrics.map { ["metrics: \(JSON.text($0))"] } ?? [])
        return text.split(separator: "\n", omittingEmptySubsequences: false).map { old in
            lines.first { old.hasPrefix($0.prefix { $0 != " " }) } ?? String(old)
        }.joined(separator: "\n")
    }

    private static func addressLines(_ node: TopologyNode) -> [String] {
        ["listen: \"\(node.listenHost):\(node.port)\"", "adminPort: \(node.adminPort)"]
    }

    /// Removes `.` and `..` from a path.
    private static func normalised(_ path: String) -> String {
        var parts: [Substring] = []
        for part in path.split(separator: "/") {
            if part == ".." { _ = parts.popLast() } else if part != "." { parts.append(part) }
        }
        return "/" + parts.joined(separator: "/")
    }
}

extension YAMLBlock {
    func logFormat() throws(ConfigurationError) -> LogFormat {
        guard let value = self["logFormat"] else { return .text }
        let name = try value.text("logFormat")
        guard let format = LogFormat(rawValue: name) else {
            throw value.error("there is no log format '\(name)'", "choose text or json")
        }
        return format
    }
}

/// An address and a port on which a node listens.
package struct Listener: Hashable, Sendable, CustomStringConvertible {
    package let address: String
    package let port: UInt16

    package init(address: String, port: UInt16) {
        self.address = address
        self.port = port
    }

    package var description: String { "\(address):\(port)" }
}

/// The path from the root, without a slash at the end.
package func absolutePath(_ path: String) -> String {
    var path = path
    while path.count > 1, path.hasSuffix("/") { path.removeLast() }
    if path.hasPrefix("/") { return path }
    while path.hasPrefix("./") { path.removeFirst(2) }
    guard let buffer = getcwd(nil, 0) else { return path }
    defer { free(buffer) }
    let current = String(cString: buffer)
    if path == "." || path.isEmpty { return current }
    return current == "/" ? "/\(path)" : "\(current)/\(path)"
}
