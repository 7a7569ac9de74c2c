import Foundation

/// A place on a disk for clusters that commands make and remove: what is temporary may be in memory.
final class DiskPlace {
    private let root = "/var/tmp/suanpan-\(UUID().uuidString)"
    var clusters: String { "\(root)/clusters" }
    private var children: [Child] = []

    init() throws {
        for path in [root, clusters, "\(root)/output"] {
            try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: false)
        }
    }

    func run(_ arguments: [String]) throws -> Outcome { try launch(arguments).wait() }

    func launch(_ arguments: [String]) throws -> Child {
        let child = try Child([LocalCluster.binary()] + arguments, files: "\(root)/output")
        children.append(child)
        return child
    }

    /// Files in `clusters`, and processes, that a command has not cleared away.
    var leftovers: [String] {
        get throws {
            try FileManager.default.contentsOfDirectory(atPath: clusters).sorted() + processes
        }
    }

    private var processes: [String] {
        get throws {
            try FileManager.default.contentsOfDirectory(atPath: "/proc").filter { pid in
                guard Int(pid) != nil, let line = FileManager.default.contents(atPath: "/proc/\(pid)/cmdline") else {
                    return false
                }
                return String(decoding: line, as: UTF8.self).contains(root)
            }
        }
    }

    func end() {
        for child in children { child.end() }
        // Nodes die with the command that started them. It needs the files.
        try? eventually("the end of all processes") { try processes.isEmpty }
        try? FileManager.default.removeItem(atPath: root)
    }
}
