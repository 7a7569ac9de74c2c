import Foundation
import Testing

/// The program `simulator`, which SUANPAN_SIMULATOR names.
struct Simulator {
    struct Failure: Error, CustomStringConvertible { var description: String }

    struct Result {
        var status: Int32
        var text: String

        /// What `sim` prints last for one seed.
        var hash: String? { lines.last { $0.hasPrefix("hash ") }.map { String($0.dropFirst(5)) } }
        var lastLine: String? { lines.last.map(String.init) }

        private var lines: [Substring] { text.split(separator: "\n") }
    }

    private let program: URL
    /// The program as its reports name it.
    var path: String { program.path }

    init() throws {
        guard let path = ProcessInfo.processInfo.environment["SUANPAN_SIMULATOR"] else {
            throw Failure(
                description: "SUANPAN_SIMULATOR is not set: run the tests with 'make verify SLICE=simulation'")
        }
        program = URL(fileURLWithPath: path)
    }

    /// Runs the simulator to its end, standard output and standard error together.
    func run(_ arguments: [String]) throws -> Result {
        let process = Process()
        process.executableURL = program
        process.arguments = arguments
        // What a trap says of itself takes seconds, and is not looked at here.
        process.environment = ["SWIFT_BACKTRACE": "enable=no"]
        let output = Pipe()
        process.standardOutput = output
        process.standardError = output
        try process.run()
        let text = String(decoding: output.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
        process.waitUntilExit()
        return Result(status: process.terminationStatus, text: text)
    }
}
