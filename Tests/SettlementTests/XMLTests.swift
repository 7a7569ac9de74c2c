import Foundation
import SuanpanISO20022
import SuanpanTestKit
import Testing

/// What xmllint prints about a document; `nil` = it refuses the document.
func xmllint(_ document: String, _ arguments: [String]) throws -> String? {
    let (lint, input, output) = (Process(), Pipe(), Pipe())
    lint.executableURL = URL(fileURLWithPath: "/usr/bin/env")
    lint.arguments = ["xmllint"] + arguments + ["-"]
    lint.standardInput = input
    lint.standardOutput = output
    lint.standardError = FileHandle.nullDevice
    try lint.run()
    try input.fileHandleForWriting.write(contentsOf: Data(document.utf8))
    try input.fileHandleForWriting.close()
    let printed = try output.fileHandleForReading.readToEnd() ?? Data()
    lint.waitUntilExit()
    return lint.terminationStatus == 0 ? String(decoding: printed, as: UTF8.self) : nil
}

struct XMLTests {
    @Test(.needsXMLLint) func xmllintHasTheSameCanonicalForm() throws {
        let text = "<p:a xmlns:p='urn:p' xmlns:q='urn:q' z='&#9;' q:y='1'> <q:b xml:lang='de'>&#13;&lt;</q:b><c/></p:a>"
        let canonical = try #require(XMLElement(reading: Array(text.utf8)).canonical)
        #expect(try xmllint(canonical, ["--exc-c14n"]) == canonical)
    }

    @Test(.needsXMLLint) func everyTextComesBack() throws {
        let text = "<Müller & 杭州> \"&amp;\" ]]> '\t\r\n."
        let element = XMLElement(
            "a", [XMLElement("b", text, attributes: ["c": text]), XMLElement("d", "x\u{0}\u{1}y")])
        let document = element.in("urn:x").document
        #expect(document.contains(">&lt;Müller &amp; 杭州&gt;"), "\(document)")
        for (path, expected) in [("/*/*[1]", text), ("//@c", text), ("/*/*[2]", "x\u{FFFD}\u{FFFD}y")] {
            let printed = try xmllint(document, ["--xpath", "string(\(path))"])
            #expect(printed?.trimmingCharacters(in: .newlines) == expected)
        }
    }
}
