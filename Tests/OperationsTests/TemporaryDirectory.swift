import Foundation

/// A directory that goes away with its test.
final class TemporaryDirectory: Sendable {
    let path: String

    init() throws {
        path = NSTemporaryDirectory() + "suanpan-test-\(UUID().uuidString)"
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
    }

    deinit { try? FileManager.default.removeItem(atPath: path) }

    /// Writes a file and returns its path.
    @discardableResult
    func write(_ name: String, _ text: String) -> String {
        let file = "\(path)/\(name)"
        _ = FileManager.default.createFile(atPath: file, contents: Data(text.utf8))
        return file
    }

    /// Writes a program and returns its path.
    ///
    /// Another process writes the file. If this one did, children that other tests start at the same moment would have
    /// the file open for a while, and the program could not start ("Text file busy").
    func program(_ name: String, _ text: String) -> String {
        let file = "\(path)/\(name)"
        let install = try? Process.run(
            URL(fileURLWithPath: "/usr/bin/install"), arguments: ["-m", "755", write("\(name).text", text), file])
        install?.waitUntilExit()
        return file
    }

    func read(_ name: String) -> String? { try? String(contentsOfFile: "\(path)/\(name)", encoding: .utf8) }
}
