import Foundation
import SuanpanTestKit
import SuanpanToolTestKit
import Testing

/// Sends the ISO 20022 messages of a bank to a gateway of a `TestNetwork`, and reads the replies.
struct XMLBank: XMLSender {
    let caller: GatewayCaller

    var participant: Int { caller.participant }
    var date: String { caller.day.start(offsetMinutes: 0).date }

    /// The HTTP status, the statuses of all transactions, and then their reasons.
    func send(_ message: String) throws -> String {
        let reply = try caller.post("/v1/iso20022?wait=60", message)
        let reasons = Self.texts(in: reply.body, at: "Rsn/Cd", "Rsn/Prtry", "Rsn/RjctgPtyRsn")
        return (["\(reply.status)"] + Self.texts(in: reply.body, at: "TxSts") + reasons).joined(separator: " ")
    }

    /// The texts of all elements with this path, with spaces between them.
    func read(_ document: String, _ path: String) -> String {
        Self.texts(in: document, at: path).joined(separator: " ")
    }

    /// The texts of the elements whose paths have one of these ends.
    static func texts(in document: String, at ends: String...) -> [String] {
        var path: [Substring] = []
        var texts: [String] = []
        for piece in document.split(separator: "<") {
            let tag = piece.prefix { $0 != ">" }
            if tag.first == "/" { _ = path.popLast() }
            if tag.first == "/" || tag.first == "?" || tag.last == "/" { continue }
            path.append(tag.prefix { $0 != " " })
            let whole = path.joined(separator: "/")
            if ends.contains(where: { whole.hasSuffix("/\($0)") }) { texts.append("\(piece.dropFirst(tag.count + 1))") }
        }
        return texts
    }

    /// Lets xmllint read a document. It also checks ISO's schema, if SUANPAN_TEST_DATA names the folder of
    /// Tests/Judges/conformance.sh.
    func validate(_ document: String) throws {
        let folder = TemporaryDirectory()
        defer { withExtendedLifetime(folder) {} }
        let file = "\(folder.path)/written.xml"
        try document.write(toFile: file, atomically: false, encoding: .utf8)
        var command = ["xmllint", "--noout", file]
        let data = ProcessInfo.processInfo.environment["SUANPAN_TEST_DATA"]
        if let data, FileManager.default.fileExists(atPath: data) {
            let name = try #require(document.firstMatch(of: /xsd:([\w.]+)/)).1
            command += ["--schema", "\(data)/xsd/\(name).xsd"]
        }
        let process = try Process.run(URL(filePath: "/usr/bin/env"), arguments: command)
        try eventually("the end of xmllint") { !process.isRunning }
        #expect(process.terminationStatus == 0, "\(document)")
    }

    /// Waits for an event.
    func awaitEvent(_ type: String, _ id: String) throws {
        try eventually("the event \(type) of \(id)") {
            let events = try caller.get("/v1/events?format=iso20022").json["events"] as? [[String: Any]] ?? []
            return events.contains {
                $0["type"] as? String == type && ($0["payment"] as? [String: Any])?["id"] as? String == id
            }
        }
    }
}
